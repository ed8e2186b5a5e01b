#include "storage/schema/preconditions.h"

#include "base/core/mutation.h"
#include "storage/schema/result.h"

bool condition_matches(const struct condition *condition, uint64_t revision)
{
    if (revision == 0) {
        return false;
    }
    for (uint32_t i = 0; i < condition->n_tags; i++) {
        if (condition->tags[i] == revision) {
            return true;
        }
    }
    return condition->kind == CONDITION_ANY;
}

bool preconditions_match(const struct preconditions *preconditions, uint64_t revision,
                         struct operation_result *result)
{
    const struct condition *if_match = &preconditions->if_match;
    bool is_matched = if_match->kind == CONDITION_NONE || condition_matches(if_match, revision);

    if (MUTATION(condition_ignored) && revision != 0) {
        is_matched = true;
    }
    if (!is_matched || condition_matches(&preconditions->if_none_match, revision)) {
        result->outcome = OUTCOME_PRECONDITION_FAILED;
        result->number = revision;
        return false;
    }
    return true;
}

bool preconditions_hold(const struct preconditions *preconditions, uint64_t revision,
                        uint64_t epoch, struct operation_result *result)
{
    if (!preconditions_match(preconditions, revision, result)) {
        return false;
    }
    if (preconditions->has_epoch && preconditions->epoch != epoch) {
        result->outcome = OUTCOME_FENCED;
        result->number = epoch;
        return false;
    }
    return true;
}
