/* The servers that a URL may mean: each of its hosts, and of each name every address. libpq itself
 * would go on to the next one only when a server refuses, which a machine that hangs does not. */
#ifndef HOLDFAST_STORAGE_ARCHIVE_POSTGRES_TARGETS_H
#define HOLDFAST_STORAGE_ARCHIVE_POSTGRES_TARGETS_H

#include <libpq-fe.h>

#include "base/core/error.h"
#include "storage/archive/repository/repository.h"

/* What libpq is given for one server; NULL: as libpq finds it by itself. */
struct postgres_target {
    char *host;
    char *address;
    char *port;
    char *mistake; /* Why the name has no address; NULL: it has one. */
};

struct postgres_targets {
    struct postgres_target *list;
    unsigned n;
};

/* In the order of the URL, of which @options are; there is at least one. Looks names up, for
 * @limit_ms at most each, and all until @end_ms; one that is not found counts as a server, too:
 * libpq would look it up again, and wait for as long as the name server likes. STATUS_CANCELED, as
 * @repository wants. The caller ends with postgres_targets_close(). */
MUST_USE enum status postgres_targets_find(const PQconninfoOption *options, uint64_t limit_ms,
                                           uint64_t end_ms,
                                           const struct repository_options *repository,
                                           struct postgres_targets *targets, struct error *error);

bool postgres_target_is_same(const struct postgres_target *a, const struct postgres_target *b);

/* Have @target, a zeroed one or a copy, be a copy of @from. */
void postgres_target_copy(struct postgres_target *target, const struct postgres_target *from);
void postgres_target_close(struct postgres_target *target);

void postgres_targets_close(struct postgres_targets *targets); /* Accepts a zeroed one. */

#endif
