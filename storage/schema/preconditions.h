/* What must be true of a document for a request to change it: If-Match, If-None-Match, the epoch
 * that it relies on, and the user whose session it has to be.
 *
 * One function judges all of them, for every noun. Pure, any thread. */
#ifndef HOLDFAST_STORAGE_PRECONDITIONS_H
#define HOLDFAST_STORAGE_PRECONDITIONS_H

#include <stdbool.h>
#include <stdint.h>

#include "base/core/limits.h"
#include "base/core/slice.h"

/* Stored in the log: never change or reuse a number. */
enum condition_kind { CONDITION_NONE = 0, CONDITION_ANY = 1, CONDITION_TAGS = 2 };

struct condition {
    enum condition_kind kind;
    uint32_t n_tags;           /* With CONDITION_TAGS: 1 to LIMIT_TAGS. */
    uint64_t tags[LIMIT_TAGS]; /* Revisions. */
};

/* The feature level that brought epochs and owned sessions (feature.h). */
#define PRECONDITIONS_EPOCH_LEVEL 2

struct preconditions {
    struct condition if_match;
    struct condition if_none_match;
    bool has_epoch;
    uint64_t epoch;
    /* A task that has to be unfinished and to have this epoch, whatever is written; empty: none. */
    struct slice task_id;
    uint64_t task_epoch;
    /* A session that has to be this user's, or not to be there yet; empty: none. It may change
     * hands until the command is executed, so who asked before could not tell. */
    struct slice session_id;
    struct slice session_user;
};

/* Is a document of @revision (0: absent) one of those that @condition names? */
bool condition_matches(const struct condition *condition, uint64_t revision);

struct operation_result;

/* Does a document of @revision (0: absent) and @epoch (0: of nouns that have none) meet them? Else
 * @result gets the refusal: PRECONDITION_FAILED with the revision, or FENCED with the epoch. */
bool preconditions_hold(const struct preconditions *preconditions, uint64_t revision,
                        uint64_t epoch, struct operation_result *result);

/* The same for If-Match and If-None-Match alone. */
bool preconditions_match(const struct preconditions *preconditions, uint64_t revision,
                         struct operation_result *result);

#endif
