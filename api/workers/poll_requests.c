/* The handling of a poll request:
 *
 * 1. The poll renews the instance's lease (raft/protocols/timekeeper.h). A linearizable read then
 *    checks whether it has anything to return or change. If the poll completes tasks, or the local
 *    state already has a task for it, the read is skipped and step 2 follows.
 * 2. If there is work, the poll is submitted to the Raft log, which assigns each task to one
 *    instance.
 * 3. Otherwise it waits with the agent's other polls (polls.c) until there is work for step 2. */
#include "api/access/access.h"
#include "api/dispatch/write.h"
#include "api/input/conditions.h"
#include "api/input/consistency.h"
#include "api/input/params.h"
#include "api/render/page.h"
#include "api/render/render.h"
#include "api/render/render_tasks.h"
#include "api/thread/context.h"
#include "api/thread/node_status.h"
#include "api/thread/reads.h"
#include "api/workers/handlers.h"
#include "api/workers/polls.h"
#include "api/workers/worker_fields.h"
#include "base/core/memory.h"
#include "base/text/grammar.h"
#include "storage/tasks/task_view.h"

/* --- Reading a request --- */

static enum status read_poll(struct input *input, struct poll_operation *poll, uint64_t *wait_ms)
{
    static const char *const names[] = {NULL};
    const json_t *object;
    enum status status = input_allow(input, names);

    *wait_ms = 0;
    poll->agent_id = input->request->captures[0];
    poll->instance_id = input->request->captures[1];
    if (status == STATUS_OK &&
        !(grammar_is_id(poll->agent_id) && grammar_is_id(poll->instance_id))) {
        return input_refuse(input, PROBLEM_INVALID_FIELD, "instance",
                            "an id must be 1 to %u letters (A-Z, a-z), digits or . _ : @ -",
                            LIMIT_ID_BYTES);
    }
    if (status == STATUS_OK) {
        status = input_object(input, false, worker_fields_poll_outline, &object);
    }
    if (status == STATUS_OK) {
        status = worker_fields_poll(input, object, poll, wait_ms);
    }
    /* A result is stored even on a full disk, so a long queue would overfill it. */
    if (api_node_status(input->request->thread)->storage_full) {
        poll->take = 0;
    }
    return status;
}

static enum status poll_operation(struct input *input, struct operation *operation)
{
    uint64_t wait_ms;

    operation->kind = OPERATION_POLL;
    return read_poll(input, &operation->poll, &wait_ms);
}

void poll_submit(struct request *request)
{
    /* Recheck the rights: the token may have changed while the poll waited. */
    if (access_allow(request, request->right)) {
        request->on_written = polls_wait_if_empty;
        write_request(request, poll_operation, WRITE_ANSWER_ROW);
    }
}

bool poll_is_outdated(struct request *request, struct view *view, uint64_t namespace_id)
{
    struct poll_operation given = {0};
    struct poll_view found;
    struct input input;
    uint64_t wait_ms;
    bool is_outdated;

    input_init(&input, request);
    is_outdated = read_poll(&input, &given, &wait_ms) != STATUS_OK ||
                  view_poll(view, namespace_id, &given, &found) != STATUS_OK ||
                  (found.outlook != POLL_WAITS && !found.can_take);
    input_close(&input);
    return is_outdated;
}

/* --- Responses --- */

void poll_answer_nothing(struct request *request)
{
    struct response response = {.status = 200};

    (void)render_polled(&response.body, slice_of(NULL, 0)); /* An empty list is valid. */
    request_respond(request, &response);
}

static void refuse_fenced(struct request *request, uint64_t epoch)
{
    struct response response = {0};

    problem_begin(&response, PROBLEM_FENCED,
                  "another process has registered under this name; this process should exit");
    problem_number(&response, "epoch", epoch);
    problem_end(&response);
    request_respond(request, &response);
}

/* --- Waiting, or submitting to the log --- */

/* Allocate the poll's wait state as request->state. A poll that is submitted to the Raft log
 * needs it too, because it waits if it gets no task. */
static struct poll *keep(struct request *request, const struct poll_operation *given,
                         uint64_t wait_ms)
{
    struct poll *poll = memory_new_zeroed(1, sizeof *poll);

    poll->request = request;
    poll->epoch = given->epoch;
    poll->take = given->take;
    poll->since_ms = api_now_ms(request->thread);
    poll->until_ms = poll->since_ms + wait_ms;
    request->state = poll;
    return poll;
}

/* Wait for at most a third of the lease, so that the next poll renews it in time. */
static void limit_wait(struct poll *poll, uint64_t ttl_ms)
{
    if (poll->until_ms > poll->since_ms + ttl_ms / 3) {
        poll->until_ms = poll->since_ms + ttl_ms / 3;
    }
}

/* Submit the poll to the Raft log. */
static void take(struct input *input, struct operation *operation, uint64_t wait_ms)
{
    (void)keep(input->request, &operation->poll, wait_ms);
    input->request->on_written = polls_wait_if_empty;
    write_operation(input, operation, WRITE_ANSWER_ROW);
}

