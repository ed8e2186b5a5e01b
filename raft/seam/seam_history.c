/* Tracks which entries this node knows to be committed, and detects conflicting entries from
 * other members (rule 25). This relies on forked histories having different terms (rule 26). */
#include "base/core/mutation.h"
#include "raft/seam/seam_private.h"

#define TERM_EPOCH_S 1577836800U /* 2020-01-01. */

/* Return how many terms an election skips, so that the new term is the seconds since 2020 (rule
 * 26). Only a node that has known no leader since startup skips: it may be running on an old copy
 * of its disk, so the next terms may have been used already. A new cluster (term 1) does not skip.
 * Nor does a node whose clock is so wrong that the term could outgrow 32 bits (drafts.c). */
uint64_t seam_terms_to_skip(const struct seam *seam, uint64_t term)
{
    const bool has_known_leader = seam->heard_term != 0 || seam->leader_term != 0;
    uint64_t seconds;

    if (MUTATION(rule26_no_term_skipped)) {
        return 0;
    }
    if (term <= 1 || has_known_leader || seam->options.read_wall_ms == NULL) {
        return 0;
    }
    seconds = seam->options.read_wall_ms(seam->options.data) / 1000;
    if (seconds <= TERM_EPOCH_S + term || seconds - TERM_EPOCH_S > INT32_MAX) {
        return 0;
    }
    return seconds - TERM_EPOCH_S - (term + 1);
}

void seam_note_terms(struct seam *seam, uint64_t index)
{
    for (uint64_t next = seam->delivered + 1; next <= index; next++) {
        terms_note(&seam->terms, next, seam_term_of(seam, next));
    }
}

const struct terms *seam_terms(const struct seam *seam)
{
    return &seam->terms;
}

/* Return the entry with the higher index, ignoring an entry whose term is unknown (0). */
static struct seam_entry later(struct seam_entry a, struct seam_entry b)
{
    return b.term != 0 && (a.term == 0 || b.index > a.index) ? b : a;
}

static struct seam_entry entry_at(const struct seam *seam, uint64_t index)
{
    return (struct seam_entry){.index = index, .term = seam_term_of(seam, index)};
}

static bool contains(const struct seam *seam, struct seam_entry entry)
{
    return entry.term != 0 && seam_term_of(seam, entry.index) == entry.term;
}

/* Return the newest committed entry on this node's disk. options.kept, this function's result in
 * an earlier process, counts only if the log still contains that entry: a lost entry needs no
 * protection from conflicts. */
struct seam_entry seam_kept(struct seam *seam)
{
    const struct seam_entry none = {.index = 0};
    const uint64_t stored = seam->raft.last_stored;

    seam_observe(seam);
    return later(contains(seam, seam->options.kept) ? seam->options.kept : none,
                 entry_at(seam, seam->commit_index < stored ? seam->commit_index : stored));
}

struct seam_entry seam_settled(struct seam *seam)
{
    const struct seam_entry state = {.index = seam->options.state_applied_index,
                                     .term = seam->options.state_applied_term};
    const struct seam_entry kept = seam_kept(seam);

    return later(later(kept, entry_at(seam, seam->commit_index)), state);
}

/* Return the term of the committed entry at @index, or 0 if unknown. @index is below @settled,
 * the newest committed entry. The log is trusted only up to the commit index, or if it contains
 * @settled: after a state transfer, it may hold entries that were never committed. */
static uint64_t committed_term(struct seam *seam, struct seam_entry settled, uint64_t index)
{
    uint64_t noted = index < seam->raft.trail.snapshot.index ? terms_find(&seam->terms, index) : 0;

    if (MUTATION(rule25_old_terms_forgotten)) {
        noted = 0;
    }
    if (noted != 0) {
        return noted;
    }
    if (MUTATION(rule25_uncommitted_entries_judged)) {
        return seam_term_of(seam, index);
    }
    return index <= seam->commit_index || contains(seam, settled) ? seam_term_of(seam, index) : 0;
}

static bool contradicts(struct seam *seam, struct seam_entry settled, struct seam_entry entry)
{
    uint64_t known;

    if (entry.term == 0 || settled.term == 0) {
        return false;
    }
    if (entry.index >= settled.index) {
        return entry.index == settled.index ? entry.term != settled.term
                                            : entry.term < settled.term;
    }
    known = committed_term(seam, settled, entry.index);
    return entry.term > settled.term || (known != 0 && known != entry.term);
}

bool seam_contradicts(struct seam *seam, struct seam_entry entry)
{
    return contradicts(seam, seam_settled(seam), entry);
}

/* True if @append conflicts with this node's committed entries, which end at @settled. Terms
 * never decrease along the log, so the check stops at the first entry at or after @settled. */
static bool appends_other_history(struct seam *seam, struct seam_entry settled,
                                  const struct raft_append_entries *append)
{
    struct seam_entry entry = {.index = append->prev_log_index, .term = append->prev_log_term};

    for (unsigned i = 0; !contradicts(seam, settled, entry); i++) {
        if (i == append->n_entries || entry.index >= settled.index) {
            return false;
        }
        entry = (struct seam_entry){.index = entry.index + 1, .term = append->entries[i].term};
    }
    return true;
}

/* True if a leader's @message conflicts with this node's committed entries. Messages from an
 * outdated term do not count: their sender is merely a stale leader, which is not a fork. */
bool seam_is_of_other_history(struct seam *seam, const struct raft_message *message)
{
    const struct raft_install_snapshot *install = &message->install_snapshot;
    const bool is_append = message->type == RAFT_APPEND_ENTRIES;
    struct seam_entry settled;
    uint64_t term;

    if (MUTATION(rule25_contradiction_accepted)) {
        return false;
    }
    if (!is_append && message->type != RAFT_INSTALL_SNAPSHOT) {
        return false;
    }
    settled = seam_settled(seam);
    term = is_append ? message->append_entries.term : install->term;
    if (term < seam->raft.current_term || term < settled.term) {
        return false;
    }
    return is_append ? appends_other_history(seam, settled, &message->append_entries)
                     : contradicts(seam, settled,
                                   (struct seam_entry){.index = install->last_index,
                                                       .term = install->last_term});
}
