/* Loads the --tls-cert and --tls-key files. A thread polls them, because renewal replaces them
 * while the node runs. If the new files are incomplete or do not match, the last valid pair stays
 * in use and the reason is logged. */
#ifndef HOLDFAST_API_CERTIFICATE_FILES_H
#define HOLDFAST_API_CERTIFICATE_FILES_H

#include "base/net/certificate.h"

struct certificate_files;

struct certificate_files_options {
    const char *certificate; /* Path of a PEM file. Symbolic links are followed. */
    const char *key;
    unsigned look_ms; /* Polling interval; 0 for the default of 10 s. */
};

/* Check that both files are readable and that the key matches the certificate. Fails with
 * STATUS_INVALID or an error of saved_text_read(); @error names the file. */
MUST_USE enum status certificate_files_check(const char *certificate, const char *key,
                                             struct error *error);

/* Load the files and start polling them. Fails like certificate_files_check(). */
MUST_USE enum status certificate_files_open(const struct certificate_files_options *options,
                                            struct certificate_files **files, struct error *error);
void certificate_files_close(struct certificate_files *files); /* Accepts NULL. */

/* Return the last valid certificate with its key. The caller must release it. Callable from any
 * thread. */
struct certificate *certificate_files_get(struct certificate_files *files);

/* True if the last two attempts to reload the files failed; @why gets the reason. Callable from any
 * thread. */
bool certificate_files_is_unusable(struct certificate_files *files, char why[ERROR_MAX_TEXT]);

#endif
