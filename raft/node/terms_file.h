/* The file raft/terms, which keeps the table of raft/seam/terms.h across restarts.
 *
 * It is written when the table gets a new term. That is enough, because a start extends the last
 * range to the log checkpoint. It belongs to the log, and is discarded with it. */
#ifndef HOLDFAST_RAFT_TERMS_FILE_H
#define HOLDFAST_RAFT_TERMS_FILE_H

#include "base/core/error.h"
#include "raft/seam/terms.h"

struct terms_file;

/* Read the file in the log's @directory into @terms. A missing, damaged or foreign file counts as
 * empty. @cluster_id is borrowed until the file is closed. */
struct terms_file *terms_file_open(const char *directory, const char *cluster_id,
                                   struct terms *terms);

/* The consensus thread: this is the current table. It does not wait for the disk. */
void terms_file_update(struct terms_file *file, const struct terms *terms);

/* One thread at a time: write the table if it has a new term. After a failure, the next call tries
 * again. */
MUST_USE enum status terms_file_save(struct terms_file *file, struct error *error);

/* Accepts NULL. */
void terms_file_close(struct terms_file *file);

#endif
