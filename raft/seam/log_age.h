/* Tracks the age of Raft log entries, so that a running cluster removes each within a day.
 *
 * Ages are measured by the entries' timestamps. libraft removes only whole segment files, and
 * closes one at each log checkpoint, so checkpoints are taken periodically even if little is
 * written. No I/O. */
#ifndef HOLDFAST_RAFT_LOG_AGE_H
#define HOLDFAST_RAFT_LOG_AGE_H

#include <stdbool.h>
#include <stdint.h>

#define LOG_AGE_MARKS 20u

struct log_age {
    /* Private. */
    uint64_t newest_ms; /* The timestamp of the last entry. */
    /* @newest_ms at the last checkpoint, or at this process's first append; 0 before that. */
    uint64_t checkpoint_ms;
    /* The first entry of each hour, oldest first. */
    unsigned n_marks;
    struct {
        uint64_t index;
        uint64_t time_ms;
    } marks[LOG_AGE_MARKS];
};

/* Record an entry that was loaded at startup, or appended. Indexes must increase, except when an
 * entry overwrites a truncated one. */
void log_age_load(struct log_age *age, uint64_t index, uint64_t time_ms);
void log_age_append(struct log_age *age, uint64_t index, uint64_t time_ms);

bool log_age_wants_checkpoint(const struct log_age *age);

/* Record a checkpoint at @index. Returns how many entries up to @index are young enough to keep,
 * at least 1. */
uint64_t log_age_checkpoint(struct log_age *age, uint64_t index);

#endif
