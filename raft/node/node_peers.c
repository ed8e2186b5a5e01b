/* Connects the peer layer to the rest of the node: selects the members to dial, and routes incoming
 * frames and connections. */
#include "raft/node/node_private.h"

#include <stdlib.h>
#include <unistd.h>

#include "base/core/memory.h"
#include "base/os/log.h"
#include "raft/model/member_name.h"

void node_describe(const struct node *node, struct frame_hello *hello)
{
    const struct identity *identity = node_current_identity(node);

    hello->identity = identity->stage;
    hello->cluster_id = slice_of_string(identity->cluster_id);
    hello->id = identity->id;
    hello->name = slice_of_string(node->name);
    hello->peer_address = slice_of_string(node->peer_address);
    hello->api_address = slice_of_string(node->api_address);
    hello->version = slice_of_string(node->version);
    hello->feature_level = (uint8_t)node->options.shown_level;
}

static void on_describe(void *data, struct frame_hello *hello)
{
    node_describe(data, hello);
}

bool node_look_up(void *data, uint64_t id, char address[LIMIT_ADDRESS_BYTES + 1])
{
    const struct node *node = data;

    return members_address(node->members, id, address);
}

/* Offer an alternative address for member @id, but only while there is no leader. With a leader,
 * the member table is current, whereas addresses from the settings may be years old. */
static bool on_suggest(void *data, uint64_t id, char address[LIMIT_ADDRESS_BYTES + 1])
{
    const struct node *node = data;

    return (node->next.causes & NODE_CAUSE_NO_LEADER) != 0 &&
           members_suggestion(node->members, id, address);
}

void node_suggest_addresses(struct node *node, const char *list)
{
    struct initial_cluster cluster;
    struct error error;

    if (initial_cluster_parse(list, &cluster, &error) != STATUS_OK) {
        log_debug("peer", "ignoring suggested addresses: %s", error.text);
        return;
    }
    for (unsigned i = 0; i < cluster.n; i++) {
        members_suggest(node->members, &cluster.nodes[i]);
    }
}

static void on_peer_frame(void *data, uint64_t peer, const struct frame *frame)
{
    struct node *node = data;

    if (frame->type == FRAME_MESSAGE) {
        node_take_message(node, peer, frame->message);
    } else if (frame->type == FRAME_SURVEY_ASK || frame->type == FRAME_SURVEY_ANSWER) {
        surveys_frame(&node->surveys, peer, frame);
    } else if (node->agreement != NULL) {
        agreement_frame(node->agreement, peer, frame, node_now_ms(node));
    }
}

static void on_peer_up(void *data, uint64_t peer)
{
    struct node *node = data;

    if (node->transport != NULL && peers_link(node->peers, peer) == NODE_LINK_ENCRYPTED) {
        transport_end(node->transport, peer);
    }
    if (node->agreement != NULL) {
        agreement_peer_up(node->agreement, peer, node_now_ms(node));
    }
}

static void on_peer_down(void *data, uint64_t peer)
{
    struct node *node = data;

    if (node->agreement != NULL) {
        agreement_peer_down(node->agreement, peer, node_now_ms(node));
    }
}

static void on_peer_absent(void *data, uint64_t peer)
{
    struct node *node = data;

    if (node->agreement != NULL) {
        agreement_peer_absent(node->agreement, peer, node_now_ms(node));
    }
}

static void on_peer_sending(void *data, uint64_t peer, bool carries_raft)
{
    struct node *node = data;

    agreement_peer_sending(node->agreement, peer,
                           carries_raft ? AGREEMENT_RAFT_CONNECTION : AGREEMENT_FRAME_CONNECTION,
                           node_now_ms(node));
}

void node_poll_sending(struct node *node)
{
    peers_poll_sending(node->peers, node->next.leader_id, on_peer_sending);
}

static void on_raft_connection(void *data, uint64_t peer, int fd)
{
    struct node *node = data;

    if (node->transport == NULL) {
        (void)close(fd); /* The peer retries. */
        return;
    }
    transport_accept(node->transport, peer, fd);
}

