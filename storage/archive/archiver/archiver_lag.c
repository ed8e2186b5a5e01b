/* How far the chain is behind: looked at by the archiver's thread, in each turn and meanwhile when
 * something takes long, and told to whoever asks as it is then. What is shown must never be less
 * than it is: who looks at it relies on what is older being there. */
#include "base/os/clock.h"
#include "storage/archive/archiver/archiver_private.h"

#define NOTE_MS 1000u

static uint64_t elapsed_ms(uint64_t from_ms, uint64_t to_ms)
{
    return to_ms > from_ms ? to_ms - from_ms : 0;
}

/* The age of a step with the cluster time @time_ms. Cluster time counts up to the last appended
 * step, and the monotonic clock after it. */
static uint64_t step_age_ms(const struct archiver *archiver, uint64_t time_ms,
                            const struct journal_statistics *journal, uint64_t now_ms)
{
    if (journal->appended_ms == 0) {
        return elapsed_ms(time_ms, archiver_time_ms(archiver));
    }
    return elapsed_ms(time_ms, journal->last_time_ms) + elapsed_ms(journal->appended_ms, now_ms);
}

/* When the first step behind @index was executed, by the monotonic clock: this node may have looked
 * away for long, or was not the one that archives. */
static uint64_t first_waiting_ms(const struct archiver *archiver, uint64_t index,
                                 const struct journal_statistics *journal, uint64_t now_ms)
{
    struct buffer steps = BUFFER_EMPTY;
    uint64_t time_ms = journal->last_time_ms;
    uint64_t age_ms;
    struct slice walk;
    struct step step;

    if (index > 0 && journal_read(archiver->options.journal, index, 1, &steps, NULL) == STATUS_OK) {
        walk = buffer_slice(&steps);
        if (step_take(&walk, &step) == STATUS_OK) {
            time_ms = step.time_ms;
        }
    }
    buffer_close(&steps);
    /* 0: what is archived is not known yet. */
    age_ms = index == 0 ? 0 : step_age_ms(archiver, time_ms, journal, now_ms);
    return age_ms < now_ms ? now_ms - age_ms : 1;
}

void archiver_find_lag(const struct archiver *archiver, uint64_t index, uint64_t since_ms,
                       struct archiver_lag *lag)
{
    struct journal_statistics journal;

    *lag = (struct archiver_lag){.noted_ms = clock_ms()};
    journal_statistics(archiver->options.journal, &journal);
    if (journal.last_index > index) {
        lag->since_ms =
            since_ms == 0 ? first_waiting_ms(archiver, index, &journal, lag->noted_ms) : since_ms;
        lag->entries = journal.last_index - index;
        lag->bytes = journal_bytes_after(archiver->options.journal, index);
    }
}

void archiver_note_lag(struct archiver *archiver)
{
    struct archiver_lag lag;
    uint64_t since_ms;
    uint64_t index;

    archiver_lock(archiver);
    index = archiver_end_of_chain(archiver);
    since_ms = archiver->lag.since_ms;
    archiver_unlock(archiver);
    archiver_find_lag(archiver, index, since_ms, &lag);
    archiver_lock(archiver);
    archiver->lag = lag;
    archiver_unlock(archiver);
}

bool archiver_gives_up(void *data)
{
    struct archiver *archiver = data;
    bool is_due;

    archiver_lock(archiver);
    is_due = clock_ms() - archiver->lag.noted_ms >= NOTE_MS;
    archiver_unlock(archiver);
    if (is_due) {
        archiver_note_lag(archiver);
    }
    return archiver_is_canceled(archiver);
}

void archiver_tell_lag(const struct archiver *archiver, const struct journal_statistics *journal,
                       struct archiver_status *status)
{
    const struct archiver_lag *lag = &archiver->lag;
    uint64_t since_ms = lag->since_ms;

    status->lag_entries = lag->entries;
    status->lag_bytes = lag->bytes;
    if (since_ms == 0 && lag->noted_ms != 0 && journal->last_index > status->index) {
        since_ms = lag->noted_ms; /* It came since then. */
        status->lag_entries = journal->last_index - status->index;
    }
    /* The chain of another history may reach further than this cluster, and has none of its writes. */
    if (archiver->chain.foreign_since_ms != 0 &&
        (since_ms == 0 || archiver->chain.foreign_since_ms < since_ms)) {
        since_ms = archiver->chain.foreign_since_ms;
    }
    status->lag_ms = since_ms == 0 ? 0 : clock_ms() - since_ms;
}
