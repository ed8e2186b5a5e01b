/* How far back the log reaches in time: nothing is to stay in it for longer than a day.
 *
 * Time is that of the entries. libraft removes whole files, and ends one at each log checkpoint; so
 * there is a checkpoint now and then, however little is written. Pure. */
#ifndef HOLDFAST_RAFT_LOG_AGE_H
#define HOLDFAST_RAFT_LOG_AGE_H

#include <stdbool.h>
#include <stdint.h>

#define LOG_AGE_MARKS 20u

struct log_age {
    /* Private. */
    uint64_t newest_ms;     /* The time of the last entry. */
    uint64_t checkpoint_ms; /* That of the last one at the last checkpoint; 0: this process has not
                               appended any. */
    /* The first entries of each hour; rising. */
    unsigned n_marks;
    struct {
        uint64_t index;
        uint64_t time_ms;
    } marks[LOG_AGE_MARKS];
};

/* An entry that the log had at the start, or one that is appended; in order, but for those that
 * take the place of others. */
void log_age_load(struct log_age *age, uint64_t index, uint64_t time_ms);
void log_age_append(struct log_age *age, uint64_t index, uint64_t time_ms);

bool log_age_wants_checkpoint(const struct log_age *age);

/* One is taken at @index: how many entries up to there are young enough to stay, at least 1. */
uint64_t log_age_checkpoint(struct log_age *age, uint64_t index);

#endif
