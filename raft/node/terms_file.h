/* The file raft/terms, which persists the terms of old log entries (raft/seam/terms.h).
 *
 * The file is written only when the table gets a new term. That is enough, because startup extends
 * the last term's range to the log checkpoint. The file is discarded together with the log. */
#ifndef HOLDFAST_RAFT_TERMS_FILE_H
#define HOLDFAST_RAFT_TERMS_FILE_H

#include "base/core/error.h"
#include "raft/seam/terms.h"

struct terms_file;

/* Read the file in the log's @directory into @terms. The table is empty if the file is missing,
 * damaged or from another cluster. @cluster_id is borrowed until the file is closed. */
struct terms_file *terms_file_open(const char *directory, const char *cluster_id,
                                   struct terms *terms);

/* Copy @terms for the next terms_file_save(). Called on the consensus thread; does no I/O. */
void terms_file_update(struct terms_file *file, const struct terms *terms);

/* Write the table if it has a new term. After a failure, the next call retries. Only one thread at
 * a time may call this. */
MUST_USE enum status terms_file_save(struct terms_file *file, struct error *error);

/* Accepts NULL. */
void terms_file_close(struct terms_file *file);

#endif
