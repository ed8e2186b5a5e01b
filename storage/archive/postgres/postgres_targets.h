/* Expands a URL into the servers to try: every address of every host. This is not left to libpq,
 * which tries the next server only if one refuses the connection, and not if it hangs. */
#ifndef HOLDFAST_STORAGE_ARCHIVE_POSTGRES_TARGETS_H
#define HOLDFAST_STORAGE_ARCHIVE_POSTGRES_TARGETS_H

#include <libpq-fe.h>

#include "base/core/error.h"
#include "storage/archive/repository/repository.h"

/* The libpq connection parameters of one server. A NULL parameter is left to libpq. */
struct postgres_target {
    char *host;
    char *address;
    char *port;
    char *mistake; /* The error if the host name could not be resolved, else NULL. */
};

struct postgres_targets {
    struct postgres_target *list;
    unsigned n;
};

/* List the servers of the parsed URL @options in order; there is at least one. Each DNS lookup may
 * take @limit_ms, and all must end by @end_ms. An unresolved name is listed with its error, because
 * libpq would resolve it again without a timeout. Returns STATUS_CANCELED if @repository's
 * is_canceled() returns true. The caller must call postgres_targets_close(). */
MUST_USE enum status postgres_targets_find(const PQconninfoOption *options, uint64_t limit_ms,
                                           uint64_t end_ms,
                                           const struct repository_options *repository,
                                           struct postgres_targets *targets, struct error *error);

bool postgres_target_is_same(const struct postgres_target *a, const struct postgres_target *b);

/* Replace @target, which must be zeroed or an earlier copy, with a deep copy of @from. */
void postgres_target_copy(struct postgres_target *target, const struct postgres_target *from);
void postgres_target_close(struct postgres_target *target);

void postgres_targets_close(struct postgres_targets *targets); /* Accepts a zeroed struct. */

#endif
