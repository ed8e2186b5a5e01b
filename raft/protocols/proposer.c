#include "raft/protocols/proposer.h"

#include <stdlib.h>

#include "base/core/check.h"
#include "base/core/memory.h"
#include "base/core/mutation.h"
#include "storage/schema/command.h"
#include "storage/schema/entry.h"

struct waiting {
    struct link link;
    uint32_t n_commands;
    uint64_t accepted_ms;
    struct buffer bundle;
};

void proposer_init(struct proposer *proposer)
{
    *proposer = (struct proposer){.max_bytes = LIMIT_PENDING_BYTES,
                                  .uncommitted_bytes = LIMIT_UNCOMMITTED_BYTES};
    queue_init(&proposer->waiting);
}

static void drop_first(struct proposer *proposer)
{
    struct waiting *first = CONTAINER_OF(queue_pop(&proposer->waiting), struct waiting, link);

    proposer->n_waiting_commands -= first->n_commands;
    proposer->bytes -= first->bundle.size;
    buffer_close(&first->bundle);
    free(first);
}

static void drop_earlier_terms(struct proposer *proposer)
{
    if (MUTATION(bundles_kept_over_terms)) {
        return;
    }
    while (!queue_is_empty(&proposer->waiting)) {
        drop_first(proposer);
    }
}

void proposer_lead(struct proposer *proposer, uint64_t term)
{
    if (proposer->term == term) {
        return;
    }
    drop_earlier_terms(proposer);
    proposer->term = term;
    proposer->n_in_flight = 0;
    proposer->n_taken = 0;
    proposer->has_begun = false;
    memset(proposer->origins, 0, sizeof proposer->origins);
}

/* --- Accepting --- */

/* What is known of a boot of a member; the one used longest ago makes place. */
static struct proposer_origin *origin_of(struct proposer *proposer, uint64_t id, uint64_t boot)
{
    struct proposer_origin *oldest = &proposer->origins[0];

    proposer->clock++;
    for (unsigned i = 0; i < PROPOSER_ORIGINS; i++) {
        struct proposer_origin *origin = &proposer->origins[i];

        if (origin->id == id && origin->boot == boot) {
            origin->used = proposer->clock;
            return origin;
        }
        if (origin->used < oldest->used) {
            oldest = origin;
        }
    }
    *oldest = (struct proposer_origin){.id = id, .boot = boot, .used = proposer->clock};
    return oldest;
}

const struct proposer_origin *proposer_last_origin(const struct proposer *proposer, uint64_t id)
{
    const struct proposer_origin *last = NULL;

    for (unsigned i = 0; i < PROPOSER_ORIGINS; i++) {
        const struct proposer_origin *origin = &proposer->origins[i];

        if (origin->id == id && (last == NULL || origin->used > last->used)) {
            last = origin;
        }
    }
    return last;
}

static bool was_refused(const struct proposer_origin *origin, uint64_t sequence)
{
    for (unsigned i = 0; i < PROPOSER_REFUSED && i < origin->n_refused; i++) {
        if (origin->refused[i] == sequence) {
            return true;
        }
    }
    return false;
}

/* A damaged command in the log would stop every node, and one that is not known yet those of an
 * earlier program: look at each before it gets there. Gives the level that they need; 0: refuse. */
static unsigned judge_commands(const struct bundle *bundle)
{
    struct slice walk = bundle->commands;
    struct slice bytes;
    struct command command;
    unsigned highest = 0;

    if (bundle->n_commands == 0 || bundle->sequence == 0) {
        return 0;
    }
    while (bundle_next_command(&walk, &bytes)) {
        unsigned level;

        if (command_decode(bytes, &command, NULL) != STATUS_OK) {
            return 0;
        }
        level = command_feature_level(&command);
        highest = level > highest ? level : highest;
        command_close(&command);
    }
    return highest;
}

static void add(struct proposer *proposer, struct slice bytes, uint32_t n_commands, uint64_t now_ms)
{
    struct waiting *waiting = memory_new_zeroed(1, sizeof *waiting);

    waiting->n_commands = n_commands;
    waiting->accepted_ms = now_ms;
    buffer_append_slice(&waiting->bundle, bytes);
    queue_push(&proposer->waiting, &waiting->link);
    proposer->n_waiting_commands += n_commands;
    proposer->bytes += bytes.size;
}

