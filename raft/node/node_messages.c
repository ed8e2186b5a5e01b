/* Carries libraft's messages as frames on encrypted peer connections. On plain connections, libraft
 * writes its messages itself (transport.h). */
#include "raft/node/node_private.h"

#include "base/os/log.h"
#include "base/text/hex.h"
#include "raft/model/member_name.h"
#include "raft/seam/messages.h"

/* Drop messages with log entries while more than this is queued for a peer, so that they do not
 * delay all other frames to that peer. */
#define MOST_QUEUED_BYTES (8u << 20)

static bool brings_entries(const struct raft_message *message)
{
    return message->type == RAFT_APPEND_ENTRIES && message->append_entries.n_entries > 0;
}

enum seam_route node_send_message(void *data, const struct raft_message *message)
{
    struct node *node = data;
    struct frame frame = {.type = FRAME_MESSAGE};
    struct buffer *bytes = &node->message;
    unsigned entry = 0;
    bool is_done = false;

    if (!peer_keys_exist(&node->keys)) {
        return SEAM_ROUTE_IO;
    }
    if (peers_link(node->peers, message->server_id) != NODE_LINK_ENCRYPTED) {
        return peers_link(node->peers, message->server_id) == NODE_LINK_PLAIN ? SEAM_ROUTE_IO
                                                                              : SEAM_ROUTE_LOST;
    }
    while (!is_done) {
        if (brings_entries(message) &&
            peers_queued_bytes(node->peers, message->server_id) > MOST_QUEUED_BYTES) {
            return SEAM_ROUTE_LOST;
        }
        buffer_clear(bytes);
        is_done = message_encode(message, &entry, bytes);
        frame.message = buffer_slice(bytes);
        if (!peers_send(node->peers, message->server_id, &frame)) {
            return SEAM_ROUTE_LOST;
        }
    }
    if (brings_entries(message)) {
        /* Send now, so that the entries leave before the local disk write starts (seam_io.c). */
        peers_flush(node->peers);
    }
    return SEAM_ROUTE_TAKEN;
}

void node_take_message(struct node *node, uint64_t peer, struct slice bytes)
{
    struct raft_message message;
    char address[HEX_NUMBER_BYTES];

    if (node->agreement == NULL) {
        return; /* Dropping is safe: Raft retries. */
    }
    if (message_decode(bytes, &message) != STATUS_OK) {
        log_warn("peer", "a member sent a message that this node cannot read peer=%s",
                 MEMBER_NAME(peer));
        return;
    }
    hex_number(peer, address);
    message.server_id = peer;
    message.server_address = address;
    seam_receive(node->seam, &message);
}
