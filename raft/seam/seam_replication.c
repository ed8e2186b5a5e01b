/* Applies the per-member flow control windows (window.h, rule 22) to libraft's replication. */
#include "raft/seam/seam_private.h"

struct window *seam_window(const struct seam *seam, struct seam_peer *peer)
{
    if (peer->window_term != seam->raft.current_term) {
        peer->window_term = seam->raft.current_term;
        peer->window = (struct window){0};
    }
    return &peer->window;
}

/* Set libraft's limit on entries in flight, which all members share, to just what the responding
 * members need. libraft takes a reference to each entry that it tries to send, so with a fixed high
 * limit, a dead member would slow down every proposal. */
void seam_limit_offers(struct seam *seam)
{
    const struct raft_configuration *configuration = &seam->raft.configuration;
    const uint64_t next_index = raft_last_index(&seam->raft) + 1;
    const uint64_t now_ms = seam->io->time(seam->io);
    uint64_t n = WINDOW_TEST_ENTRIES;

    for (unsigned i = 0; i < configuration->n; i++) {
        struct seam_peer *peer = seam_peer(seam, configuration->servers[i].id);
        const struct window *window = peer == NULL ? NULL : seam_window(seam, peer);

        if (window != NULL && !window_is_silent(window, now_ms) &&
            next_index - window->match_index > n) {
            n = next_index - window->match_index;
        }
    }
    raft_set_max_inflight_entries(&seam->raft,
                                  n < WINDOW_MAX_ENTRIES ? (unsigned)n : WINDOW_MAX_ENTRIES);
}

static uint64_t free_bytes_of(struct seam *seam, const struct window *window)
{
    const uint64_t n_in_flight = window->sent_index - window->match_index;
    uint64_t used = 0;

    if (n_in_flight >= WINDOW_MAX_ENTRIES) {
        return 0;
    }
    if (raft_last_index(&seam->raft) - window->match_index <= SEAM_SIZES) {
        for (uint64_t index = window->match_index + 1; index <= window->sent_index; index++) {
            used += seam->sizes[index % SEAM_SIZES];
        }
    } else if (n_in_flight > 1) {
        /* Treat the window as full, because the sizes of the entries in flight are forgotten. */
        return 0;
    } else if (n_in_flight == 1) {
        /* The size of the only entry in flight is still known. Treating the window as full here
         * could last forever: a second entry is always allowed, so the window may never drain. */
        used = window->last_bytes;
    }
    return used < seam->options.window_bytes ? seam->options.window_bytes - used : 0;
}

void seam_trim_offer(struct seam *seam, struct window *window, struct raft_append_entries *append)
{
    window_trim(window, append, seam_term_of(seam, window->sent_index),
                append->n_entries == 0 ? 0 : free_bytes_of(seam, window), seam->io->time(seam->io));
}

/* Make libraft offer the entries after the member's match index again, by faking a rejection. In
 * pipeline mode, any rejection does that. In other modes, libraft needs no rewind and ignores the
 * rejected index UINT64_MAX. */
static void rewind_offers(struct seam *seam, const struct raft_message *response)
{
    struct raft_message rejection = *response;

    rejection.append_entries_result.rejected = UINT64_MAX;
    raft_set_max_inflight_entries(&seam->raft, 0);
    seam->is_rewinding = true;
    seam->recv(seam->io, &rejection);
    seam->is_rewinding = false;
}

void seam_note_response(struct seam *seam, struct raft_message *response)
{
    struct raft_append_entries_result *result = &response->append_entries_result;
    const uint64_t last_index = raft_last_index(&seam->raft);
    struct seam_peer *peer;
    struct window *window;

    if (seam->raft.state != RAFT_LEADER || result->term != seam->raft.current_term ||
        seam_server(seam, response->server_id) == NULL) {
        return;
    }
    peer = seam_peer(seam, response->server_id);
    if (peer == NULL) {
        return;
    }
    window = seam_window(seam, peer);
    if (result->last_log_index > last_index) {
        result->last_log_index = last_index;
    }
    /* Raise a rejection's last_log_index to the match index. libraft would otherwise rewind to
     * the lower index, and get stuck there (rule 8). */
    if (result->rejected != 0 && result->last_log_index < window->match_index) {
        result->last_log_index = window->match_index;
    }
    if (result->rejected == 0 && window->has_withheld) {
        rewind_offers(seam, response);
        window->has_withheld = false;
    }
    window_respond(window, result, seam->io->time(seam->io));
    seam_limit_offers(seam);
}
