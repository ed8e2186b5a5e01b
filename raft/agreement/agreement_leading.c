/* On the leader: accepts bundles of commands from all nodes, and proposes them as log entries. */
#include "base/core/mutation.h"
#include "raft/agreement/agreement_private.h"
#include "raft/model/member_name.h"
#include "storage/schema/command.h"
#include "storage/schema/entry.h"

static bool accept_forward(struct agreement *agreement, uint64_t peer,
                           const struct frame_forward *forward, enum refusal *refusal)
{
    bool is_of_term;

    if (agreement->view.state != SEAM_LEADER) {
        *refusal = REFUSAL_NOT_LEADER;
        return false;
    }
    is_of_term = forward->term == agreement->view.term;
    if (MUTATION(bundle_of_other_term_taken)) {
        is_of_term = true;
    }
    if (!is_of_term) {
        *refusal = REFUSAL_TERM;
        return false;
    }
    return proposer_accept(&agreement->proposer, agreement_feature_level(agreement), peer,
                           forward->bundle, agreement->now_ms, refusal);
}

void agreement_on_forward(struct agreement *agreement, uint64_t peer,
                          const struct frame_forward *forward)
{
    struct frame frame = {.type = FRAME_FORWARD_REFUSED};
    struct frame_forward_refused *refused = &frame.forward_refused;
    struct bundle bundle;

    agreement_observe(agreement);
    refused->term = forward->term;
    if (accept_forward(agreement, peer, forward, &refused->refusal)) {
        return;
    }
    if (bundle_decode(forward->bundle, &bundle) != STATUS_OK) {
        if (log_limit_allows(&agreement->refused_log, agreement->now_ms)) {
            log_warn("raft", "a member sent an invalid bundle peer=%s", MEMBER_NAME(peer));
        }
        return;
    }
    refused->boot = bundle.boot;
    refused->sequence = bundle.sequence;
    /* If a REFUSAL_BUSY is lost, agreement_repeat_refusals() resends it. */
    (void)agreement->options.send(agreement->options.data, peer, &frame);
}

/* After reconnecting to @peer, resend the recent refusals of its bundles, which the old
 * connection may have lost. The member would not notice that loss: each direction has its own
 * connection, and it resends a bundle only if its outgoing one broke. */
void agreement_repeat_refusals(struct agreement *agreement, uint64_t peer)
{
    const struct proposer_origin *origin = proposer_last_origin(&agreement->proposer, peer);
    struct frame frame = {.type = FRAME_FORWARD_REFUSED};

    for (unsigned i = 0; origin != NULL && i < origin->n_refused && i < PROPOSER_REFUSED; i++) {
        frame.forward_refused = (struct frame_forward_refused){.term = agreement->proposer.term,
                                                               .boot = origin->boot,
                                                               .sequence = origin->refused[i],
                                                               .refusal = REFUSAL_BUSY};
        /* If this send fails, the refusal is repeated on the next connection. */
        (void)agreement->options.send(agreement->options.data, peer, &frame);
    }
}

uint64_t agreement_propose_encoded(struct agreement *agreement, struct slice command)
{
    struct pending_bundle *bundle = batch_own(&agreement->batch, command);
    uint64_t sequence = bundle->sequence;

    (void)agreement_send_bundle(agreement, bundle); /* If refused, the caller proposes it again. */
    return sequence;
}

uint64_t agreement_propose_own(struct agreement *agreement, const struct command *command)
{
    struct buffer encoded = BUFFER_EMPTY;
    uint64_t sequence;

    command_encode(command, &encoded);
    sequence = agreement_propose_encoded(agreement, buffer_slice(&encoded));
    buffer_close(&encoded);
    return sequence;
}

/* If records are due to expire or be purged, propose one bounded maintenance step. */
void agreement_maintain(struct agreement *agreement)
{
    struct operation operation = {.kind = OPERATION_MAINTAIN};
    struct command command = {.n_operations = 1, .operations = &operation};

    if (!agreement->proposer.has_begun || agreement->is_closing ||
        agreement->now_ms < agreement->maintenance.next_ms ||
        agreement->executed_index < agreement->maintain_index ||
        agreement->executed_index < agreement->view.barrier_index ||
        agreement->options.executor_next_due_ms(agreement->options.data) >
            cluster_time_now(&agreement->time, agreement->now_ms)) {
        return;
    }
    if (batch_has(&agreement->batch, agreement->maintain_sequence)) {
        return; /* The previous step is still pending. */
    }
    operation.maintain.max_records = agreement->maintenance.records;
    maintenance_pace_proposed(&agreement->maintenance, agreement->now_ms);
    agreement->maintain_index = 0;
    agreement->maintain_sequence = agreement_propose_own(agreement, &command);
}

