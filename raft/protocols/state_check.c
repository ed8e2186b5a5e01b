#include "raft/protocols/state_check.h"

#include <inttypes.h>

#include "base/os/log.h"
#include "raft/model/member_name.h"

#define TELL_PERIOD_MS 1000u

static void tell_others(struct state_check *check)
{
    const struct roster *roster = check->options.roster;
    struct frame frame = {.type = FRAME_MARKS};

    comparison_tell(&check->comparison, &frame.marks);
    for (unsigned i = 0; frame.marks.n_marks > 0 && i < roster->n_peers; i++) {
        /* If the frame is lost, the next period sends another. */
        (void)check->options.send(check->options.data, roster->peers[i].id, &frame);
    }
}

/* Log once when a member's state starts to differ, and once when it matches again. */
static void note_differences(struct state_check *check)
{
    struct roster *roster = check->options.roster;

    for (unsigned i = 0; i < roster->n_peers; i++) {
        struct roster_peer *peer = &roster->peers[i];
        bool differs = comparison_differs(&check->comparison, peer->id);

        if (differs && !peer->state_differs) {
            log_warn("raft", "the state of a member differs from this node's member=%s",
                     MEMBER_NAME(peer->id));
        } else if (!differs && peer->state_differs) {
            log_info("raft", "the state of a member matches this node's again member=%s",
                     MEMBER_NAME(peer->id));
        }
        peer->state_differs = differs;
    }
}

static void note_split(struct state_check *check, uint64_t index)
{
    if (index != 0 && !check->is_split) {
        log_error("raft",
                  "voters disagree about the state and there is no majority; compare their state "
                  "hashes, and keep the correct nodes index=%" PRIu64,
                  index);
    }
    check->is_split = index != 0;
}

static void end_wrong(struct state_check *check, const struct comparison_verdict *verdict,
                      unsigned n_voters)
{
    struct error error;

    error_set(&error, STATUS_CORRUPT,
              "the state of this node differs from the cluster's: at index %" PRIu64
              " its hash is %016" PRIx64 "%016" PRIx64 ", but %u of %u voters have %016" PRIx64
              "%016" PRIx64,
              verdict->wrong_index, verdict->hash[1], verdict->hash[0], verdict->n_others, n_voters,
              verdict->others[1], verdict->others[0]);
    check->options.on_wrong(check->options.data, &error);
}

static void judge(struct state_check *check)
{
    struct comparison_verdict verdict;
    uint64_t voters[LIMIT_MEMBERS];
    unsigned n_voters = roster_voters(check->options.roster, voters);

    comparison_judge(&check->comparison, voters, n_voters, &verdict);
    note_differences(check);
    note_split(check, verdict.split_index);
    if (verdict.wrong_index != 0) {
        end_wrong(check, &verdict, n_voters);
    }
}

void state_check_init(struct state_check *check, const struct state_check_options *options)
{
    *check = (struct state_check){.options = *options};
    comparison_init(&check->comparison, options->roster->self);
}

void state_check_executed(struct state_check *check, uint64_t index, const uint64_t hash[2],
                          uint64_t time_ms)
{
    comparison_executed(&check->comparison, index, hash, time_ms);
}

void state_check_forget(struct state_check *check, uint64_t peer)
{
    comparison_forget(&check->comparison, peer);
}

void state_check_hear(struct state_check *check, uint64_t peer, const struct frame_marks *state)
{
    comparison_heard(&check->comparison, peer, state);
    judge(check);
}

void state_check_tick(struct state_check *check, uint64_t now_ms)
{
    const struct roster *roster = check->options.roster;
    uint64_t ids[LIMIT_MEMBERS];

    if (now_ms - check->told_ms < TELL_PERIOD_MS) {
        return;
    }
    check->told_ms = now_ms;
    for (unsigned i = 0; i < roster->n_peers; i++) {
        ids[i] = roster->peers[i].id;
    }
    comparison_keep(&check->comparison, ids, roster->n_peers);
    judge(check);
    tell_others(check);
}

void state_check_describe(const struct state_check *check, struct node_status *status)
{
    const struct roster *roster = check->options.roster;

    status->compared_index = check->comparison.agreed_index;
    status->warnings = check->is_split ? NODE_WARNING_STATES_SPLIT : 0;
    for (unsigned i = 0; i < roster->n_peers; i++) {
        status->warnings |= roster->peers[i].state_differs ? NODE_WARNING_STATE_DIFFERS : 0;
    }
}