static void wait_or_answer(struct poll *poll, const struct poll_operation *given, struct view *view,
                           const struct poll_view *found, uint64_t namespace_id)
{
    struct request *request = poll->request;

    if (poll->until_ms <= api_now_ms(request->thread) || request->thread->is_draining) {
        poll_answer_nothing(request);
        return;
    }
    polls_wait(poll, given, view, namespace_id, found->next_start_ms);
}

static void look(struct input *input, struct view *view, struct operation *operation,
                 uint64_t wait_ms)
{
    struct request *request = input->request;
    struct poll_view found;
    struct poll *poll;
    struct namespace_row ns;
    enum status status;

    if (!page_namespace(request, view, &ns)) {
        return;
    }
    status = view_poll(view, ns.id, &operation->poll, &found);
    if (status != STATUS_OK) {
        page_fail(request, view, status);
        return;
    }
    switch (found.outlook) {
    case POLL_IS_UNKNOWN:
        page_fail(request, view, STATUS_NOT_FOUND);
        return;
    case POLL_IS_FENCED:
        refuse_fenced(request, found.epoch);
        return;
    case POLL_HAS_WORK:
        take(input, operation, wait_ms);
        return;
    case POLL_WAITS:
        poll = keep(request, &operation->poll, wait_ms);
        limit_wait(poll, found.ttl_ms);
        wait_or_answer(poll, &operation->poll, view, &found, ns.id);
        return;
    }
}

/* True if the local state has a task for this poll. No linearizable read is needed then, because
 * the Raft log decides which instance gets the task. */
static bool sees_task(struct request *request, const struct poll_operation *given)
{
    struct view *view = reads_view_begin(request->thread->reads);
    struct poll_view found = {.can_take = false};
    struct namespace_row ns;
    bool can_take;

    if (view == NULL) {
        return false;
    }
    can_take = view_namespace(view, request->ns, &ns) == STATUS_OK &&
               view_poll(view, ns.id, given, &found) == STATUS_OK && found.can_take;
    reads_view_end(request->thread->reads);
    return can_take;
}

static void poll_from(struct request *request, struct view *view)
{
    struct operation operation = {.kind = OPERATION_POLL};
    struct input input;
    uint64_t wait_ms;

    input_init(&input, request);
    if (read_poll(&input, &operation.poll, &wait_ms) != STATUS_OK ||
        conditions_finish(&input, &operation) != STATUS_OK) {
        input_answer_refusal(&input);
    } else if (view != NULL) {
        look(&input, view, &operation, wait_ms);
    } else {
        /* Renew first: the leader must get the renewal before the read that confirms the poll. */
        node_renew_lease(request->thread->node, operation.poll.epoch);
        if (operation.poll.n_done > 0 || sees_task(request, &operation.poll)) {
            take(&input, &operation, wait_ms);
        } else {
            consistency_read(request, poll_from);
        }
    }
    input_close(&input);
}

void instance_poll(struct request *request)
{
    poll_from(request, NULL);
}

/* Look up the poll's namespace, and limit its wait by the instance's lease. Returns false if a
 * lookup fails or no time is left. */
static bool find_wait(struct view *view, struct poll *poll, uint64_t *namespace_id)
{
    const struct request *request = poll->request;
    struct instance_row instance;
    struct namespace_row ns;

    if (view_namespace(view, request->ns, &ns) != STATUS_OK ||
        view_instance(view, ns.id, request->captures[0], request->captures[1], &instance) !=
            STATUS_OK) {
        return false;
    }
    *namespace_id = ns.id;
    limit_wait(poll, instance.ttl_ms);
    return poll->until_ms > api_now_ms(request->thread);
}

static bool wait_again(struct poll *poll, struct view *view)
{
    struct poll_operation given = {0};
    uint64_t namespace_id;
    struct input input;
    uint64_t wait_ms;
    bool waits;

    input_init(&input, poll->request);
    waits =
        find_wait(view, poll, &namespace_id) && read_poll(&input, &given, &wait_ms) == STATUS_OK;
    if (waits) {
        poll->take = given.take;
        polls_wait_again(poll, &given, view, namespace_id);
    }
    input_close(&input);
    return waits;
}

bool polls_wait_if_empty(struct request *request, struct response *response)
{
    struct api_thread *thread = request->thread;
    struct poll *poll = request->state;
    struct view *view;
    struct slice key;
    bool waits;

    /* A poll with an Idempotency-Key must not wait again. Its response is now stored under that
     * key, so submitting it again would return the same response, and never a task. */
    if (request_header(request, "idempotency-key", &key)) {
        return false;
    }
    if (poll == NULL || !response->is_empty_poll || thread->is_draining ||
        api_now_ms(thread) >= poll->until_ms) {
        return false;
    }
    view = reads_view_begin(thread->reads);
    if (view == NULL) {
        return false;
    }
    waits = wait_again(poll, view);
    if (waits) {
        response_close(response);
    }
    reads_view_end(thread->reads);
    return waits;
}