static bool is_full(const struct proposer *proposer, size_t more_bytes)
{
    if (MUTATION(proposer_never_full)) {
        return false;
    }
    return proposer->bytes + more_bytes > proposer->max_bytes;
}

/* Does an earlier program in the cluster not know it? */
static bool is_too_new(unsigned needed_level, unsigned feature_level)
{
    if (MUTATION(level_not_checked)) {
        return false;
    }
    return needed_level > feature_level;
}

bool proposer_accept(struct proposer *proposer, unsigned feature_level, uint64_t peer,
                     struct slice bytes, uint64_t now_ms, enum refusal *refusal)
{
    struct proposer_origin *origin;
    struct bundle bundle;
    unsigned needed_level;

    CHECK(proposer->term != 0);
    if (bundle_decode(bytes, &bundle) != STATUS_OK || bundle.origin != peer) {
        *refusal = REFUSAL_INVALID;
        return false;
    }
    origin = origin_of(proposer, bundle.origin, bundle.boot);
    if (MUTATION(bundle_taken_twice)) {
        origin->last_sequence = 0;
    }
    if (bundle.sequence <= origin->last_sequence) {
        *refusal = REFUSAL_BUSY;
        return !was_refused(origin, bundle.sequence);
    }
    origin->last_sequence = bundle.sequence;
    needed_level = judge_commands(&bundle);
    if (needed_level == 0) {
        *refusal = REFUSAL_INVALID;
    } else if (is_too_new(needed_level, feature_level) || is_full(proposer, bytes.size)) {
        *refusal = REFUSAL_BUSY;
    } else {
        add(proposer, bytes, bundle.n_commands, now_ms);
        return true;
    }
    origin->refused[origin->n_refused++ % PROPOSER_REFUSED] = bundle.sequence;
    return false;
}

/* --- Proposing --- */

/* Would the next entry stay within the limit for uncommitted bytes? */
static bool fits_uncommitted(const struct proposer *proposer)
{
    struct link *first = queue_first(&proposer->waiting);
    size_t bytes = proposer->bytes < LIMIT_ENTRY_BYTES ? proposer->bytes : LIMIT_ENTRY_BYTES;

    if (MUTATION(uncommitted_unlimited)) {
        return true;
    }
    if (first != NULL && CONTAINER_OF(first, struct waiting, link)->bundle.size > bytes) {
        bytes = CONTAINER_OF(first, struct waiting, link)->bundle.size;
    }
    for (unsigned i = 0; i < proposer->n_in_flight; i++) {
        bytes += proposer->in_flight[i].bytes;
    }
    return bytes <= proposer->uncommitted_bytes;
}

bool proposer_has_room(const struct proposer *proposer)
{
    if (proposer->n_in_flight < LIMIT_ENTRIES_IN_FLIGHT) {
        return proposer->term != 0;
    }
    return proposer->interval_ms != 0 && proposer->n_in_flight < LIMIT_FAR_ENTRIES_IN_FLIGHT &&
           fits_uncommitted(proposer);
}

static bool is_crowd_back(const struct proposer *proposer)
{
    uint64_t before = proposer->n_proposed_commands;
    uint64_t n = proposer->n_waiting_commands;

    return n >= before || (n >= PROPOSER_ENOUGH && 100 * n >= PROPOSER_ENOUGH_PERCENT * before);
}

bool proposer_gathers(const struct proposer *proposer, uint64_t now_ms)
{
    uint64_t n = proposer->n_proposed_commands;
    uint64_t rest_ms = PROPOSER_SHORTEST_REST_MS + n / PROPOSER_CROWD_PER_MS;

    if (!proposer->has_begun || proposer->bytes >= LIMIT_ENTRY_BYTES / 2) {
        return false;
    }
    if (proposer->interval_ms != 0) {
        return now_ms < proposer->proposed_ms + proposer->interval_ms;
    }
    if (n < PROPOSER_CROWD) {
        return false;
    }
    rest_ms = rest_ms < PROPOSER_LONGEST_REST_MS ? rest_ms : PROPOSER_LONGEST_REST_MS;
    return proposer->n_in_flight > 0 ||
           (now_ms < proposer->proposed_ms + rest_ms && !is_crowd_back(proposer));
}

