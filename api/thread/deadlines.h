/* The time limits of one api thread, on one timer.
 *
 * On the thread of the loop. A deadline is embedded in what waits, zeroed at first. */
#ifndef HOLDFAST_API_DEADLINES_H
#define HOLDFAST_API_DEADLINES_H

#include <stdbool.h>
#include <uv.h>

#include "base/core/heap.h"

struct deadline {
    void (*on_due)(struct deadline *deadline); /* Set by the owner. Disarmed when it runs. */
    /* Private. */
    struct heap_node node;
    struct deadlines *deadlines; /* NULL: it is not armed. */
};

struct deadlines {
    /* Private. */
    uv_timer_t timer;
    struct heap armed; /* By the time when they are due. */
};

void deadlines_init(struct deadlines *deadlines, uv_loop_t *loop);

/* Call on_due() in @duration_ms. */
void deadlines_arm(struct deadlines *deadlines, struct deadline *deadline, uint64_t duration_ms);

/* Does nothing if it is not armed. */
void deadline_disarm(struct deadline *deadline);

/* Nothing may be armed. The handle closes with the loop's next turn. */
void deadlines_close(struct deadlines *deadlines);

#endif
