/* Deletes any number of rows from the mirror's tables, in statements of bounded size, so that none
 * reaches the statement timeout. Call on the mirror's thread, inside a transaction. */
#ifndef HOLDFAST_STORAGE_ARCHIVE_MIRROR_DELETE_H
#define HOLDFAST_STORAGE_ARCHIVE_MIRROR_DELETE_H

#include "storage/archive/postgres/postgres_connection.h"

/* Rows per DELETE statement. Even with the largest items, one statement deletes only 4 GiB. */
#define MIRROR_DELETE_ROWS 1000

/* Delete the contents of the namespace @ns, or of all namespaces if it is NULL. The table
 * "namespaces" is not changed. Fails like postgres_run(). */
MUST_USE enum status mirror_delete_contents(struct postgres_connection *connection, const char *ns,
                                            struct error *error);

#endif
