#include "raft/seam/window.h"

#include "base/core/mutation.h"

void window_respond(struct window *window, const struct raft_append_entries_result *result,
                    uint64_t now_ms)
{
    uint64_t index = result->last_log_index;

    window->has_responded = true;
    window->responded_ms = now_ms;
    if (result->rejected != 0) {
        window->state = WINDOW_PROBING;
        window->sent_index = index < result->rejected ? index : result->rejected - 1;
    } else {
        if (window->state == WINDOW_PROBING && index >= window->sent_index) {
            window->state = WINDOW_TESTING;
        } else if (window->state == WINDOW_TESTING && index > window->match_index) {
            window->state = WINDOW_OPEN;
        }
        window->match_index = index > window->match_index ? index : window->match_index;
    }
    if (window->sent_index < window->match_index) {
        window->sent_index = window->match_index;
    }
}

bool window_is_silent(const struct window *window, uint64_t now_ms)
{
    return !window->has_responded || now_ms - window->responded_ms > WINDOW_SILENT_MS;
}

bool window_has_sent(const struct window *window, uint64_t index)
{
    return index <= (window->state == WINDOW_PROBING ? window->match_index : window->sent_index);
}

static unsigned max_entries(const struct window *window, uint64_t now_ms)
{
    if (window->state == WINDOW_PROBING || window_is_silent(window, now_ms)) {
        return 0;
    }
    if (MUTATION(window_of_8_entries)) {
        return 8;
    }
    return window->state == WINDOW_TESTING ? WINDOW_TEST_ENTRIES : WINDOW_MAX_ENTRIES;
}

static void skip_sent(const struct window *window, struct raft_append_entries *append)
{
    if (MUTATION(entries_sent_again)) {
        return;
    }
    while (append->n_entries > 0 && append->prev_log_index < window->sent_index) {
        append->prev_log_index++;
        append->prev_log_term = append->entries[0].term;
        append->entries++;
        append->n_entries--;
    }
}

static unsigned count_allowed(const struct window *window, const struct raft_append_entries *append,
                              uint64_t free_bytes, uint64_t now_ms)
{
    const uint64_t n_in_flight = window->sent_index - window->match_index;
    const unsigned limit = max_entries(window, now_ms);
    uint64_t bytes = 0;
    unsigned n = 0;

    if (append->prev_log_index > window->sent_index) {
        return 0; /* Send nothing: the member would lack the entries before these. */
    }
    for (; n < append->n_entries && n_in_flight + n < limit; n++) {
        bytes += append->entries[n].buf.len;
        if (bytes > free_bytes && n_in_flight + n >= WINDOW_MIN_ENTRIES) {
            break;
        }
        if (n > 0 && append->entries[n].type == RAFT_CHANGE) {
            /* A configuration must be the first entry of its message, or the member would drop
             * it and the rest of the message (rule 8). */
            break;
        }
    }
    return n;
}

void window_trim(struct window *window, struct raft_append_entries *append, uint64_t sent_term,
                 uint64_t free_bytes, uint64_t now_ms)
{
    const uint64_t offered_index = append->prev_log_index + append->n_entries;

    skip_sent(window, append);
    append->n_entries = count_allowed(window, append, free_bytes, now_ms);
    if (append->n_entries == 0 && sent_term != 0) {
        append->prev_log_index = window->sent_index;
        append->prev_log_term = sent_term;
    }
    if (append->prev_log_index + append->n_entries < offered_index) {
        window->has_withheld = true;
    }
}

void window_sent(struct window *window, const struct raft_append_entries *append)
{
    if (append->n_entries > 0) {
        window->sent_index = append->prev_log_index + append->n_entries;
        window->last_bytes = append->entries[append->n_entries - 1].buf.len;
    }
}

void window_unsent(struct window *window, const struct raft_append_entries *append)
{
    if (append->n_entries > 0) {
        window->has_withheld = true;
    }
}
