/* Saves a snapshot or an export to a file, usually by downloading it from a node. Not
 * thread-safe. */
#ifndef HOLDFAST_TOOLS_CLI_SAVE_H
#define HOLDFAST_TOOLS_CLI_SAVE_H

#include "tools/cli/cli_run.h"
#include "tools/client/output_file.h"

struct cli_save {
    const char *name; /* File name as given by the user. */
    const char *noun; /* Kind of file for messages, such as "snapshot". */
    /* Validate the next bytes and write them to file.fd. Called only if the output is a stream,
     * such as a pipe. */
    enum status (*take)(void *data, struct slice bytes, struct error *error);
    /* Verify the complete output: the bytes passed to take(), or the file on disk. */
    enum status (*verify)(void *data, struct error *error);
    /* If not NULL, generates the bytes instead of a download. Must pass them to take() if the
     * file is a stream. */
    enum cli_exit (*produce)(struct cli *cli, struct cli_save *save);
    void *data;
    /* Opened by cli_save_run() before it invokes any callback. */
    struct output_file file;
    uint64_t bytes; /* Output size; set before verify() is called. */
};

/* Download the response to @request, resuming after a lost connection, and close @request. A
 * regular file is replaced only after the new one has been verified. */
enum cli_exit cli_save_run(struct cli *cli, struct client_request *request, struct cli_save *save);

/* Print and close @summary. Uses standard error if the saved file went to standard output. */
void cli_save_print(struct cli *cli, const struct cli_save *save, struct buffer *summary);

#endif
