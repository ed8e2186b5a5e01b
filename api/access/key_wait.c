#include "api/access/key_wait.h"

#include <stdlib.h>

#include "api/access/key_refresher.h"
#include "api/input/consistency.h"
#include "api/thread/context.h"
#include "base/core/memory.h"

#define LOOK_MS 50U

struct key_wait {
    struct deadline deadline;
    struct request *request;
    reads_serve_cb serve;
    uint64_t until_ms;
};

static bool is_worth_waiting(const struct request *request, uint64_t until_ms)
{
    const struct api_thread *thread = request->thread;

    return !thread->is_draining && api_now_ms(request->thread) < until_ms &&
           key_refresher_fetches_before(thread->key_refresher, request->missed_revision, until_ms);
}

static void on_due(struct deadline *deadline)
{
    struct key_wait *wait = CONTAINER_OF(deadline, struct key_wait, deadline);

    if (is_worth_waiting(wait->request, wait->until_ms)) {
        deadlines_arm(&wait->request->thread->deadlines, deadline, LOOK_MS);
        return;
    }
    consistency_read(wait->request, wait->serve);
    free(wait);
}

void key_wait_then_read(struct request *request, reads_serve_cb serve)
{
    const uint64_t until_ms = api_now_ms(request->thread) + KEY_WAIT_MS;
    struct key_wait *wait;

    if (!is_worth_waiting(request, until_ms)) {
        consistency_read(request, serve);
        return;
    }
    wait = memory_new(sizeof *wait);
    *wait = (struct key_wait){
        .deadline.on_due = on_due, .request = request, .serve = serve, .until_ms = until_ms};
    deadlines_arm(&request->thread->deadlines, &wait->deadline, LOOK_MS);
}
