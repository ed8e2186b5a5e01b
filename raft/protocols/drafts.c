#include "raft/protocols/drafts.h"

#include <stdlib.h>

#include "base/core/check.h"
#include "base/core/memory.h"

/* The limit on concurrent requests for a peer's copy of a draft ("pulls"). Each reply can be as
 * large as LIMIT_DRAFT_BYTES. */
#define PULLS     16u
#define EXPIRE_MS 1000u
/* The limit for parts that await the leader's reply. Further additions stay queued here, because
 * a connection is closed when its queue exceeds LIMIT_PEER_QUEUE_BYTES. */
#define SENT_BYTES (4u << 20)
/* How long a new leader waits for the other members' drafts. Two round trips are added: one for
 * their lists, and one for the pulls. */
#define COMPARE_MS 200u
/* The retry delay after the leader has replied STATUS_BUSY. */
#define HOLD_MS 5u

struct pull {
    struct link link;
    uint64_t peer;
    uint64_t version;     /* The version of the peer's copy, as announced. */
    uint32_t n_parts;     /* The number of parts in the peer's copy, as announced. */
    struct draft_key key; /* Its slices point into @names. */
    uint8_t names[];
};

void drafts_init(struct drafts *drafts, const struct drafts_options *options, uint64_t first_number)
{
    *drafts = (struct drafts){.options = *options, .next_number = first_number};
    queue_init(&drafts->waiting);
    queue_init(&drafts->sent);
    queue_init(&drafts->pulls);
    queue_init(&drafts->pulled);
}

static bool send_frame(struct drafts *drafts, uint64_t peer, const struct frame *frame)
{
    return drafts->options.send(drafts->options.data, peer, frame);
}

/* --- Adding parts on the leader --- */

/* Send @parts, which start at index @from of @draft, to all connected members but @except. @base
 * is the version of the parts before @from. */
static void tell_others(struct drafts *drafts, const struct draft *draft, uint64_t base,
                        uint32_t from, struct slice parts, uint64_t except)
{
    struct frame frame = {
        .type = FRAME_DRAFT_PARTS,
        .draft = {.key = draft->key,
                  .writer = draft->writer,
                  .version = draft->version,
                  .base = base,
                  .from = from,
                  .age_ms = (uint32_t)(drafts->now_ms - draft->changed_ms),
                  .parts = parts},
    };

    for (unsigned i = 0; i < drafts->view.n_others; i++) {
        if (drafts->view.others[i] != except) {
            /* If this fails, the member catches up when it next compares drafts with the leader. */
            (void)send_frame(drafts, drafts->view.others[i], &frame);
        }
    }
}

static uint64_t next_version(struct drafts *drafts)
{
    uint64_t first = drafts->view.term << 32;

    drafts->version = (drafts->version < first ? first : drafts->version) + 1;
    return drafts->version;
}

static bool has_compared(const struct drafts *drafts, uint64_t peer)
{
    for (unsigned i = 0; i < drafts->n_compared; i++) {
        if (drafts->compared[i] == peer) {
            return true;
        }
    }
    return false;
}

/* True once this leader has collected the other members' drafts, or has given up waiting. */
static bool is_ready(const struct drafts *drafts)
{
    bool is_whole = queue_is_empty(&drafts->pulls) && drafts->n_pulled == 0;

    for (unsigned i = 0; i < drafts->view.n_others; i++) {
        is_whole = is_whole && has_compared(drafts, drafts->view.others[i]);
    }
    return is_whole ||
           drafts->now_ms - drafts->led_ms >= COMPARE_MS + 2 * drafts->view.round_trip_ms;
}

/* True if @writer is another attempt of the draft's task. The earlier attempt's parts are
 * obsolete, and must not reappear together with the new ones. */
static bool is_of_other_attempt(const struct draft *draft, const struct draft_writer *writer)
{
    return writer->task_id.size > 0 && slice_equals(draft->writer.task_id, writer->task_id) &&
           draft->writer.epoch != writer->epoch;
}

