/* Preconditions of a write: If-Match, If-None-Match, the expected epochs, and the user who must own
 * the session.
 *
 * The functions here check the document's ETag and epoch, for all resource types. They are pure,
 * and callable from any thread. */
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
    uint32_t n_tags;           /* Number of @tags with CONDITION_TAGS: 1 to LIMIT_TAGS. */
    uint64_t tags[LIMIT_TAGS]; /* The ETags to match, each a revision. */
};

struct preconditions {
    struct condition if_match;
    struct condition if_none_match;
    bool has_epoch;
    uint64_t epoch;
    /* If not empty, this task must be unfinished and have @task_epoch. The operation itself may
     * write any object, not only that task. */
    struct slice task_id;
    uint64_t task_epoch;
    /* If not empty, this session must belong to @session_user or not exist. This is checked
     * during execution, because the session's user may change until then. */
    struct slice session_id;
    struct slice session_user;
};

/* True if @condition matches a document with @revision. Revision 0 (no document) never matches. */
bool condition_matches(const struct condition *condition, uint64_t revision);

struct operation_result;

/* Check the ETag conditions and the epoch against a document's @revision (0 if it is missing)
 * and @epoch (0 if its type has none). On failure, returns false and sets @result to
 * PRECONDITION_FAILED with the revision, or to FENCED with the epoch. */
bool preconditions_hold(const struct preconditions *preconditions, uint64_t revision,
                        uint64_t epoch, struct operation_result *result);

/* Like preconditions_hold(), but checks only If-Match and If-None-Match. */
bool preconditions_match(const struct preconditions *preconditions, uint64_t revision,
                         struct operation_result *result);

#endif
