/* libraft's messages, as they travel on encrypted connections between nodes (FRAME_MESSAGE); on
 * plain ones libraft writes them itself.
 *
 *   message    u8 type, u8 version, fields (little-endian, lengths in front)
 *
 * Pure functions of one thread. */
#ifndef HOLDFAST_RAFT_MESSAGES_H
#define HOLDFAST_RAFT_MESSAGES_H

#include <raft.h>

#include "base/core/buffer.h"
#include "base/core/error.h"

/* Append @message. Log entries may be too many for one frame: these begin with the one at *@entry,
 * 0 at first, which is moved on. False: there are more, for another frame. */
bool message_encode(const struct raft_message *message, unsigned *entry, struct buffer *bytes);

/* All but who sent it. Memory is raft_malloc()'s, as libraft wants it. STATUS_CORRUPT. */
MUST_USE enum status message_decode(struct slice bytes, struct raft_message *message);
/* If libraft does not get it. */
void message_close(struct raft_message *message);

#endif
