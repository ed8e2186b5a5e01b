/* Tells a client when a member has gone silent, so that the client can leave that member long
 * before its own time limits pass (docs/internals/clients.md).
 *
 * The head of the response is sent at once, and shows that this node runs. The body follows when
 * the member is silent, or after WAIT_MS. The waiting questions of a thread share one timer. */
#include <inttypes.h>
#include <stdlib.h>
#include <sys/param.h>

#include "api/input/input.h"
#include "api/streams/handlers.h"
#include "api/thread/node_status.h"
#include "base/core/memory.h"
#include "base/text/hex.h"

#define WAIT_MS        20000U
#define LEAST_PAUSE_MS 25U
/* Members report every 100 ms, so a healthy one would seem silent with a shorter timeout. */
#define LEAST_TIMEOUT_MS 150U

/* The questions of one thread. It exists only while there is one. */
struct silences {
    struct api_thread *thread;
    struct deadline tick;
    uint64_t due_ms; /* Of @tick; UINT64_MAX if it is not armed. */
    struct queue questions;
};

struct question {
    struct body_source source;
    struct link link;
    struct silences *all;
    uint32_t member; /* The first half of its id. */
    uint64_t end_ms;
    uint64_t silent_ms;
    bool is_answered;
};

/* True if this node is part of a working cluster, so that a silence is the other's fault. */
static bool can_witness(const struct node_status *status, uint64_t timeout_ms)
{
    unsigned n_voters = 0;
    unsigned n_heard = 0;
    bool hears_leader = false;

    for (unsigned i = 0; i < status->n_members; i++) {
        const struct node_member *member = &status->members[i];
        bool is_heard = member->last_contact_ms <= timeout_ms;

        n_voters += member->role == NODE_ROLE_VOTER;
        n_heard += member->role == NODE_ROLE_VOTER && is_heard;
        hears_leader = hears_leader || (member->id == status->leader_id && is_heard);
    }
    return status->causes == 0 && hears_leader && 2 * n_heard > n_voters;
}

/* The time since the member whose id begins with @prefix was heard; 0 if it is unknown. */
static uint64_t unheard_ms(const struct node_status *status, uint32_t prefix)
{
    for (unsigned i = 0; i < status->n_members; i++) {
        if (status->members[i].id >> 32 == prefix) {
            return node_member_silent_ms(&status->members[i]);
        }
    }
    return 0;
}

/* Make sure that the questions are checked again at @due_ms or earlier. */
static void check_at(struct silences *all, uint64_t due_ms)
{
    if (due_ms < all->due_ms) {
        all->due_ms = due_ms;
        deadline_disarm(&all->tick);
        deadlines_arm(&all->thread->deadlines, &all->tick, due_ms - api_now_ms(all->thread));
    }
}

/* Answer the question, or schedule a check for when that could be possible.
 *
 * The others must have been heard within one timeout, and the member not within two. That gap keeps
 * a node that is being cut off from blaming the peer that it has lost first. */
static void check(struct question *question, const struct node_status *status)
{
    uint64_t timeout_ms = MAX(status->election_timeout_ms, LEAST_TIMEOUT_MS);
    uint64_t silent_ms = unheard_ms(status, question->member);
    uint64_t now_ms = api_now_ms(question->all->thread);
    bool is_silent = silent_ms > 2 * timeout_ms && can_witness(status, timeout_ms);

    if (is_silent || now_ms >= question->end_ms) {
        question->is_answered = true;
        question->silent_ms = is_silent ? silent_ms : 0;
        body_source_resume(&question->source);
    } else {
        uint64_t left_ms = 2 * timeout_ms - MIN(silent_ms, 2 * timeout_ms);

        check_at(question->all, MIN(now_ms + MAX(left_ms + 1, LEAST_PAUSE_MS), question->end_ms));
    }
}

static void on_tick(struct deadline *tick)
{
    struct silences *all = CONTAINER_OF(tick, struct silences, tick);
    const struct node_status *status = api_fresh_node_status(all->thread);

    all->due_ms = UINT64_MAX;
    for (struct link *link = queue_first(&all->questions); link != nullptr;
         link = queue_next(&all->questions, link)) {
        struct question *question = CONTAINER_OF(link, struct question, link);

        if (!question->is_answered) {
            check(question, status);
        }
    }
}

static enum body_progress read_body(struct body_source *source, size_t, struct buffer *bytes)
{
    struct question *question = CONTAINER_OF(source, struct question, source);

    if (!question->is_answered && !question->all->thread->is_draining) {
        return BODY_LATER;
    }
    buffer_append_format(bytes, "{\"silent_ms\":%" PRIu64 "}\n", question->silent_ms);
    return BODY_END;
}

static void close_body(struct body_source *source)
{
    struct question *question = CONTAINER_OF(source, struct question, source);
    struct silences *all = question->all;

    queue_remove(&question->link);
    free(question);
    if (queue_is_empty(&all->questions)) {
        deadline_disarm(&all->tick);
        all->thread->silences = nullptr;
        free(all);
    }
}

static struct silences *silences_of(struct api_thread *thread)
{
    if (thread->silences == nullptr) {
        thread->silences = memory_new_zeroed(1, sizeof *thread->silences);
        thread->silences->thread = thread;
        thread->silences->tick.on_due = on_tick;
        thread->silences->due_ms = UINT64_MAX;
        queue_init(&thread->silences->questions);
    }
    return thread->silences;
}

static void respond(struct request *request, uint32_t member)
{
    struct question *question = memory_new_zeroed(1, sizeof *question);
    struct response response = {.status = 200, .is_exact = true, .source = &question->source};

    question->source =
        (struct body_source){.size = BODY_SIZE_UNKNOWN, .read = read_body, .close = close_body};
    question->all = silences_of(request->thread);
    question->member = member;
    question->end_ms = api_now_ms(request->thread) + WAIT_MS;
    queue_push(&question->all->questions, &question->link);
    check(question, api_fresh_node_status(request->thread));
    response_header(&response, "X-Accel-Buffering", "no"); /* A proxy must pass on the head. */
    request_respond(request, &response);
}

static enum status read_member(struct input *input, uint32_t *member)
{
    static const char *const no_parameters[] = {nullptr};
    struct slice text = input->request->captures[0];
    bool is_valid = text.size == 2 * sizeof *member;

    for (size_t i = 0; is_valid && i < text.size; i++) {
        int digit = hex_digit(text.data[i]);

        is_valid = digit >= 0;
        *member = *member << 4 | (uint32_t)digit;
    }
    if (!is_valid) {
        return input_refuse(input, PROBLEM_INVALID_FIELD, "member",
                            "a member is named by the first 8 hexadecimal digits of its id");
    }
    return input_allow(input, no_parameters);
}

void silence_get(struct request *request)
{
    struct input input;
    uint32_t member = 0;

    input_init(&input, request);
    if (read_member(&input, &member) == STATUS_OK) {
        respond(request, member);
    } else {
        input_answer_refusal(&input);
    }
    input_close(&input);
}
