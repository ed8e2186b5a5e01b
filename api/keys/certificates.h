/* Which certificate a client gets: that of --tls-cert, if it asks for a name in it, or asks for
 * none and has reached an address in it. All others get one that the cluster's authority signs for
 * the name that they ask for, the address that they reached, localhost and --tls-names, so that
 * ca.pem is enough for any of them. Any thread, but for opening and closing. */
#ifndef HOLDFAST_API_CERTIFICATES_H
#define HOLDFAST_API_CERTIFICATES_H

#include <sys/socket.h>

#include "base/core/buffer.h"
#include "base/core/error.h"

struct authority_file;
struct certificate;
struct certificates;

struct certificates_options {
    const char *certificate_file; /* --tls-cert and --tls-key; NULL: neither. */
    const char *key_file;
    unsigned look_ms;                 /* How often they are looked at; 0: every 10 s. */
    struct authority_file *authority; /* Borrowed. NULL: this cluster has none. */
    const char *advertised;           /* HOST:PORT at which others reach this node, or NULL. */
    const char *names;                /* --tls-names, or NULL. */
};

/* As certificate_files_open() and server_names_parse(). */
MUST_USE enum status certificates_open(const struct certificates_options *options,
                                       struct certificates **certificates, struct error *error);
void certificates_close(struct certificates *certificates); /* Accepts NULL. */

/* Is there any, at the moment? */
bool certificates_are_there(struct certificates *certificates);

/* Does the cluster have an authority, as far as this node knows? Accepts NULL. */
bool certificates_have_authority(struct certificates *certificates);

/* For a client that asks for @name ("": none), which may be anything, and has reached @reached. To
 * be released; NULL: there is none. */
struct certificate *certificates_choose(struct certificates *certificates, const char *name,
                                        const struct sockaddr *reached);

/* --- For who watches the node; all accept NULL --- */

/* When the one in --tls-cert expires, in seconds since 1970; false: there is none. */
bool certificates_end_s(struct certificates *certificates, int64_t *end_s);

enum certificates_warning {
    CERTIFICATES_WARNING_EXPIRES,  /* The one in --tls-cert does soon, or did. */
    CERTIFICATES_WARNING_UNUSABLE, /* What its files hold now is of no use. */
    CERTIFICATES_WARNINGS
};

/* True if it is so at @now_s, with a sentence in @text. */
bool certificates_warn(struct certificates *certificates, enum certificates_warning warning,
                       int64_t now_s, char text[ERROR_MAX_TEXT]);
/* The word for programs: "certificate-expires", ... */
const char *certificates_warning_code(enum certificates_warning warning);

#endif
