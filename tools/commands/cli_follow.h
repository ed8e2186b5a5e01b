/* Prints the frames of an event stream as they come, and continues on another node when it breaks.
 */
#ifndef HOLDFAST_TOOLS_CLI_FOLLOW_H
#define HOLDFAST_TOOLS_CLI_FOLLOW_H

#include "tools/cli/cli_run.h"

enum cli_stream { CLI_STREAM_EVENTS, CLI_STREAM_CHANGES };

/* Follow the stream of @request, which is closed, until --timeout or a lasting error. */
enum cli_exit cli_follow(struct cli *cli, struct client_request *request, enum cli_stream stream);

#endif
