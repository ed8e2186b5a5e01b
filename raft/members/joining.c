/* The leader's side:
 * 1. admission_open() dials; the timer bounds all of it.
 * 2. on_dialled() lets agreement look at who answers, and sends the offer.
 * 3. on_frame() has the answer.
 *
 * What can go wrong: the node is not there, speaks another protocol, or does not answer in time. */
#include "raft/members/joining.h"

#include <inttypes.h>
#include <stdlib.h>

#include "base/core/check.h"
#include "base/core/memory.h"

/* --- The new node --- */

static enum member_reason refuse(struct error *text, enum member_reason reason, enum status status,
                                 const char *sentence)
{
    (void)error_set(text, status, "%s", sentence); /* The reason is returned. */
    return reason;
}

static bool copy_text(struct slice from, char *to, size_t size)
{
    if (from.size >= size) {
        return false;
    }
    if (from.size > 0) {
        memcpy(to, from.data, from.size);
    }
    to[from.size] = '\0';
    return true;
}

static bool take_members(const struct frame_join_offer *offer, struct identity *next)
{
    next->n_members = 0;
    for (uint32_t i = 0; i < offer->n_members; i++) {
        const struct frame_bootstrap_member *from = &offer->members[i];
        struct identity_member *to = &next->members[next->n_members++];

        to->id = from->id;
        if (from->id == 0 || !copy_text(from->name, to->name, sizeof to->name) ||
            !copy_text(from->peer_address, to->peer_address, sizeof to->peer_address) ||
            !copy_text(from->api_address, to->api_address, sizeof to->api_address)) {
            return false;
        }
    }
    return true;
}

static bool differs_too_much(uint64_t a, uint64_t b)
{
    return a > b ? a - b > JOINING_CLOCK_MS : b - a > JOINING_CLOCK_MS;
}

enum member_reason joining_judge(const struct identity *own, bool joins,
                                 const struct frame_join_offer *offer, uint64_t wall_ms,
                                 struct identity *next, struct error *text)
{
    bool is_pending = own->stage == IDENTITY_PENDING && own->is_joining;

    if (own->stage == IDENTITY_MEMBER || (own->stage == IDENTITY_PENDING && !own->is_joining)) {
        return refuse(text, MEMBER_REASON_OTHER_CLUSTER, STATUS_EXISTS,
                      "the node's data directory already belongs to a cluster");
    }
    if (!joins && !is_pending) {
        return refuse(text, MEMBER_REASON_NOT_JOINING, STATUS_CLOSED,
                      "the node was not started to join a cluster: start it with --join instead of "
                      "--initial-cluster");
    }
    if (is_pending &&
        (!slice_equals_string(offer->cluster_id, own->cluster_id) || offer->id != own->id)) {
        return refuse(text, MEMBER_REASON_OTHER_CLUSTER, STATUS_MISMATCH,
                      "the node has already started joining a different cluster, or with a "
                      "different id: move its data directory away and restart it");
    }
    if (differs_too_much(offer->wall_ms, wall_ms)) {
        (void)error_set(
            text, STATUS_INVALID,
            "the node's clock is %" PRIu64 " s %s the leader's: synchronize the clocks of both "
            "machines with NTP",
            (offer->wall_ms > wall_ms ? offer->wall_ms - wall_ms : wall_ms - offer->wall_ms) / 1000,
            offer->wall_ms > wall_ms ? "behind" : "ahead of"); /* The reason is returned. */
        return MEMBER_REASON_CLOCK;
    }
    *next = (struct identity){.stage = IDENTITY_PENDING, .id = offer->id, .is_joining = true};
    memcpy(next->name, own->name, sizeof next->name);
    if (offer->cluster_id.size != IDENTITY_CLUSTER_BYTES || offer->id == 0 ||
        !take_members(offer, next)) {
        return refuse(text, MEMBER_REASON_VERSION, STATUS_CORRUPT,
                      "the node cannot read the leader's offer: install the version that the other "
                      "nodes run");
    }
    memcpy(next->cluster_id, offer->cluster_id.data, IDENTITY_CLUSTER_BYTES);
    return MEMBER_REASON_NONE;
}

/* --- The leader --- */

struct admission {
    struct admission_options options;
    char peer_address[LIMIT_ADDRESS_BYTES + 1];
    char invitation[TLS_IDENTITY_BYTES + 1];
    uv_timer_t timer;
    struct dial *dial;
    struct channel *channel;
    bool is_closed;
};

static void on_timer_closed(uv_handle_t *handle)
{
    free(handle->data);
}

void admission_close(struct admission *admission)
{
    if (admission == NULL) {
        return;
    }
    CHECK(!admission->is_closed);
    admission->is_closed = true;
    if (admission->dial != NULL) {
        dial_cancel(admission->dial);
    }
    channel_close(admission->channel);
    uv_close((uv_handle_t *)&admission->timer, on_timer_closed);
}

