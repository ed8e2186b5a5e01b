/* Prints the frames of an event stream as they arrive, and resumes on another node if the stream
 * breaks. */
#ifndef HOLDFAST_TOOLS_CLI_FOLLOW_H
#define HOLDFAST_TOOLS_CLI_FOLLOW_H

#include "tools/cli/cli_run.h"

enum cli_stream { CLI_STREAM_EVENTS, CLI_STREAM_CHANGES };

/* Follow the stream of @request until an explicit --timeout expires, a node responds with 4xx,
 * or writing to standard output fails. Closes @request. */
enum cli_exit cli_follow(struct cli *cli, struct client_request *request, enum cli_stream stream);

#endif
