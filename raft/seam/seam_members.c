/* Leadership transfer, elections and configuration changes. */
#include <raft.h>

#include "base/core/check.h"
#include "base/core/mutation.h"
#include "base/text/hex.h"
#include "raft/model/status.h"
#include "raft/seam/seam_private.h"

/* The election timeout of a node that has just started, unless the configured one is shorter. */
#define FIRST_ELECTION_MS 150u

/* --- Leadership --- */

static void on_transferred(struct raft_transfer *request)
{
    raft_free(request);
}

/* Return the other voter with the highest match index, or 0 if there is none. */
static uint64_t best_successor(struct seam *seam)
{
    uint64_t best = 0;
    uint64_t best_index = 0;

    for (unsigned i = 0; i < seam->raft.configuration.n; i++) {
        const struct raft_server *server = &seam->raft.configuration.servers[i];
        uint64_t index = seam_match_index(seam, server->id);

        if (server->id != seam->raft.id && server->role == RAFT_VOTER &&
            (best == 0 || index > best_index)) {
            best = server->id;
            best_index = index;
        }
    }
    return best;
}

static enum status order_transfer(struct seam *seam, uint64_t id)
{
    struct raft_transfer *request = seam_new(sizeof *request);
    int rv = raft_transfer(&seam->raft, request, id, on_transferred);

    if (rv != 0) {
        raft_free(request);
    }
    return seam_status(rv);
}

/* True if the successor @id has stored the whole log, which a transfer must wait for. libraft
 * alone would send TimeoutNow after the next acknowledgment, and a successor that is still writing
 * later entries ignores that message. */
static bool has_stored_log(struct seam *seam, uint64_t id)
{
    if (MUTATION(handover_without_waiting)) {
        return true;
    }
    return seam_match_index(seam, id) == raft_last_index(&seam->raft);
}

enum status seam_transfer(struct seam *seam, uint64_t id)
{
    const struct raft_server *server;

    if (seam->failed || seam->raft.state != RAFT_LEADER) {
        return STATUS_NO_LEADER;
    }
    if (seam->successor != 0 || seam->raft.transfer != NULL || raft_transferee(&seam->raft) != 0) {
        return STATUS_BUSY;
    }
    server = seam_server(seam, id != 0 ? id : best_successor(seam));
    if (server == NULL || server->id == seam->raft.id || server->role != RAFT_VOTER) {
        return STATUS_NOT_FOUND;
    }
    if (has_stored_log(seam, server->id)) {
        return order_transfer(seam, server->id);
    }
    seam->successor = server->id;
    seam->handover_term = seam->raft.current_term;
    seam->handover_ms = seam->io->time(seam->io);
    return STATUS_OK;
}

void seam_continue_transfer(struct seam *seam)
{
    const struct raft *raft = &seam->raft;

    if (seam->successor == 0) {
        return;
    }
    if (raft->state == RAFT_LEADER && raft->current_term == seam->handover_term) {
        if (has_stored_log(seam, seam->successor)) {
            (void)order_transfer(seam, seam->successor); /* Callers try again if it fails. */
        } else if (seam->io->time(seam->io) - seam->handover_ms < raft->election_timeout) {
            return;
        }
    }
    seam->successor = 0;
}

/* True if this node has voted in a term whose leader it has not heard yet. libraft still reports
 * the old leader then. */
static bool has_voted_for_successor(const struct seam *seam)
{
    if (MUTATION(rule12_voter_deposes_successor)) {
        return false;
    }
    return seam->heard_term != seam->raft.current_term && seam->raft.voted_for != 0;
}

/* Start an election at once, by passing libraft a fake TimeoutNow from the old leader. */
enum status seam_stand(struct seam *seam, uint64_t leader_id)
{
    struct raft *raft = &seam->raft;
    uint64_t last = raft_last_index(raft);
    struct raft_message message = {
        .type = RAFT_TIMEOUT_NOW,
        .server_id = leader_id,
        .timeout_now = {.version = 1,
                        .term = raft->current_term,
                        .last_log_index = last,
                        .last_log_term = seam_term_of(seam, last)},
    };

    if (seam->failed || raft->state != RAFT_FOLLOWER ||
        raft->follower_state.current_leader.id != leader_id || has_voted_for_successor(seam)) {
        return STATUS_NO_LEADER;
    }
    message.server_address = raft->follower_state.current_leader.address;
    if (raft->last_stored < last || raft->snapshot.installing) {
        return STATUS_BUSY;
    }
    seam_receive(seam, &message);
    return STATUS_OK;
}

bool seam_allows_ballot(const struct seam *seam, const struct raft_message *message)
{
    struct seam_ballot ballot = {.peer = message->server_id, .term = UINT64_MAX};

    if (message->type == RAFT_REQUEST_VOTE) {
        ballot.term = message->request_vote.term;
        ballot.last_index = message->request_vote.last_log_index;
        ballot.last_term = message->request_vote.last_log_term;
    } else if (message->type == RAFT_REQUEST_VOTE_RESULT || message->type == RAFT_TIMEOUT_NOW) {
        ballot.last_index = raft_last_index((struct raft *)&seam->raft);
        ballot.last_term = seam_term_of(seam, ballot.last_index);
    } else {
        return true;
    }
    return seam->options.allows_ballot == NULL ||
           seam->options.allows_ballot(seam->options.data, &ballot);
}

