#include "storage/archive/archiver/chain_state.h"

void chain_state_note(struct chain_state *state, enum chain_event event)
{
    static const enum chain_history next[][CHAIN_MATCHED + 1] = {
        /* One row per state. The columns are the events FORGOTTEN, LOADED, DOUBTED and MATCHED. */
        [CHAIN_UNKNOWN] = {CHAIN_UNKNOWN, CHAIN_UNCHECKED, CHAIN_UNKNOWN, CHAIN_UNKNOWN},
        [CHAIN_UNCHECKED] = {CHAIN_UNKNOWN, CHAIN_UNCHECKED, CHAIN_UNCHECKED, CHAIN_OWN},
        [CHAIN_OWN] = {CHAIN_UNKNOWN, CHAIN_OWN, CHAIN_UNCHECKED, CHAIN_OWN},
    };

    state->history = next[state->history][event];
}

void chain_state_note_ahead(struct chain_state *state, bool is_so, uint64_t now_ms)
{
    if (!is_so || state->ahead_since_ms == 0) {
        state->ahead_since_ms = is_so ? now_ms : 0;
    }
}

void chain_state_note_foreign(struct chain_state *state, bool is_so, uint64_t now_ms)
{
    if (!is_so || state->foreign_since_ms == 0) {
        state->foreign_since_ms = is_so ? now_ms : 0;
    }
}

void chain_state_note_gap(struct chain_state *state, bool has_gap)
{
    state->has_gap = has_gap;
}

void chain_state_note_hole(struct chain_state *state, uint64_t index)
{
    state->hole_index = index > state->hole_index ? index : state->hole_index;
}

void chain_state_forget_hole(struct chain_state *state)
{
    state->hole_index = 0;
}

void chain_state_trust_full(struct chain_state *state, bool is_trusted)
{
    state->distrusts_full = !is_trusted;
}

enum chain_fault chain_state_fault(const struct chain_state *state, uint64_t full_index)
{
    if (state->distrusts_full || full_index < state->hole_index) {
        return CHAIN_DAMAGE;
    }
    return state->has_gap ? CHAIN_GAP : CHAIN_SOUND;
}
