/* The leader's flow control for one member: which of the entries that libraft offers are sent.
 *
 * libraft limits entries by number, and repeats all unacknowledged ones after a tick without a
 * response. A window sends each entry once, and limits the unacknowledged ones by size. Empty
 * messages name the last entry that was sent, so the member rejects them if it lacks any.
 *
 *     OPEN --a rejection--> PROBING --an empty message is accepted--> TESTING
 *       ^                                                                |
 *       +-------------------- an entry is acknowledged ------------------+
 *
 * After one lost message, the member rejects every later one. PROBING and TESTING keep each of
 * those rejections from resending a whole window. For the consensus thread only. */
#ifndef HOLDFAST_RAFT_WINDOW_H
#define HOLDFAST_RAFT_WINDOW_H

#include <stdbool.h>
#include <stdint.h>

#include <raft.h>

#define WINDOW_MIN_ENTRIES  2u /* This many entries may be in flight, whatever their size. */
#define WINDOW_TEST_ENTRIES 8u
#define WINDOW_MAX_ENTRIES  1024u
#define WINDOW_SILENT_MS    1000u /* A member silent for longer gets only empty messages. */

enum window_state {
    WINDOW_OPEN,
    WINDOW_PROBING, /* Only empty messages are sent. */
    WINDOW_TESTING, /* At most WINDOW_TEST_ENTRIES are sent. */
};

/* Zero-initialize at the start of each term. */
struct window {
    uint64_t match_index; /* The last entry that the member acknowledged. */
    uint64_t sent_index;  /* The last entry that the member has or was sent; 0 if unknown. */
    uint64_t last_bytes;  /* The size of the entry that was sent last. */
    /* Set if libraft may count unsent entries as sent. seam_replication.c then makes libraft
     * offer them again, and clears this flag. */
    bool has_withheld;
    bool has_responded;
    uint64_t responded_ms;
    /* Private. */
    enum window_state state;
};

/* Record a response of the current term. Its indexes must be within the leader's log. */
void window_respond(struct window *window, const struct raft_append_entries_result *result,
                    uint64_t now_ms);

bool window_is_silent(const struct window *window, uint64_t now_ms);

/* True if a message sent now would reach the member after the entry at @index, barring losses. */
bool window_has_sent(const struct window *window, uint64_t index);

/* Reduce @append to what may be sent now. @sent_term is the term of the entry at sent_index, or 0
 * if the log does not have it. @free_bytes is the part of the window that is not in use. */
void window_trim(struct window *window, struct raft_append_entries *append, uint64_t sent_term,
                 uint64_t free_bytes, uint64_t now_ms);

/* Report that the trimmed @append was handed to a connection, or could not be sent. */
void window_sent(struct window *window, const struct raft_append_entries *append);
void window_unsent(struct window *window, const struct raft_append_entries *append);

#endif