static void on_bulk_connection(void *data, uint64_t peer, struct tls_socket *socket)
{
    struct node *node = data;

    if (node->transfer == NULL || !agreement_allows_peer(node->agreement, peer, false)) {
        tls_socket_close(socket); /* The peer retries. */
        return;
    }
    state_transfer_accept(node->transfer, peer, socket);
}

void node_update_peers(struct node *node)
{
    uint64_t ids[LIMIT_KNOWN_MEMBERS];
    unsigned n_ids = members_others(node->members, node->identity.id, ids);

    peers_set(node->peers, ids, n_ids);
}

/* Accept a node that is not in the member table yet. It may be the leader, whose log has the
 * entries that add it to the table. */
static bool on_stranger(void *data, const struct frame_hello *hello)
{
    struct node *node = data;

    if (node->agreement == NULL || !members_meet(node->members, hello)) {
        return false;
    }
    log_info(
        "peer",
        "accepted a connection from a member that is not yet in this node's member table peer=%s",
        MEMBER_NAME(hello->id));
    node_update_peers(node);
    return true;
}

bool node_has_removed(struct node *node, uint64_t id)
{
    return members_was_removed(node->members, id);
}

static bool on_was_removed(void *data, uint64_t id)
{
    return node_has_removed(data, id);
}

static void on_removed(void *data, const struct error *why)
{
    struct node *node = data;
    struct error error;

    (void)error_set(&error, STATUS_CLOSED,
                    "this node was removed from the cluster (%s); to use this machine again, "
                    "run \"holdfast member rejoin\" with the data directory \"%s\"",
                    error_quote(why), node->data_directory); /* Reported below. */
    node_exit_with(node, NODE_EXIT_REMOVED, &error);
}

static void on_copy(void *data, const struct error *why)
{
    struct node *node = data;
    struct error error;

    (void)error_set(&error, STATUS_EXISTS,
                    "another process is running with a copy of this data directory (%s); to add a "
                    "node, start it with another --name, a new directory and --join",
                    error_quote(why)); /* Reported below. */
    node_exit_with(node, NODE_EXIT_SETTINGS, &error);
}

enum status node_open_peers(struct node *node, struct error *error)
{
    const struct peers_options options = {
        .listen_address = node->options.peer_address,
        .keys = &node->keys,
        .data = node,
        .describe = on_describe,
        .lookup = node_look_up,
        .suggest = on_suggest,
        .on_frame = on_peer_frame,
        .on_up = on_peer_up,
        .on_down = on_peer_down,
        .on_absent = on_peer_absent,
        .on_raft = on_raft_connection,
        .on_bulk = on_bulk_connection,
        .on_stranger = on_stranger,
        .was_removed = on_was_removed,
        .on_removed = on_removed,
        .on_copy = on_copy,
        .on_bootstrap_hello = node_on_bootstrap_hello,
        .on_bootstrap_request = node_on_bootstrap_request,
        .places = node->places,
    };

    if (node->options.initial_cluster != NULL) {
        node_suggest_addresses(node, node->options.initial_cluster);
    }
    return peers_open(&node->loop, &options, &node->peers, error);
}

/* Pass the Raft configuration to the member list only once it is committed. A member must not learn
 * of its removal earlier, because the cluster may still need it until then. */
static void update_configuration(struct node *node)
{
    struct seam_configuration *configuration;
    struct seam_view view;
    uint64_t ids[LIMIT_MEMBERS];

    seam_view(node->seam, &view);
    if (view.configuration_index > view.commit_index) {
        return;
    }
    configuration = memory_new(sizeof *configuration);
    seam_configuration(node->seam, configuration);
    for (unsigned i = 0; i < configuration->n_members; i++) {
        ids[i] = configuration->members[i].id;
    }
    members_set_configuration(node->members, ids, configuration->n_members, view.commit_index);
    free(configuration);
}

void node_update_members(struct node *node)
{
    if (!members_table(node->members, &node->table_version, &node->table)) {
        return;
    }
    update_configuration(node);
    agreement_set_table(node->agreement, &node->table, node_now_ms(node));
    node_update_peers(node);
}
