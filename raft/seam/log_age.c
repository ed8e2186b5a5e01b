#include "raft/seam/log_age.h"

#include <string.h>

#include "base/core/limits.h"

#define MARK_MS 3600000u

_Static_assert(LOG_AGE_MARKS > LIMIT_LOG_AGE_MS / MARK_MS + 2, "a mark is as old as entries get");

void log_age_load(struct log_age *age, uint64_t index, uint64_t time_ms)
{
    while (age->n_marks > 0 && age->marks[age->n_marks - 1].index >= index) {
        age->n_marks--; /* Drop this mark: its entry is overwritten by the one at @index. */
    }
    age->newest_ms = time_ms;
    if (age->n_marks > 0 && time_ms < age->marks[age->n_marks - 1].time_ms + MARK_MS) {
        return;
    }
    if (age->n_marks == LOG_AGE_MARKS) {
        age->n_marks--;
        memmove(&age->marks[0], &age->marks[1], age->n_marks * sizeof age->marks[0]);
    }
    age->marks[age->n_marks].index = index;
    age->marks[age->n_marks].time_ms = time_ms;
    age->n_marks++;
}

void log_age_append(struct log_age *age, uint64_t index, uint64_t time_ms)
{
    log_age_load(age, index, time_ms);
    if (age->checkpoint_ms == 0) {
        /* Start the checkpoint interval now. A checkpoint right after startup would remove old
         * entries, which members that start a little later may still need. */
        age->checkpoint_ms = time_ms;
    }
}

bool log_age_wants_checkpoint(const struct log_age *age)
{
    return age->checkpoint_ms != 0 && age->newest_ms >= age->checkpoint_ms + LIMIT_LOG_FILE_MS;
}

uint64_t log_age_checkpoint(struct log_age *age, uint64_t index)
{
    uint64_t first = 1;

    age->checkpoint_ms = age->newest_ms;
    for (unsigned i = 0; i < age->n_marks; i++) {
        if (age->marks[i].time_ms + LIMIT_LOG_AGE_MS <= age->newest_ms) {
            first = age->marks[i].index;
        }
    }
    return first > index ? 1 : index - first + 1;
}