static bool propose_one(struct agreement *agreement)
{
    struct proposer *proposer = &agreement->proposer;
    struct buffer entry = BUFFER_EMPTY;
    enum status status;
    uint64_t index;
    unsigned flags = 0;
    unsigned level;

    if (agreement->storage_full) {
        flags |= ENTRY_FLAG_STORAGE_FULL;
    }
    if (!proposer->has_begun) {
        flags |= ENTRY_FLAG_NEW_LEADER;
    }
    level = agreement_feature_level(agreement);
    if (agreement->changes.raised_level > level) {
        /* The entry with the command that raises the level must already carry the new level. */
        level = agreement->changes.raised_level;
    }
    if (agreement->options.begins_closed && !agreement->has_genesis) {
        flags |= ENTRY_FLAG_CLOSED;
    }
    proposer_make(proposer, level, (uint16_t)flags,
                  cluster_time_now(&agreement->time, agreement->now_ms),
                  seam_next_index(agreement->seam), &entry);
    status = seam_propose(agreement->seam, buffer_slice(&entry), &index);
    buffer_close(&entry);
    if (status != STATUS_OK) {
        return false; /* The bundles stay queued for a retry, or until leadership is lost. */
    }
    proposer_proposed(proposer, index, agreement->now_ms);
    agreement_time_proposed(agreement, index);
    return true;
}

/* True if so many committed entries await execution that the leader must stop proposing. This
 * limit is separate from the one on entries in flight. If those included unexecuted entries, the
 * leader's own flushes would delay other nodes' clients. */
static bool is_executor_full(const struct agreement *agreement)
{
    if (MUTATION(leader_never_waits)) {
        return false;
    }
    return agreement->options.executor_queued_bytes(agreement->options.data) >
           agreement->options.unexecuted_bytes;
}

/* False if the leader must not propose yet. With begins_closed, the cluster's first entry must
 * record that requests need a token, so the leader has to know whether that entry exists. */
static bool knows_genesis(const struct agreement *agreement)
{
    return !agreement->options.begins_closed || agreement->has_genesis ||
           agreement->executed_index >= agreement->view.barrier_index;
}

/* Propose the queued bundles as log entries.
 *
 * A new leader first waits until the entries of earlier terms are committed, because cluster time
 * must not fall behind their timestamps. It then proposes an entry at once, even an empty one: the
 * outcome of bundles sent to earlier leaders is unknown until an entry of this term commits, and
 * libraft adds one itself (a barrier) only if it has uncommitted entries. */
void agreement_propose(struct agreement *agreement)
{
    struct proposer *proposer = &agreement->proposer;

    agreement->is_gathering = false;
    if (agreement->view.state != SEAM_LEADER || agreement->changes.is_quiet ||
        agreement->view.applied_index < agreement->view.barrier_index ||
        !cluster_time_is_running(&agreement->time) || !knows_genesis(agreement) ||
        is_executor_full(agreement)) {
        return;
    }
    while (proposer_has_room(proposer) && (proposer->bytes > 0 || !proposer->has_begun ||
                                           agreement_has_unstamped_time(agreement) ||
                                           proposer_is_idle(proposer, agreement->now_ms))) {
        if (proposer_gathers(proposer, agreement->now_ms) ||
            proposer_delays(proposer, backlog_delay_ms(&agreement->backlog, agreement->now_ms),
                            agreement->now_ms)) {
            /* Request a timer for the end of the delay. None is needed if an entry is in flight
             * and pipelining is off, because that entry's commit wakes the loop. */
            agreement->is_gathering = proposer->n_in_flight == 0 || proposer->interval_ms != 0;
            return;
        }
        if (!agreement_may_stamp(agreement) || !propose_one(agreement)) {
            return;
        }
    }
}
