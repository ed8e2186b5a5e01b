/* What an archiver knows about its chain: whose history it has, and whether it needs a full backup
 * before new writes can be restored. Only these functions change it. Pure. */
#ifndef HOLDFAST_STORAGE_ARCHIVE_CHAIN_STATE_H
#define HOLDFAST_STORAGE_ARCHIVE_CHAIN_STATE_H

#include <stdbool.h>
#include <stdint.h>

enum chain_history {
    CHAIN_UNKNOWN,   /* The catalog has to be loaded. */
    CHAIN_UNCHECKED, /* Its end has to be compared with the journal. */
    CHAIN_OWN,       /* It has this cluster's history, so it may be continued. */
};

enum chain_event {
    CHAIN_FORGOTTEN, /* A turn failed, or another node may have written. */
    CHAIN_LOADED,
    CHAIN_DOUBTED, /* Its end has moved, or is ahead of the journal. */
    CHAIN_MATCHED,
};

enum chain_fault {
    CHAIN_SOUND,
    CHAIN_GAP,    /* The journal lacks the steps after the chain's end. */
    CHAIN_DAMAGE, /* A backup that the newest point needs is unusable. */
};

struct chain_state {
    enum chain_history history;
    uint64_t ahead_since_ms;   /* The chain is ahead of this node; 0: it is not. */
    uint64_t foreign_since_ms; /* It has another history; likewise. Guarded by the mutex. */
    bool has_gap;
    uint64_t hole_index; /* Steps up to here are unusable: a full backup must reach it. */
    bool distrusts_full; /* Until the next one is made. */
};

void chain_state_note(struct chain_state *state, enum chain_event event);
/* Both keep the first time, until @is_so is false. */
void chain_state_note_ahead(struct chain_state *state, bool is_so, uint64_t now_ms);
void chain_state_note_foreign(struct chain_state *state, bool is_so, uint64_t now_ms);
void chain_state_note_gap(struct chain_state *state, bool has_gap);
void chain_state_note_hole(struct chain_state *state, uint64_t index);
void chain_state_forget_hole(struct chain_state *state);
void chain_state_trust_full(struct chain_state *state, bool is_trusted);

/* @full_index: of the newest whole full backup. */
enum chain_fault chain_state_fault(const struct chain_state *state, uint64_t full_index);

#endif
