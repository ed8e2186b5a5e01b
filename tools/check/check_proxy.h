/* The steps of holdfast check that find a proxy which changes requests. Each needs the session of
 * check_steps.h, and its failure names the header or the rule. */
#ifndef HOLDFAST_TOOLS_CHECK_PROXY_H
#define HOLDFAST_TOOLS_CHECK_PROXY_H

#include "tools/check/check_steps.h"

enum cli_exit check_conditions(struct check *check);
enum cli_exit check_retry(struct check *check);
enum cli_exit check_keys(struct check *check);
enum cli_exit check_resume(struct check *check);

#endif
