/* The steps of holdfast check that detect a proxy altering requests. They need the session that
 * the earlier steps in check_steps.c create. A failure names the lost header or the path rewrite.
 */
#ifndef HOLDFAST_TOOLS_CHECK_PROXY_H
#define HOLDFAST_TOOLS_CHECK_PROXY_H

#include "tools/check/check_steps.h"

enum cli_exit check_conditions(struct check *check);
enum cli_exit check_retry(struct check *check);
enum cli_exit check_keys(struct check *check);
enum cli_exit check_resume(struct check *check);

#endif