unsigned proposer_wait_ms(const struct proposer *proposer, uint64_t now_ms)
{
    uint64_t due_ms = proposer->proposed_ms + proposer->interval_ms;

    return due_ms > now_ms ? (unsigned)(due_ms - now_ms) : 1;
}

bool proposer_delays(const struct proposer *proposer, unsigned delay_ms, uint64_t now_ms)
{
    struct link *first = queue_first(&proposer->waiting);

    return proposer->has_begun && first != NULL &&
           now_ms < CONTAINER_OF(first, struct waiting, link)->accepted_ms + delay_ms;
}

bool proposer_is_idle(const struct proposer *proposer, uint64_t now_ms)
{
    return proposer->has_begun && now_ms >= proposer->proposed_ms + LIMIT_LOG_IDLE_MS;
}

void proposer_make(struct proposer *proposer, unsigned feature_level, uint16_t flags,
                   uint64_t time_ms, uint64_t index, struct buffer *entry)
{
    struct link *link = queue_first(&proposer->waiting);

    CHECK(proposer_has_room(proposer));
    proposer->n_taken = 0;
    proposer->n_taken_commands = 0;
    entry_begin(entry, feature_level, flags, proposer->term, time_ms);
    if (MUTATION(rule11_index_too_high)) {
        index++;
    }
    entry_set_index(entry, index);
    while (link != NULL) {
        const struct waiting *waiting = CONTAINER_OF(link, struct waiting, link);

        if (proposer->n_taken > 0 && entry->size + waiting->bundle.size > LIMIT_ENTRY_BYTES) {
            break;
        }
        entry_add_bundle(entry, buffer_slice(&waiting->bundle));
        proposer->n_taken++;
        proposer->n_taken_commands += waiting->n_commands;
        link = queue_next(&proposer->waiting, link);
    }
    entry_finish(entry);
    proposer->entry_bytes = entry->size;
}

void proposer_proposed(struct proposer *proposer, uint64_t index, uint64_t now_ms)
{
    CHECK(proposer_has_room(proposer));
    proposer->in_flight[proposer->n_in_flight++] =
        (struct proposer_entry){.index = index, .bytes = proposer->entry_bytes};
    proposer->has_begun = true;
    proposer->n_entries++;
    proposer->n_commands += proposer->n_taken_commands;
    proposer->n_proposed_commands = proposer->n_taken_commands;
    proposer->proposed_ms = now_ms;
    proposer->n_bytes += proposer->entry_bytes;
    for (; proposer->n_taken > 0; proposer->n_taken--) {
        drop_first(proposer);
    }
}

void proposer_committed(struct proposer *proposer, uint64_t index)
{
    unsigned n = 0;

    for (unsigned i = 0; i < proposer->n_in_flight; i++) {
        if (proposer->in_flight[i].index > index) {
            proposer->in_flight[n++] = proposer->in_flight[i];
        }
    }
    proposer->n_in_flight = n;
}

void proposer_close(struct proposer *proposer)
{
    proposer_lead(proposer, 0);
}

void proposer_check_invariants(const struct proposer *proposer)
{
    size_t bytes = 0;

    for (struct link *link = queue_first(&proposer->waiting); link != NULL;
         link = queue_next(&proposer->waiting, link)) {
        bytes += CONTAINER_OF(link, struct waiting, link)->bundle.size;
    }
    CHECK(bytes == proposer->bytes);
    CHECK(proposer->n_in_flight <= LIMIT_FAR_ENTRIES_IN_FLIGHT);
    for (unsigned i = 1; i < proposer->n_in_flight; i++) {
        CHECK(proposer->in_flight[i - 1].index < proposer->in_flight[i].index);
    }
    CHECK(proposer->has_begun || proposer->n_in_flight == 0);
    CHECK(proposer->term != 0 || proposer->bytes == 0);
    CHECK(proposer->term != 0 || !proposer->has_begun);
}