/* On the leader: add the parts that a client sent to any node, and replicate them. */
static enum status take(struct drafts *drafts, const struct frame_draft *add, uint32_t *n_parts)
{
    const struct draft_key *key = &add->key;
    struct slice parts = add->parts;
    uint32_t from = add->from;
    struct draft_table *table = drafts->options.table;
    struct draft draft;
    uint64_t base;
    uint64_t version;

    if (!is_ready(drafts)) {
        return STATUS_BUSY;
    }
    (void)draft_table_find(table, key, &draft);
    *n_parts = is_of_other_attempt(&draft, &add->writer) ? 0 : draft.n_parts;
    if (from != 0 && from != *n_parts) {
        return STATUS_MISMATCH;
    }
    if ((from == 0 ? 0 : draft.parts.size) + parts.size > LIMIT_DRAFT_BYTES) {
        return STATUS_TOO_LARGE;
    }
    base = draft.version;
    version = from > 0 && base >> 32 == drafts->view.term ? base : next_version(drafts);
    draft_table_write(table, key, &add->writer, version, from, parts, drafts->now_ms);
    (void)draft_table_find(table, key, &draft);
    *n_parts = draft.n_parts;
    tell_others(drafts, &draft, base, from, parts, 0);
    return STATUS_OK;
}

static void on_add(struct drafts *drafts, uint64_t peer, const struct frame_draft *add)
{
    struct frame frame = {.type = FRAME_DRAFT_ADDED,
                          .draft = {.number = add->number, .status = STATUS_BUSY}};

    if (drafts->view.is_leader) {
        frame.draft.status = take(drafts, add, &frame.draft.n_parts);
    }
    /* If the reply is lost, the peer retries or times out. */
    (void)send_frame(drafts, peer, &frame);
}

/* --- Forwarding additions to the leader --- */

static struct draft_addition *addition_of(struct link *link)
{
    return link == NULL ? NULL : CONTAINER_OF(link, struct draft_addition, base.message.link);
}

void drafts_add(struct drafts *drafts, struct draft_addition *addition)
{
    addition->number = drafts->next_number++;
    queue_push(&drafts->waiting, &addition->base.message.link);
}

/* Complete @addition, or requeue it on STATUS_BUSY. It must not be in any queue. */
static void answer(struct drafts *drafts, struct draft_addition *addition, enum status status,
                   uint32_t n_parts)
{
    if (status == STATUS_BUSY) { /* The leader is not ready yet. */
        queue_push_front(&drafts->waiting, &addition->base.message.link);
        drafts->hold_ms = drafts->now_ms + HOLD_MS;
        return;
    }
    /* If a resent addition finds exactly the number of parts that it would produce, the first
     * copy was added and only its reply was lost. Report success. */
    if (status == STATUS_MISMATCH && addition->was_repeated &&
        n_parts == addition->from + draft_count(addition->parts)) {
        status = STATUS_OK;
    }
    addition->base.status = status;
    addition->n_parts = n_parts;
    drafts->options.answer(drafts->options.data, &addition->base);
}

static void on_added(struct drafts *drafts, const struct frame_draft *added)
{
    struct draft_addition *addition = addition_of(queue_first(&drafts->sent));

    while (addition != NULL && addition->number != added->number) {
        addition = addition_of(queue_next(&drafts->sent, &addition->base.message.link));
    }
    if (addition != NULL) {
        queue_remove(&addition->base.message.link);
        drafts->sent_bytes -= addition->parts.size;
        answer(drafts, addition, added->status, added->n_parts);
    }
}

static bool give_to_leader(struct drafts *drafts, struct draft_addition *addition)
{
    struct frame frame = {
        .type = FRAME_DRAFT_ADD,
        .draft = {.number = addition->number,
                  .key = addition->key,
                  .writer = addition->writer,
                  .from = addition->from,
                  .parts = addition->parts},
    };
    uint32_t n_parts = 0;
    enum status status;

    if (!drafts->view.is_leader) {
        return send_frame(drafts, drafts->view.leader_id, &frame);
    }
    status = take(drafts, &frame.draft, &n_parts);
    queue_remove(&addition->base.message.link);
    answer(drafts, addition, status, n_parts);
    return true;
}

