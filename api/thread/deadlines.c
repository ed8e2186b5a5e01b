#include "api/thread/deadlines.h"

#include "base/core/check.h"
#include "base/core/queue.h"

/* Calls of on_due() per turn of the loop. Thousands of clients can reach their limit at once, and
 * each gets an answer. */
#define MAX_DUE 256

static void on_timer(uv_timer_t *timer);

/* The timer may come when its deadline was disarmed long ago: then it waits for the next one. */
static void start_timer(struct deadlines *deadlines, uint64_t duration_ms)
{
    if (!uv_is_active((uv_handle_t *)&deadlines->timer) ||
        uv_timer_get_due_in(&deadlines->timer) > duration_ms) {
        CHECK(uv_timer_start(&deadlines->timer, on_timer, duration_ms, 0) == 0);
    }
}

static void on_timer(uv_timer_t *timer)
{
    struct deadlines *deadlines = timer->data;
    uint64_t now_ms = uv_now(timer->loop);
    struct heap_node *first;

    for (unsigned i = 0; (first = deadlines->armed.first) != NULL; i++) {
        struct deadline *deadline = CONTAINER_OF(first, struct deadline, node);

        if (first->key > now_ms || i == MAX_DUE) {
            start_timer(deadlines, first->key > now_ms ? first->key - now_ms : 1);
            return;
        }
        deadline_disarm(deadline);
        deadline->on_due(deadline);
    }
}

void deadlines_init(struct deadlines *deadlines, uv_loop_t *loop)
{
    CHECK(uv_timer_init(loop, &deadlines->timer) == 0);
    uv_unref((uv_handle_t *)&deadlines->timer);
    deadlines->timer.data = deadlines;
    deadlines->armed = (struct heap){0};
}

void deadlines_arm(struct deadlines *deadlines, struct deadline *deadline, uint64_t duration_ms)
{
    CHECK(deadline->deadlines == NULL);
    deadline->deadlines = deadlines;
    heap_add(&deadlines->armed, &deadline->node, uv_now(deadlines->timer.loop) + duration_ms);
    start_timer(deadlines, duration_ms);
}

void deadline_disarm(struct deadline *deadline)
{
    if (deadline->deadlines != NULL) {
        heap_remove(&deadline->deadlines->armed, &deadline->node);
        deadline->deadlines = NULL;
    }
}

void deadlines_close(struct deadlines *deadlines)
{
    CHECK(deadlines->armed.first == NULL);
    uv_close((uv_handle_t *)&deadlines->timer, NULL);
}
