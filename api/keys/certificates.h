/* Chooses the TLS certificate for a client. The --tls-cert certificate is used if it covers the
 * client's SNI name. Without SNI, it is used if it covers the local address, or an address or
 * dotless name in --tls-names. Otherwise the cluster's authority, if there is one, issues a
 * certificate for the SNI name, the local and advertised addresses, localhost and --tls-names, so
 * that any client can verify it with ca.pem. Thread-safe, except open and close. */
#ifndef HOLDFAST_API_CERTIFICATES_H
#define HOLDFAST_API_CERTIFICATES_H

#include <sys/socket.h>

#include "base/core/buffer.h"
#include "base/core/error.h"

struct authority_file;
struct certificate;
struct certificates;

struct certificates_options {
    const char *certificate_file; /* --tls-cert and --tls-key; NULL if they are not set. */
    const char *key_file;
    unsigned look_ms;                 /* File polling interval; 0 for the default of 10 s. */
    struct authority_file *authority; /* Borrowed. NULL if the cluster has no authority. */
    const char *advertised;           /* The node's advertised API address (HOST:PORT), or NULL. */
    const char *names;                /* --tls-names, or NULL. */
};

/* Fails with the errors of certificate_files_open() and server_names_parse(). */
MUST_USE enum status certificates_open(const struct certificates_options *options,
                                       struct certificates **certificates, struct error *error);
void certificates_close(struct certificates *certificates); /* Accepts NULL. */

/* True if the node can currently serve TLS: it has --tls-cert or an authority. */
bool certificates_are_there(struct certificates *certificates);

/* True if this node knows the cluster's certificate authority. Accepts NULL. */
bool certificates_have_authority(struct certificates *certificates);

/* Return the certificate for a client that sent the unvalidated SNI @name ("" if none) and
 * connected to the local address @reached, or NULL if there is none. The caller must release it. */
struct certificate *certificates_choose(struct certificates *certificates, const char *name,
                                        const struct sockaddr *reached);

/* --- Monitoring. These functions accept NULL for @certificates. --- */

/* Get the expiry of the --tls-cert certificate, in Unix seconds. False without --tls-cert. */
bool certificates_end_s(struct certificates *certificates, int64_t *end_s);

enum certificates_warning {
    CERTIFICATES_WARNING_EXPIRES,  /* The --tls-cert certificate expires soon, or has expired. */
    CERTIFICATES_WARNING_UNUSABLE, /* The files on disk are unreadable, invalid or mismatched. */
    CERTIFICATES_WARNINGS
};

/* True if @warning applies at @now_s; its message is then written to @text. */
bool certificates_warn(struct certificates *certificates, enum certificates_warning warning,
                       int64_t now_s, char text[ERROR_MAX_TEXT]);
/* The machine-readable code of @warning, such as "certificate-expires". */
const char *certificates_warning_code(enum certificates_warning warning);

#endif