static void send_additions(struct drafts *drafts)
{
    struct draft_addition *addition;

    while (drafts->now_ms >= drafts->hold_ms && drafts->sent_bytes < SENT_BYTES &&
           (addition = addition_of(queue_first(&drafts->waiting))) != NULL) {
        if (!give_to_leader(drafts, addition)) {
            return;
        }
        if (!drafts->view.is_leader) {
            queue_remove(&addition->base.message.link);
            queue_push(&drafts->sent, &addition->base.message.link);
            drafts->sent_bytes += addition->parts.size;
        }
    }
}

/* --- Comparing and pulling drafts --- */

struct listing {
    struct drafts *drafts;
    uint64_t peer;
};

static void list_one(void *data, const struct draft *draft)
{
    const struct listing *listing = data;
    const struct frame frame = {
        .type = FRAME_DRAFT_KNOWN,
        .draft = {.key = draft->key, .version = draft->version, .n_parts = draft->n_parts},
    };

    /* If this fails, the lists are exchanged again on the next connection. */
    (void)send_frame(listing->drafts, listing->peer, &frame);
}

/* Send @peer the key, version and number of parts of each draft on this node. */
static void list(struct drafts *drafts, uint64_t peer)
{
    struct listing listing = {.drafts = drafts, .peer = peer};

    draft_table_walk(drafts->options.table, list_one, &listing);
}

static bool is_better(uint64_t version, uint32_t n_parts, const struct draft *own)
{
    return version > own->version || (version == own->version && n_parts > own->n_parts);
}

static struct pull *pull_of(struct link *link)
{
    return link == NULL ? NULL : CONTAINER_OF(link, struct pull, link);
}

static struct pull *new_pull(uint64_t peer, const struct draft_key *key, uint64_t version,
                             uint32_t n_parts)
{
    struct pull *pull = memory_new(sizeof *pull + key->session_id.size + key->id.size);
    uint8_t *id = pull->names + key->session_id.size;

    memcpy(pull->names, key->session_id.data, key->session_id.size);
    memcpy(id, key->id.data, key->id.size);
    pull->peer = peer;
    pull->version = version;
    pull->n_parts = n_parts;
    pull->key = *key;
    pull->key.session_id = slice_of(pull->names, key->session_id.size);
    pull->key.id = slice_of(id, key->id.size);
    return pull;
}

/* Free the pulls from @peer in @queue, or all pulls if @peer is 0. Returns their number. */
static unsigned drop_pulls(struct queue *queue, uint64_t peer)
{
    struct pull *pull = pull_of(queue_first(queue));
    unsigned n = 0;

    while (pull != NULL) {
        struct pull *next = pull_of(queue_next(queue, &pull->link));

        if (pull->peer == peer || peer == 0) {
            queue_remove(&pull->link);
            free(pull);
            n++;
        }
        pull = next;
    }
    return n;
}

/* Return the outstanding pull of @key from @peer, or NULL. */
static struct pull *find_pulled(const struct drafts *drafts, uint64_t peer,
                                const struct draft_key *key)
{
    struct pull *pull = pull_of(queue_first(&drafts->pulled));

    while (pull != NULL &&
           (pull->peer != peer || pull->key.namespace_id != key->namespace_id ||
            pull->key.object_id != key->object_id || !slice_equals(pull->key.id, key->id) ||
            !slice_equals(pull->key.session_id, key->session_id))) {
        pull = pull_of(queue_next(&drafts->pulled, &pull->link));
    }
    return pull;
}

/* True if @pull can be skipped: the local copy has caught up, or the draft is already being
 * pulled from that peer, whose reply will have all parts announced so far. Duplicates arise because
 * each part that arrives after a gap queues a pull of the whole draft. */
static bool is_needless(const struct drafts *drafts, const struct pull *pull)
{
    struct draft own;

    (void)draft_table_find(drafts->options.table, &pull->key, &own);
    return !is_better(pull->version, pull->n_parts, &own) ||
           find_pulled(drafts, pull->peer, &pull->key) != NULL;
}

