/* What waits on a node stays bounded: looked at after each of its turns.
 *
 * The nodes get small maxima, so that a burst of commands, a follower that cannot be reached and an
 * apply thread that stands still reach them. */
#include <inttypes.h>

#include "base/core/check.h"
#include "raft/agreement/agreement_private.h"
#include "raft/seam/seam_private.h"
#include "storage/kv/store.h"
#include "storage/schema/feature.h"
#include "tests/sim/cluster_private.h"

/* Messages of one turn that are not sent. */
#define MAX_UNSENT 256u
/* What the seam counts for a message without entries. */
#define MESSAGE_HEADER_BYTES 128u

static uint64_t length_of(const struct queue *queue)
{
    uint64_t n = 0;

    for (struct link *link = queue_first(queue); link != NULL; link = queue_next(queue, link)) {
        n++;
    }
    return n;
}

/* Commands of this node, and as the leader those of others. */
static void check_commands(const struct node *node)
{
    const struct node_limits *limits = &node->cluster->limits;
    const struct agreement *agreement = node->agreement;
    const struct batch *batch = &agreement->batch;
    const struct proposer *proposer = &agreement->proposer;
    struct sim *sim = node->cluster->sim;

    SIM_EXPECT(sim, batch->n_waiting + batch->n_sent <= limits->pending_commands,
               "%" PRIu64 " commands wait on node %u", batch->n_waiting + batch->n_sent,
               node->number);
    SIM_EXPECT(sim, batch->bytes <= limits->pending_bytes,
               "commands of %" PRIu64 " bytes wait on node %u", batch->bytes, node->number);
    /* What one node has at the leader, or wants itself as one. */
    SIM_EXPECT(sim, batch->n_bundles <= limits->pending_commands + 2,
               "%u bundles of node %u are open", batch->n_bundles, node->number);
    SIM_EXPECT(sim, proposer->bytes <= limits->pending_bytes,
               "bundles of %zu bytes wait to be proposed by node %u", proposer->bytes,
               node->number);
    SIM_EXPECT(sim, proposer->n_in_flight <= LIMIT_FAR_ENTRIES_IN_FLIGHT,
               "%u entries are in flight", proposer->n_in_flight);
    SIM_EXPECT(sim, agreement->reads.n_waiting <= LIMIT_PENDING_READS, "%u reads wait on node %u",
               (unsigned)agreement->reads.n_waiting, node->number);
}

/* Beyond the usual number of entries in flight, their size is limited. */
static void check_uncommitted(const struct node *node)
{
    const struct proposer *proposer = &node->agreement->proposer;
    struct sim *sim = node->cluster->sim;
    uint64_t bytes = 0;

    if (proposer->n_in_flight <= LIMIT_ENTRIES_IN_FLIGHT) {
        return;
    }
    for (unsigned i = 0; i < proposer->n_in_flight; i++) {
        bytes += proposer->in_flight[i].bytes;
    }
    /* The proposer does not count the header of the last entry. */
    SIM_EXPECT(sim, bytes <= node->cluster->limits.apply_bytes / 4 + SEAM_ENTRY_BYTES,
               "%" PRIu64 " bytes of node %u are not committed", bytes, node->number);
}

static void check_messages(const struct node *node)
{
    const struct node_limits *limits = &node->cluster->limits;
    const struct seam *seam = node->seam;
    struct sim *sim = node->cluster->sim;
    uint64_t n_unsent = length_of(&seam->unsent);

    SIM_EXPECT(sim, n_unsent <= MAX_UNSENT, "node %u keeps %" PRIu64 " messages that are not sent",
               node->number, n_unsent);
    for (unsigned i = 0; i < LIMIT_MEMBERS; i++) {
        SIM_EXPECT(sim,
                   seam->peers[i].queued_bytes <= limits->peer_queue_bytes + limits->message_bytes,
                   "%zu bytes are queued from node %u to %016" PRIx64, seam->peers[i].queued_bytes,
                   node->number, seam->peers[i].id);
    }
}

/* Only the last message may exceed the limit of a queue. */
void bounds_check_message(const struct node *node, const struct raft_message *message)
{
    uint64_t limit = node->cluster->limits.peer_queue_bytes + MESSAGE_HEADER_BYTES;
    const struct seam_peer *peer = seam_peer(node->seam, message->server_id);

    if (message->type != RAFT_APPEND_ENTRIES || peer == NULL) {
        return;
    }
    for (unsigned i = 0; i < message->append_entries.n_entries; i++) {
        limit += message->append_entries.entries[i].buf.len + SEAM_ENTRY_BYTES;
    }
    SIM_EXPECT(node->cluster->sim, peer->queued_bytes <= limit,
               "node %u adds to a full queue, of %zu bytes", node->number, peer->queued_bytes);
}

/* Those are few and small, and wait for nothing. */
static bool is_configuration(const struct seam *seam, uint64_t index)
{
    return index == seam->raft.configuration_uncommitted_index ||
           index == seam->raft.configuration_committed_index;
}

/* The leader's pointer to a state that the node has received and starts with: what waits is from
 * before it. */
static bool is_pointer(const struct seam *seam, uint64_t index)
{
    return seam->put != NULL && seam->put->trailing == 0 && seam->put->snapshot->index == index;
}

/* A node that is behind with executing takes no more entries, be it as the leader. What a start
 * finds in the log, and what came since, waits all at once when it is known to be committed. */
static void check_executor(struct node *node)
{
    const struct node_limits *limits = &node->cluster->limits;
    const struct executor *executor = &node->executor;
    uint64_t limit = node->start_bytes + 4 * node->cluster->options.snapshot_threshold_bytes +
                     limits->apply_bytes + limits->message_bytes;
    struct seam_view view;

    SIM_EXPECT(node->cluster->sim, executor->queued_bytes <= limit,
               "%zu bytes wait for the executor of node %u", executor->queued_bytes, node->number);
    seam_view(node->seam, &view);
    if (executor->queued_bytes <= limits->apply_bytes || view.needs_state) {
        node->full_term = 0;
        return;
    }
    SIM_EXPECT(node->cluster->sim,
               view.last_index <= node->full_index || view.term != node->full_term ||
                   view.last_index == view.barrier_index || /* A new leader's own. */
                   is_configuration(node->seam, view.last_index) ||
                   is_pointer(node->seam, view.last_index),
               "node %u takes more, though %zu bytes wait for its executor", node->number,
               executor->queued_bytes);
    node->full_term = view.term;
    node->full_index = view.last_index;
}

static void check_memory(const struct node *node)
{
    const struct node_limits *limits = &node->cluster->limits;
    struct store_unflushed unflushed;

    if (node->executor.store == NULL) {
        return;
    }
    store_unflushed(node->executor.store, &unflushed);
    SIM_EXPECT(node->cluster->sim, !unflushed.is_flushing,
               "node %u keeps in memory what it has flushed", node->number);
    SIM_EXPECT(node->cluster->sim, unflushed.bytes <= EXECUTOR_FLUSH_BYTES + limits->message_bytes,
               "%zu bytes of node %u are not flushed", unflushed.bytes, node->number);
}

void bounds_check(struct node *node)
{
    batch_check_invariants(&node->agreement->batch);
    proposer_check_invariants(&node->agreement->proposer);
    read_index_check_invariants(&node->agreement->reads);
    check_commands(node);
    check_uncommitted(node);
    check_messages(node);
    check_executor(node);
    check_memory(node);
}
