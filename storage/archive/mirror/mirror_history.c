#include "storage/archive/mirror/mirror_history.h"

#include "storage/state/change.h"

enum status mirror_history_stamp(struct view *view, struct mirror_position *position)
{
    struct change_set set;
    enum status status = change_read(view->txn, position->revision, &set);

    if (status == STATUS_OK) {
        /* Use the revision's own time, because after a full copy, time_ms is when the copy began.
         */
        position->time_ms = set.time_ms;
    }
    position->updated_ms = view->state->time_ms;
    return status == STATUS_NOT_FOUND ? STATUS_OK : status;
}

/* Return STATUS_MISMATCH if this node's history rules out that @revision was made between
 * @earliest_ms and @latest_ms. */
static enum status check_revision(struct view *view, uint64_t revision, uint64_t earliest_ms,
                                  uint64_t latest_ms)
{
    struct change_set set;
    enum status status;

    if (revision > view->state->revision) {
        return view->state->time_ms > latest_ms ? STATUS_MISMATCH : STATUS_OK;
    }
    status = change_read(view->txn, revision, &set);
    if (status != STATUS_OK) {
        /* Accept a revision that has left the change log. Either the cluster was idle for an
         * hour, or the mirror will find a gap in the change log and copy everything anyway. */
        return status == STATUS_NOT_FOUND ? STATUS_OK : status;
    }
    return set.revision == revision && set.time_ms >= earliest_ms && set.time_ms <= latest_ms
               ? STATUS_OK
               : STATUS_MISMATCH;
}

enum status mirror_history_check(struct view *view, const struct mirror_position *position)
{
    enum status status =
        check_revision(view, position->revision, position->time_ms, position->time_ms);

    if (status != STATUS_OK || position->newest_revision == position->revision) {
        return status;
    }
    return check_revision(view, position->newest_revision, 0, position->updated_ms);
}
