/* The files of --tls-cert and --tls-key. A thread looks at them all the time, as whoever renews
 * certificates replaces them while the node runs. What does not fit together, or is not complete,
 * changes nothing: the last pair stays, and the log says why. */
#ifndef HOLDFAST_API_CERTIFICATE_FILES_H
#define HOLDFAST_API_CERTIFICATE_FILES_H

#include "base/net/certificate.h"

struct certificate_files;

struct certificate_files_options {
    const char *certificate; /* PEM; through symbolic links. */
    const char *key;
    unsigned look_ms; /* How often; 0: every 10 s. */
};

/* Can both be read, and do they fit together? STATUS_INVALID, STATUS_PERMISSION, STATUS_NOT_FOUND,
 * STATUS_IO: says which file, and why. */
MUST_USE enum status certificate_files_check(const char *certificate, const char *key,
                                             struct error *error);

/* The same, and keep looking. */
MUST_USE enum status certificate_files_open(const struct certificate_files_options *options,
                                            struct certificate_files **files, struct error *error);
void certificate_files_close(struct certificate_files *files); /* Accepts NULL. */

/* Any thread: the last pair that was good, to be released. */
struct certificate *certificate_files_get(struct certificate_files *files);

/* Any thread: true if what the files hold now is of no use, with the reason in @why. */
bool certificate_files_is_unusable(struct certificate_files *files, char why[ERROR_MAX_TEXT]);

#endif
