/* How a node becomes a member: it forms a new cluster with others, or accepts a leader's offer. */
#include "raft/node/node_private.h"

#include <inttypes.h>

#include "base/os/log.h"
#include "raft/model/initial_cluster.h"

const struct identity *node_current_identity(const struct node *node)
{
    return node->forming != NULL ? forming_identity(node->forming) : &node->identity;
}

/* --- Joining --- */

/* Store the cluster's keys if the offer carries them. They must be persisted before the new
 * identity, because after a restart the node continues with the keys instead of its invitation. */
static enum status take_authority(struct node *node, const struct frame *request,
                                  const struct channel *channel, struct error *error)
{
    struct authority *authority;
    enum status status;

    if (request->type != FRAME_JOIN_OFFER_KEYS || !invitation_is_identity(channel_key(channel))) {
        return STATUS_OK;
    }
    status = authority_parse(request->join_offer.authority, &authority, error);
    if (status != STATUS_OK) {
        return status;
    }
    status = authority_file_store(node->authority_path, authority, error);
    authority_release(authority);
    authority_file_look(node->authority); /* Load the keys now: the watcher is not running yet. */
    return status;
}

/* Handle a leader's offer to join its cluster. Returns false to close the connection. */
static bool on_offer(struct node *node, const struct frame *request, struct channel *channel)
{
    const struct frame_join_offer *offer = &request->join_offer;
    const struct identity *own = node_current_identity(node);
    struct frame answer = {.type = FRAME_JOIN_ANSWER};
    struct identity next;
    struct error error = {.text = ""};

    if (node->is_leaving) {
        return false; /* Refuse while shutting down: the new member would never run. */
    }
    answer.join_answer.reason = joining_judge(own, node->options.joins && node->forming == NULL,
                                              offer, node_wall_ms(), &next, &error);
    if (answer.join_answer.reason == MEMBER_REASON_NONE && own->stage == IDENTITY_EMPTY) {
        if (take_authority(node, request, channel, &error) != STATUS_OK ||
            identity_store(node->directory, &next, &error) != STATUS_OK) {
            node_exit_with(node, NODE_EXIT_RESTART, &error);
            return false;
        }
        log_info("cluster", "this node is joining cluster=%s id={member_id}%016" PRIx64,
                 next.cluster_id, next.id);
        node->identity = next;
        node->has_accepted = true;
    }
    if (answer.join_answer.reason == MEMBER_REASON_NONE && node->options.is_temporary) {
        answer.join_answer.reason = MEMBER_REASON_TEMPORARY;
    }
    answer.join_answer.text = slice_of_string(error.text);
    return channel_send(channel, &answer) == STATUS_OK;
}

/* Finish the join once the first entries are persisted. From now on, a missing log is data loss. */
static enum status become_member(struct node *node, struct error *error)
{
    struct identity next = node->identity;
    enum status status;

    next.stage = IDENTITY_MEMBER;
    next.is_joining = false;
    next.has_log = true;
    status = identity_store(node->directory, &next, error);
    if (status == STATUS_OK) {
        node->identity = next;
        log_info("cluster", "this node has joined cluster=%s id={member_id}%016" PRIx64,
                 next.cluster_id, next.id);
    }
    return status;
}

void node_watch_joining(struct node *node)
{
    enum status status = STATUS_OK;
    struct seam_view view;
    struct error error;

    if (node->has_accepted) {
        node->has_accepted = false;
        status = node_take_part(node, &error);
    } else if (node->identity.is_joining && node->watcher != NULL) {
        seam_view(node->seam, &view);
        status = view.stored_index > 0 ? become_member(node, &error) : STATUS_OK;
    }
    if (status != STATUS_OK) {
        node_exit_with(node, node_exit_of(status), &error);
    }
}

/* --- Forming --- */

static void on_formed(void *data)
{
    struct node *node = data;
    struct error error;

    node->identity = *forming_identity(node->forming);
    forming_close(node->forming);
    node->forming = NULL;
    node->has_formed = true;
    /* The cluster is new, so no earlier process can have left a drain that must be ended. */
    atomic_store(&node->owns_drain, true);
    if (node_take_part(node, &error) != STATUS_OK) {
        node_exit_with(node, node_exit_of(error.status), &error);
    }
}

