/* An archiver's view of its backup chain: whether it has this cluster's history, and whether new
 * writes need a full backup before they can be restored. Only these functions change it. No I/O. */
#ifndef HOLDFAST_STORAGE_ARCHIVE_CHAIN_STATE_H
#define HOLDFAST_STORAGE_ARCHIVE_CHAIN_STATE_H

#include <stdbool.h>
#include <stdint.h>

enum chain_history {
    CHAIN_UNKNOWN,   /* The catalog has to be loaded. */
    CHAIN_UNCHECKED, /* The chain's end has to be compared with the journal. */
    CHAIN_OWN,       /* The chain has this cluster's history, and may be continued. */
};

enum chain_event {
    /* An archiver iteration failed, another node may have written, or the archiver has switched
     * to another chain. */
    CHAIN_FORGOTTEN,
    CHAIN_LOADED,
    /* The chain's end may have moved, is ahead of the journal, or could not be matched with it. */
    CHAIN_DOUBTED,
    CHAIN_MATCHED,
};

enum chain_fault {
    CHAIN_SOUND,
    CHAIN_GAP, /* The journal lacks the log entries after the chain's end. */
    /* A backup that is needed to restore the latest state is unusable, or may hold a wrong
     * state. */
    CHAIN_DAMAGE,
};

struct chain_state {
    enum chain_history history;
    /* Since when the chain has been ahead of this node; 0 if it is not. */
    uint64_t ahead_since_ms;
    /* Since when the chain has had another history, or 0. Guarded by the archiver's mutex. */
    uint64_t foreign_since_ms;
    bool has_gap;
    /* The highest index at which the backups are known to be unusable, or 0. The chain counts as
     * damaged until a full backup has at least this index. */
    uint64_t hole_index;
    bool distrusts_full; /* The newest full backup is unusable; cleared by the next one. */
};

void chain_state_note(struct chain_state *state, enum chain_event event);
/* Update ahead_since_ms or foreign_since_ms: set it to @now_ms when @is_so becomes true, and to 0
 * when @is_so is false. */
void chain_state_note_ahead(struct chain_state *state, bool is_so, uint64_t now_ms);
void chain_state_note_foreign(struct chain_state *state, bool is_so, uint64_t now_ms);
void chain_state_note_gap(struct chain_state *state, bool has_gap);
void chain_state_note_hole(struct chain_state *state, uint64_t index);
void chain_state_forget_hole(struct chain_state *state);
void chain_state_trust_full(struct chain_state *state, bool is_trusted);

/* @full_index is the index of the newest complete full backup. */
enum chain_fault chain_state_fault(const struct chain_state *state, uint64_t full_index);

#endif
