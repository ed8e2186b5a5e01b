/* Finds the sessions for which a repeated erasure differs from the original, because they changed
 * their user in between.
 *
 * A restore does not repeat transfers. The log has no results, so a rejected one would be executed
 * too, and could give one user's session to another. Pure functions. */
#ifndef HOLDFAST_STORAGE_ARCHIVE_TRANSFER_H
#define HOLDFAST_STORAGE_ARCHIVE_TRANSFER_H

#include "storage/archive/restore/later.h"

enum transfer_effect {
    /* The session's user in the restored state is erased, although it may have had another one. */
    TRANSFER_DELETED,
    /* The session's new user was erased, but its user in the restored state was not. */
    TRANSFER_KEPT,
};

struct transfer_conflict {
    enum transfer_effect effect;
    struct later_transfer transfer; /* The session's last transfer that has this effect. */
};

/* Return one conflict for each of *@n sessions, in the order of namespace and session. They borrow
 * from @later. The caller frees the array. */
struct transfer_conflict *transfer_list_conflicts(const struct later *later, size_t *n);

#endif