static void send_pulls(struct drafts *drafts)
{
    struct queue needless;
    struct pull *pull;

    queue_init(&needless);
    while (drafts->n_pulled < PULLS && (pull = pull_of(queue_first(&drafts->pulls))) != NULL) {
        const struct frame frame = {.type = FRAME_DRAFT_PULL, .draft = {.key = pull->key}};

        if (is_needless(drafts, pull)) {
            queue_remove(&pull->link);
            queue_push(&needless, &pull->link);
            continue;
        }
        if (!send_frame(drafts, pull->peer, &frame)) {
            /* Cancel this peer's pulls. It lists its drafts again when it reconnects. */
            (void)drop_pulls(&drafts->pulls, pull->peer);
            break;
        }
        queue_remove(&pull->link);
        queue_push(&drafts->pulled, &pull->link);
        drafts->n_pulled++;
    }
    // NOLINTNEXTLINE(clang-analyzer-core.StackAddressEscape): each pull has left @drafts.
    (void)drop_pulls(&needless, 0);
}

static void on_pull(struct drafts *drafts, uint64_t peer, const struct draft_key *key)
{
    struct frame frame = {.type = FRAME_DRAFT_PARTS, .draft = {.key = *key, .is_pulled = true}};
    struct draft draft;

    if (draft_table_find(drafts->options.table, key, &draft)) {
        frame.draft.writer = draft.writer;
        frame.draft.version = draft.version;
        frame.draft.age_ms = (uint32_t)(drafts->now_ms - draft.changed_ms);
        frame.draft.parts = draft.parts;
    }
    (void)send_frame(drafts, peer, &frame); /* If this is lost, the peer pulls again later. */
}

static void end_pull(struct drafts *drafts, uint64_t peer, const struct draft_key *key)
{
    struct pull *pull = find_pulled(drafts, peer, key);

    if (pull != NULL) {
        queue_remove(&pull->link);
        free(pull);
        drafts->n_pulled--;
    }
}

static void on_known(struct drafts *drafts, uint64_t peer, const struct frame_draft *known)
{
    struct draft own;

    (void)draft_table_find(drafts->options.table, &known->key, &own);
    if (is_better(known->version, known->n_parts, &own)) {
        queue_push(&drafts->pulls,
                   &new_pull(peer, &known->key, known->version, known->n_parts)->link);
    }
}

static void on_parts(struct drafts *drafts, uint64_t peer, const struct frame_draft *parts)
{
    struct draft_table *table = drafts->options.table;
    uint32_t n_parts = parts->from + draft_count(parts->parts);
    struct slice new = parts->parts;
    uint32_t from = parts->from;
    struct draft own;

    if (parts->is_pulled) {
        end_pull(drafts, peer, &parts->key);
    }
    (void)draft_table_find(table, &parts->key, &own);
    if (!is_better(parts->version, n_parts, &own)) {
        return;
    }
    if (from > 0 &&
        (from > own.n_parts || (own.version != parts->version && own.version != parts->base))) {
        queue_push_front(&drafts->pulls,
                         &new_pull(peer, &parts->key, parts->version, n_parts)->link);
        return;
    }
    if (own.version == parts->version) { /* Skip the parts that this node already has. */
        new = slice_from(new, draft_size(new, own.n_parts - from));
        from = own.n_parts;
    }
    draft_table_write(table, &parts->key, &parts->writer, parts->version, from, new,
                      drafts->now_ms - parts->age_ms);
    if (drafts->view.is_leader) { /* Forward the draft, as the other members may lack it too. */
        (void)draft_table_find(table, &parts->key, &own);
        tell_others(drafts, &own, 0, 0, own.parts, peer);
    }
}

void drafts_peer_lost(struct drafts *drafts, uint64_t peer)
{
    for (unsigned i = 0; i < drafts->n_compared; i++) {
        if (drafts->compared[i] == peer) { /* Forget its list; the peer will send a new one. */
            drafts->compared[i] = drafts->compared[--drafts->n_compared];
        }
    }
    (void)drop_pulls(&drafts->pulls, peer);
    drafts->n_pulled -= drop_pulls(&drafts->pulled, peer);
}

/* --- Events --- */

