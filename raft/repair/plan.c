#include "raft/repair/plan.h"

#include "base/core/mutation.h"
#include "raft/model/identity.h"
#include "storage/schema/feature.h"

/* The judge functions return why the node cannot repair itself, or NULL if it can. */

static const char *judge_marks(const struct plan_facts *facts)
{
    if (!facts->is_on || facts->is_temporary) {
        return facts->is_temporary ? "it is a temporary member" : "--repair is off";
    }
    if (facts->has_diverged && facts->diverged_part != facts->damaged_part) {
        return "it has diverged, and may have the only copy of acknowledged writes";
    }
    if (facts->stage != SET_ASIDE_NONE) {
        return "set-aside/ from its last repair still exists";
    }
    if (!facts->is_member) {
        return "its identity does not show it as a member";
    }
    if (facts->level < FEATURE_LEVEL_REPAIR || facts->level > FEATURE_LEVEL) {
        return facts->level > FEATURE_LEVEL ? "the cluster runs a later version"
                                            : "it has not seen the cluster at feature level 6";
    }
    return facts->damaged_part == DATA_PART_NONE
               ? "the damage is not known to be in its state or its log"
               : NULL;
}

/* A log repair needs the other voters to be a majority, because only a leader can refill the log,
 * and this node cannot vote meanwhile. It also needs this node's persisted term, or the node could
 * mistake a deposed leader's log for the complete log. */
static const char *judge_log(const struct plan_facts *facts)
{
    if (facts->n_other_voters <= facts->n_voters / 2) {
        return "the other voters are not a majority";
    }
    if (MUTATION(term_discarded)) {
        return NULL;
    }
    return facts->promised_term == 0 || facts->promised_term < facts->state_term
               ? "its term and vote in raft/promise are missing, damaged or outdated"
               : NULL;
}

static const char *judge(const struct plan_facts *facts)
{
    const char *why_not = judge_marks(facts);

    if (why_not == NULL && facts->damaged_part == DATA_PART_LOG) {
        why_not = judge_log(facts);
    }
    if (why_not != NULL) {
        return why_not;
    }
    if (facts->n_other_members == 0) {
        return "it is the only member";
    }
    if (!facts->has_room) {
        return "its disk has less than 96 MiB free";
    }
    return facts->is_movable ? NULL
                             : "a part of its data directory is a link or another file system";
}

static bool moves_back(const struct plan_facts *facts)
{
    if (facts->stage == SET_ASIDE_MOVING) {
        return !facts->is_on || facts->aside_part == DATA_PART_NONE;
    }
    /* Once the move to set-aside/ is complete, a log repair is not undone, because the node may
     * have acknowledged entries in the new log. */
    return facts->stage == SET_ASIDE_WAITING && !facts->has_new_data &&
           (facts->aside_part == DATA_PART_NONE ||
            (facts->aside_part == DATA_PART_STATE && !facts->is_on));
}

enum plan_action plan_start(const struct plan_facts *facts, const char **why_not)
{
    if (moves_back(facts)) {
        return PLAN_MOVE_BACK;
    }
    if (facts->stage == SET_ASIDE_MOVING) {
        return PLAN_SET_ASIDE;
    }
    if (!facts->is_damaged) {
        return facts->has_diverged && facts->diverged_part == DATA_PART_STATE ? PLAN_SCRUB
                                                                              : PLAN_START;
    }
    *why_not = judge(facts);
    return *why_not == NULL ? PLAN_SET_ASIDE : PLAN_REFUSE;
}

enum plan_cleanup plan_cleanup(const struct plan_progress *progress)
{
    if (MUTATION(set_aside_deleted_early) && progress->needs_space) {
        return PLAN_DELETE_DATA;
    }
    if (progress->stage == SET_ASIDE_REPLACED) {
        if (progress->is_whole && progress->is_due) {
            return PLAN_REMOVE;
        }
        return progress->needs_space ? PLAN_DELETE_DATA : PLAN_KEEP;
    }
    if (progress->stage != SET_ASIDE_WAITING) {
        return PLAN_KEEP;
    }
    if (progress->is_whole) {
        return PLAN_NOTE_REPLACED;
    }
    return progress->needs_space && progress->is_arriving && progress->part != DATA_PART_LOG
               ? PLAN_DELETE_DATA
               : PLAN_KEEP;
}
