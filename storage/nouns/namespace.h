/* Namespaces: see operations.h for what executes operations on them. */
#ifndef HOLDFAST_STORAGE_NAMESPACE_H
#define HOLDFAST_STORAGE_NAMESPACE_H

#include "storage/state/execution.h"
#include "storage/state/expiry.h"

/* Always exists, from the first entry on. */
#define NAMESPACE_DEFAULT "default"

/* Make the namespace @name, which must not exist, with defaults; takes execution->revision. */
MUST_USE enum status namespace_make(struct execution *execution, struct slice name);

/* The row of the namespace @name; it borrows from the state. STATUS_NOT_FOUND. */
MUST_USE enum status namespace_read(struct txn *txn, struct slice name, struct namespace_row *row);

/* OUTCOME_OK if the mode of the current namespace allows @command, else OUTCOME_READ_ONLY or
 * OUTCOME_IMPORTING. A read-only namespace accepts imports, so that an operator can repair it. */
enum outcome namespace_admit(const struct execution *execution, const struct command *command);

/* Make the namespace @name in the mode NAMESPACE_IMPORTING, without quotas, and enter it. If one of
 * that name exists, it is deleted first, also the default one. Takes execution->revision. Neither
 * slice may borrow from the state or from execution->row. */
MUST_USE enum status namespace_begin_import(struct execution *execution, struct slice name,
                                            struct slice metadata);

/* Set the quotas of the namespace that is entered, and open it. Takes execution->revision, and
 * overwrites execution->row. The command must not be refused afterwards. */
MUST_USE enum status namespace_end_import(struct execution *execution,
                                          const uint64_t quotas[QUOTAS]);

/* Remove what a deleted namespace held; see noun.h. */
MUST_USE enum status namespace_purge(struct execution *execution, const struct purge *purge,
                                     uint32_t *budget, bool *done);

#endif
