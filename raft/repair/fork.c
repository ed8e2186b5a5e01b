#include "raft/repair/fork.h"

static bool is_recent(uint64_t at_ms, uint64_t now_ms)
{
    return at_ms != 0 && now_ms - at_ms < FORK_FINDING_MS;
}

bool fork_is_found(const struct fork *fork, uint64_t now_ms)
{
    return is_recent(fork->found_ms, now_ms);
}

bool fork_is_conflict(const struct fork *fork, uint64_t now_ms)
{
    return is_recent(fork->found_ms, now_ms) || is_recent(fork->told_ms, now_ms);
}

static bool note(struct fork *fork, bool was_conflict, uint64_t now_ms)
{
    fork->has_diverged = fork_is_conflict(fork, now_ms);
    if (was_conflict || !fork->has_diverged) {
        return false;
    }
    fork->since_ms = now_ms;
    return true;
}

bool fork_find(struct fork *fork, uint64_t now_ms)
{
    const bool was_conflict = fork_is_conflict(fork, now_ms);

    fork->found_ms = now_ms;
    return note(fork, was_conflict, now_ms);
}

bool fork_hear(struct fork *fork, const struct frame_condition *condition, bool contradicts,
               uint64_t now_ms)
{
    const bool was_conflict = fork_is_conflict(fork, now_ms);

    fork->found_ms = contradicts ? now_ms : fork->found_ms;
    fork->told_ms = condition->is_forked ? now_ms : 0;
    fork->is_outvoted = condition->is_outvoted;
    return note(fork, was_conflict, now_ms);
}

/* This node stops if a majority of the voters conflict with it. Peers that are outvoted
 * themselves do not count, or three voters with three different histories would all stop. */
enum fork_verdict fork_judge(const struct fork *const voters[], unsigned n, unsigned n_voters,
                             uint64_t now_ms)
{
    unsigned n_conflicts = 0;
    unsigned n_decisive = 0;

    for (unsigned i = 0; i < n; i++) {
        if (fork_is_conflict(voters[i], now_ms)) {
            n_conflicts++;
            n_decisive += !voters[i]->is_outvoted && now_ms - voters[i]->since_ms >= FORK_STOP_MS;
        }
    }
    if (n_decisive > n_voters / 2) {
        return FORK_STOPS;
    }
    return n_conflicts > n_voters / 2 ? FORK_OUTVOTED : FORK_STAYS;
}
