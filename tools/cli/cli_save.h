/* Saving a file that a node writes for the request: a snapshot or an export. One thread. */
#ifndef HOLDFAST_TOOLS_CLI_SAVE_H
#define HOLDFAST_TOOLS_CLI_SAVE_H

#include "tools/cli/cli_run.h"
#include "tools/client/output_file.h"

struct cli_save {
    const char *name; /* Of the file, as the user gave it. */
    const char *noun; /* For messages: "snapshot". */
    /* If the file is a stream: check the next bytes, and write them to file.fd. */
    enum status (*take)(void *data, struct slice bytes, struct error *error);
    /* Check what was received: what take() got, or what the disk has. */
    enum status (*verify)(void *data, struct error *error);
    /* Instead of a download: write the bytes, through take() if the file is a stream. May be NULL.
     */
    enum cli_exit (*produce)(struct cli *cli, struct cli_save *save);
    void *data;
    /* Set before the first of these calls. */
    struct output_file file;
    uint64_t bytes; /* Set for verify(). */
};

/* Download what @request asks for, and close it. The download continues after a lost connection. A
 * regular file is replaced only when the new one is verified. */
enum cli_exit cli_save_run(struct cli *cli, struct client_request *request, struct cli_save *save);

/* Print @summary, and close it. Beside a file on standard output, it goes to standard error. */
void cli_save_print(struct cli *cli, const struct cli_save *save, struct buffer *summary);

#endif