/* Shorten the election timeout to FIRST_ELECTION_MS while a starting node knows no leader.
 * Pre-vote keeps the early election from disturbing a live leader. This ends one election timeout
 * after startup, because a slow network needs the full timeout for an election. */
void seam_hasten_first_election(struct seam *seam)
{
    struct raft *raft = &seam->raft;
    uint64_t now_ms = seam->io->time(seam->io);
    unsigned timeout_ms = seam->options.election_timeout_ms;
    uint64_t drawn_ms;

    if (raft->state == RAFT_CANDIDATE) {
        drawn_ms = raft->candidate_state.randomized_election_timeout;
    } else if (raft->state == RAFT_FOLLOWER && raft->follower_state.current_leader.id == 0) {
        drawn_ms = raft->follower_state.randomized_election_timeout;
    } else {
        seam->hasten_until_ms = 0;
        return;
    }
    if (now_ms < seam->hasten_until_ms && timeout_ms > FIRST_ELECTION_MS &&
        now_ms - raft->election_timer_start >= drawn_ms * FIRST_ELECTION_MS / timeout_ms) {
        /* Make the timer expire now. The subtraction may wrap, but libraft uses only
         * differences. */
        raft->election_timer_start = now_ms - drawn_ms;
    }
}

/* Force a pre-vote before each new election attempt. libraft itself runs one only before the
 * first attempt, and none after a leadership transfer. Without a reachable majority, it would start
 * and persist a new term several times a second. */
void seam_ask_before_standing(struct seam *seam)
{
    struct raft *raft = &seam->raft;

    if (raft->state == RAFT_CANDIDATE && raft->pre_vote &&
        seam->io->time(seam->io) >=
            raft->election_timer_start + raft->candidate_state.randomized_election_timeout) {
        raft->candidate_state.disrupt_leader = false;
        raft->candidate_state.in_pre_vote = true;
    }
}

/* --- Membership --- */

bool seam_may_change(const struct seam *seam)
{
    const struct raft *raft = &seam->raft;

    return !seam->failed && seam->started && raft->state == RAFT_LEADER &&
           seam_term_of(seam, raft->commit_index) == raft->current_term &&
           raft->configuration_uncommitted_index == 0 && raft->leader_state.promotee_id == 0 &&
           raft->leader_state.transferee == 0 && raft->transfer == NULL &&
           raft->legacy.change == NULL && seam->successor == 0;
}

static void on_changed(struct raft_change *request, int status)
{
    (void)status; /* Callers read the outcome from the configuration itself. */
    raft_free(request);
}

/* Check that the configuration may be changed now, and allocate the request for libraft. */
static enum status begin_change(struct seam *seam, struct raft_change **request)
{
    if (seam->failed || seam->raft.state != RAFT_LEADER) {
        return STATUS_NO_LEADER;
    }
    if (!seam_may_change(seam)) {
        return STATUS_BUSY;
    }
    seam_observe(seam); /* Record barrier_index before the new entry is appended. */
    *request = seam_new(sizeof **request);
    return STATUS_OK;
}

static enum status end_change(struct seam *seam, struct raft_change *request, int rv)
{
    if (rv == 0 || seam->failed) {
        return rv == 0 ? STATUS_OK : STATUS_IO;
    }
    if (seam->raft.legacy.change == request) {
        /* Clear the failed change. libraft leaves it pending, which would block all later ones. */
        seam->raft.legacy.change = NULL;
    }
    raft_free(request);
    return rv == RAFT_BADROLE || rv == RAFT_DUPLICATEID ? STATUS_EXISTS
           : rv == RAFT_CANTCHANGE                      ? STATUS_BUSY
                                                        : seam_status(rv);
}

enum status seam_add(struct seam *seam, uint64_t id)
{
    struct raft_change *request;
    char address[HEX_NUMBER_BYTES];
    enum status status = begin_change(seam, &request);

    if (status != STATUS_OK) {
        return status;
    }
    CHECK(seam->raft.configuration.n < LIMIT_MEMBERS);
    hex_number(id, address);
    return end_change(seam, request, raft_add(&seam->raft, request, id, address, on_changed));
}

enum status seam_assign(struct seam *seam, uint64_t id, int role)
{
    struct raft_change *request;
    enum status status;

    if (role == NODE_ROLE_VOTER && seam_match_index(seam, id) != raft_last_index(&seam->raft)) {
        return seam->raft.state == RAFT_LEADER ? STATUS_BUSY : STATUS_NO_LEADER;
    }
    status = begin_change(seam, &request);
    if (status != STATUS_OK) {
        return status;
    }
    return end_change(seam, request,
                      raft_assign(&seam->raft, request, id, seam_role_to_raft(role), on_changed));
}

enum status seam_remove(struct seam *seam, uint64_t id)
{
    struct raft_change *request;
    enum status status = begin_change(seam, &request);

    if (status != STATUS_OK) {
        return status;
    }
    CHECK(id != seam->raft.id); /* A leader hands over before it is removed. */
    return end_change(seam, request, raft_remove(&seam->raft, request, id, on_changed));
}