static void end(struct admission *admission, enum member_reason why, const char *text)
{
    struct admission_options options = admission->options;

    admission_close(admission);
    options.on_joined(options.data, why, text); /* Last: it may open another. */
}

static void fail(struct admission *admission, enum member_reason why, const struct error *error)
{
    struct error copy = *error;

    (void)error_prefix(&copy, "the leader could not reach the node at its peer address %s",
                       admission->peer_address); /* Only the text is needed. */
    end(admission, why, copy.text);
}

static void on_timeout(uv_timer_t *timer)
{
    struct admission *admission = timer->data;
    struct error error;

    (void)error_set(&error, STATUS_TIMEOUT,
                    "timed out waiting for a response"); /* Told by fail(). */
    fail(admission, MEMBER_REASON_UNREACHABLE, &error);
}

static void on_frame(void *data, struct channel *channel, const struct frame *frame)
{
    struct admission *admission = data;
    char text[ERROR_MAX_TEXT];

    (void)channel;
    if (frame->type != FRAME_JOIN_ANSWER ||
        !copy_text(frame->join_answer.text, text, sizeof text)) {
        end(admission, MEMBER_REASON_VERSION,
            "the leader cannot read the node's response: install the version that the other nodes "
            "run");
        return;
    }
    end(admission, frame->join_answer.reason, text);
}

static void on_broken(void *data, struct channel *channel, const struct error *error)
{
    (void)channel; /* fail() closes it. */
    fail(data, MEMBER_REASON_UNREACHABLE, error);
}

static const struct channel_events events = {.on_frame = on_frame, .on_broken = on_broken};

/* Who was invited gets the cluster's keys with the offer. Nobody else can read it: the connection
 * is by the secret of the invitation. */
static void send_offer(struct admission *admission, struct frame *offer)
{
    struct authority *authority = NULL;
    struct buffer pem = BUFFER_EMPTY;

    if (invitation_is_identity(channel_key(admission->channel))) {
        authority = authority_file_get(admission->options.authority);
    }
    if (authority != NULL) {
        authority_write(authority, &pem);
        offer->type = FRAME_JOIN_OFFER_KEYS;
        offer->join_offer.authority = buffer_slice(&pem);
    }
    (void)channel_send(admission->channel, offer); /* on_broken() tells of a failure. */
    channel_flush(admission->channel);
    authority_release(authority);
    if (pem.size > 0) {
        explicit_bzero(pem.data, pem.size);
    }
    buffer_close(&pem);
}

static void on_dialled(void *data, struct channel *channel, const struct frame_hello *welcome,
                       const struct error *error)
{
    struct admission *admission = data;
    struct frame offer;

    admission->dial = NULL;
    if (channel == NULL) {
        fail(admission,
             error->status == STATUS_UNSUPPORTED ? MEMBER_REASON_VERSION
                                                 : MEMBER_REASON_UNREACHABLE,
             error);
        return;
    }
    channel_set_owner(channel, &events, admission);
    admission->channel = channel;
    if (!admission->options.on_met(admission->options.data, channel_key(channel), welcome,
                                   &offer)) {
        struct admission_options options = admission->options;

        admission_close(admission);
        options.on_ended(options.data); /* Last: it may open another. */
        return;
    }
    send_offer(admission, &offer);
}

static void on_start(uv_timer_t *timer)
{
    struct admission *admission = timer->data;
    const struct peers_call call = {
        .address = admission->peer_address,
        .purpose = PURPOSE_JOIN,
        .invitation = admission->invitation,
        .data = admission,
        .cb = on_dialled,
    };
    struct error error;

    CHECK(uv_timer_start(&admission->timer, on_timeout, JOINING_DIAL_MS, 0) == 0);
    if (peers_dial(admission->options.peers, &call, &admission->dial, &error) != STATUS_OK) {
        admission->dial = NULL;
        fail(admission, MEMBER_REASON_UNREACHABLE, &error);
    }
}

struct admission *admission_open(const struct admission_options *options)
{
    struct admission *admission = memory_new_zeroed(1, sizeof *admission);

    admission->options = *options;
    (void)copy_text(slice_of_string(options->peer_address), admission->peer_address,
                    sizeof admission->peer_address); /* Longer ones were refused before, ... */
    if (options->invitation != NULL) {
        (void)copy_text(slice_of_string(options->invitation), admission->invitation,
                        sizeof admission->invitation); /* ... and so here. */
    }
    CHECK(uv_timer_init(options->loop, &admission->timer) == 0);
    admission->timer.data = admission;
    CHECK(uv_timer_start(&admission->timer, on_start, 0, 0) == 0);
    return admission;
}
