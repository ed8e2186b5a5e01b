/* Encodes and decodes libraft's messages for encrypted connections (FRAME_MESSAGE). On plain
 * connections, libraft encodes them itself.
 *
 *   message    u8 type, u8 version, fields (little-endian, length-prefixed)
 *
 * No I/O. Use from one thread only. */
#ifndef HOLDFAST_RAFT_MESSAGES_H
#define HOLDFAST_RAFT_MESSAGES_H

#include <raft.h>

#include "base/core/buffer.h"
#include "base/core/error.h"

/* Append the encoded @message to @bytes. Its log entries may not fit in one frame, so encoding
 * starts at entry *@entry (initially 0) and advances it. Returns false if entries remain for
 * another frame. */
bool message_encode(const struct raft_message *message, unsigned *entry, struct buffer *bytes);

/* Decode all fields except the sender. Allocates with raft_malloc(), as libraft requires.
 * Returns STATUS_CORRUPT if @bytes is malformed. */
MUST_USE enum status message_decode(struct slice bytes, struct raft_message *message);
/* Free a message that is not passed to libraft. */
void message_close(struct raft_message *message);

#endif