static void on_forming_failed(void *data, const struct error *error)
{
    struct node *node = data;
    bool is_lost = error->status == STATUS_EXISTS || error->status == STATUS_MISMATCH;
    struct error copy = *error;

    node->identity = *forming_identity(node->forming);
    forming_close(node->forming);
    node->forming = NULL;
    if (copy.status == STATUS_EXISTS && node->options.joins &&
        node->identity.stage == IDENTITY_EMPTY) {
        log_info("cluster",
                 "the other nodes have already formed the cluster; waiting to be added to it");
        return;
    }
    node_exit_with(node, is_lost ? NODE_EXIT_REMOVED : NODE_EXIT_RESTART, &copy);
}

/* --- Incoming connections for forming or joining --- */

bool node_on_bootstrap_hello(void *data, const struct frame_hello *hello)
{
    struct node *node = data;

    if (hello->purpose == PURPOSE_JOIN) {
        return true; /* Any peer may learn this node's identity; on_offer() validates offers. */
    }

    /* If this node is not forming a cluster, accept: the peer only needs this node's identity. */
    return node->forming == NULL || forming_heard(node->forming, hello);
}

bool node_on_bootstrap_request(void *data, const struct frame_hello *hello,
                               const struct frame *request, struct channel *channel)
{
    struct node *node = data;

    if (hello->purpose == PURPOSE_JOIN) {
        return (request->type == FRAME_JOIN_OFFER || request->type == FRAME_JOIN_OFFER_KEYS) &&
               on_offer(node, request, channel);
    }
    return node->forming != NULL && forming_asked(node->forming, hello, request, channel);
}

/* --- Startup --- */

/* True if --initial-cluster lists this node, or is malformed. */
static bool is_listed(const struct node *node)
{
    char ignored[LIMIT_ADDRESS_BYTES + 1];

    /* A malformed list counts as listing this node, so that forming_open() reports the error. */
    return node->options.initial_cluster != NULL &&
           initial_cluster_find_address(node->options.initial_cluster, node->name, ignored, NULL) !=
               STATUS_NOT_FOUND;
}

/* Start with an existing identity. The directory is known to belong to this node, so
 * STATUS_MISMATCH from the log means damage, and becomes STATUS_CORRUPT. */
static enum status take_part_again(struct node *node, struct error *error)
{
    enum status status = node_take_part(node, error);

    if (status == STATUS_MISMATCH) {
        status = error->status = STATUS_CORRUPT;
    }
    if (status != STATUS_CORRUPT) {
        return status;
    }
    return error_prefix(
        error, "the %s is unusable",
        node->seam != NULL && seam_damaged_part(node->seam) == DATA_PART_STATE ? "state" : "log");
}

enum status node_begin(struct node *node, struct error *error)
{
    const struct forming_options options = {
        .loop = &node->loop,
        .peers = node->peers,
        .directory = node->directory,
        .name = node->name,
        .peer_address = node->peer_address,
        .api_address = node->api_address,
        .initial_cluster = node->options.initial_cluster,
        .allow_insecure = node->options.allow_insecure_peers || peer_keys_exist(&node->keys),
        .data = node,
        .on_formed = on_formed,
        .on_failed = on_forming_failed,
    };

    if (node->identity.stage == IDENTITY_MEMBER) {
        log_info("cluster", "this node is a member cluster=%s id={member_id}%016" PRIx64,
                 node->identity.cluster_id, node->identity.id);
        return take_part_again(node, error);
    }
    if (node->identity.stage == IDENTITY_PENDING && node->identity.is_joining) {
        log_info("cluster", "this node resumes joining cluster=%s id={member_id}%016" PRIx64,
                 node->identity.cluster_id, node->identity.id);
        return take_part_again(node, error);
    }
    if (node->options.joins && !is_listed(node)) {
        log_info("cluster", "waiting to be added to a cluster");
        return STATUS_OK;
    }
    return forming_open(&options, &node->identity, &node->forming, error);
}
