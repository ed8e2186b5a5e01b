/* Finds what later changes have taken from a token or an issuer of a restored state.
 *
 * The result only takes away: it keeps what was valid at the restored point and after every later
 * change. So nothing that an intruder has added since gets into the restored cluster. The order of
 * the changes affects only the description. */
#ifndef HOLDFAST_STORAGE_ARCHIVE_REVOCATION_H
#define HOLDFAST_STORAGE_ARCHIVE_REVOCATION_H

#include "storage/archive/restore/later.h"
#include "storage/state/view.h"

/* Initialize by zeroing. Both buffers stay empty if nothing was taken. The caller closes them. */
struct revocation {
    struct buffer command;     /* Encoded. It takes the same from the restored state. */
    struct buffer description; /* One line for the operator. */
};

/* The @n > 0 @changes are all of one token, or all of one issuer. Fails like view_token(), except
 * that the token or issuer may be missing. */
MUST_USE enum status revocation_of_token(struct view *view, const struct later_change *changes,
                                         size_t n, struct revocation *revocation);
MUST_USE enum status revocation_of_issuer(struct view *view, const struct later_change *changes,
                                          size_t n, struct revocation *revocation);

#endif
