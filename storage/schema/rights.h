/* Rights, as tokens and users have them: "write:shop monitor". Pure, any thread.
 *
 *   read:NS, write:NS               all that is in this namespace; without a name, in all of them
 *   read:NS/items/PREFIX/, write... items whose keys begin so. In the rights of users, {sub} stands
 *                                   for the user's id
 *   own:NS                          the user's own sessions, and to make some; only for users
 *   read-own:NS                     the same, but only to read and follow them
 *   monitor                         metrics, the state of the cluster, the lists of namespaces and
 *                                   backups
 *   backup                          snapshots, exports, and the list and contents of backups: all
 *                                   data
 *   admin                           everything
 *
 * To write includes to read. */
#ifndef HOLDFAST_STORAGE_RIGHTS_H
#define HOLDFAST_STORAGE_RIGHTS_H

#include "base/core/buffer.h"
#include "base/core/error.h"

#define RIGHTS_BYTES 4096u /* Of one token, at most. */

#define TOKEN_ANONYMOUS  "anonymous" /* The entry for requests without a token. */
#define TOKEN_HASH_BYTES 32u         /* The SHA-256 of a secret. */

/* What a request needs. Nobody has 0, so what names no right is refused. */
enum right {
    RIGHT_FREE = 1,
    RIGHT_READ,
    RIGHT_WRITE,
    RIGHT_MONITOR,
    RIGHT_BACKUP,
    RIGHT_ADMIN,
    RIGHT_LIST_BACKUPS /* Cannot be given: monitor and backup include it. */
};

/* Do @rights, with blanks between them, include @needed in the whole namespace @ns (empty: outside
 * of any)? */
bool rights_include(struct slice rights, enum right needed, struct slice ns);

/* Do they include it for a part of the namespace? The next ones tell for which. */
bool rights_include_part(struct slice rights, enum right needed, struct slice ns);
/* For all items whose keys begin with @prefix, or that have this key? @user: whose rights they are;
 * empty: nobody's. */
bool rights_include_items(struct slice rights, enum right needed, struct slice ns,
                          struct slice user, struct slice prefix);
/* Is the item @key one of @user's own: below a prefix with {sub} that they may write? */
bool rights_make_item_own(struct slice rights, struct slice ns, struct slice user,
                          struct slice key);
/* For a part that does not depend on the user's id? */
bool rights_include_shared_part(struct slice rights, enum right needed, struct slice ns);
/* For the user's own sessions? */
bool rights_include_own(struct slice rights, enum right needed, struct slice ns);

/* Is read-own among @rights, for any namespace? */
bool rights_name_read_own(struct slice rights);

/* Is @text one right that a token may have, or one for users? STATUS_INVALID with the reason. */
MUST_USE enum status rights_check(struct slice text, struct error *error);
MUST_USE enum status rights_check_for_users(struct slice text, struct error *error);

/* Append how the right is written that is needed: "write:shop". */
void rights_name(enum right needed, struct slice ns, struct buffer *text);

#endif