void drafts_frame(struct drafts *drafts, uint64_t peer, const struct frame *frame, uint64_t now_ms)
{
    drafts->now_ms = now_ms;
    switch (frame->type) {
    case FRAME_DRAFT_ADD:
        on_add(drafts, peer, &frame->draft);
        return;
    case FRAME_DRAFT_ADDED:
        on_added(drafts, &frame->draft);
        return;
    case FRAME_DRAFT_PARTS:
        on_parts(drafts, peer, &frame->draft);
        return;
    case FRAME_DRAFT_KNOWN:
        on_known(drafts, peer, &frame->draft);
        return;
    case FRAME_DRAFT_PULL:
        on_pull(drafts, peer, &frame->draft.key);
        return;
    default:
        CHECK(frame->type == FRAME_DRAFTS_LIST);
        if (!has_compared(drafts, peer) && drafts->n_compared < LIMIT_MEMBERS) {
            drafts->compared[drafts->n_compared++] = peer;
        }
        list(drafts, peer);
    }
}

static bool has_new_leader(const struct drafts_view *old, const struct drafts_view *new)
{
    return new->leader_id != 0 && (old->leader_id != new->leader_id || old->term != new->term ||
                                   old->connection != new->connection);
}

/* Called for a new leader, term or connection. Requeue unanswered additions and compare drafts
 * again, because anything sent before may have been lost. */
static void begin_anew(struct drafts *drafts)
{
    const struct frame frame = {.type = FRAME_DRAFTS_LIST};
    struct draft_addition *addition = addition_of(queue_first(&drafts->sent));

    for (; addition != NULL;
         addition = addition_of(queue_next(&drafts->sent, &addition->base.message.link))) {
        addition->was_repeated = true;
        /* Renumber, so that a late reply to the old copy is ignored. Otherwise the client could
         * add more parts, which the resent copy would then undo. */
        addition->number = drafts->next_number++;
    }
    queue_append(&drafts->sent, &drafts->waiting);
    queue_append(&drafts->waiting, &drafts->sent);
    drafts->sent_bytes = 0;
    drafts->hold_ms = 0;
    drafts->led_ms = drafts->now_ms;
    drafts->n_compared = 0;
    if (!drafts->view.is_leader) {
        list(drafts, drafts->view.leader_id);
        (void)send_frame(drafts, drafts->view.leader_id,
                         &frame); /* If this fails, it is repeated on the next connection. */
    }
}

void drafts_flush(struct drafts *drafts, const struct drafts_view *view, uint64_t now_ms)
{
    bool is_new = has_new_leader(&drafts->view, view);

    drafts->now_ms = now_ms;
    drafts->view = *view;
    if (view->leader_id == 0) {
        return;
    }
    if (is_new) {
        begin_anew(drafts);
    }
    send_additions(drafts);
    send_pulls(drafts);
}

static void answer_late(struct drafts *drafts, struct queue *queue)
{
    struct draft_addition *addition;

    while ((addition = addition_of(queue_first(queue))) != NULL &&
           drafts->now_ms - addition->base.submitted_ms >= LIMIT_NO_LEADER_WAIT_MS) {
        queue_remove(&addition->base.message.link);
        drafts->sent_bytes -= queue == &drafts->sent ? addition->parts.size : 0;
        answer(drafts, addition, STATUS_NO_LEADER, 0);
    }
}

void drafts_tick(struct drafts *drafts, uint64_t now_ms)
{
    drafts->now_ms = now_ms;
    answer_late(drafts, &drafts->sent);
    answer_late(drafts, &drafts->waiting);
    if (now_ms - drafts->expired_ms >= EXPIRE_MS) {
        drafts->expired_ms = now_ms;
        draft_table_expire(drafts->options.table, now_ms);
    }
}

void drafts_close(struct drafts *drafts)
{
    struct draft_addition *addition;

    queue_append(&drafts->sent, &drafts->waiting);
    while ((addition = addition_of(queue_pop(&drafts->sent))) != NULL) {
        answer(drafts, addition, STATUS_CLOSED, 0);
    }
    drafts_peer_lost(drafts, 0);
}
