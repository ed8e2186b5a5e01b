/* GET /v1/snapshot: an image of the whole state, from a file that is made for it.
 *
 * 1. A read as any other finds out which index this node must have executed, and waits for that.
 * 2. An image of that index or a later one is the answer: see images.c. */
#include "api/admin/handlers.h"
#include "api/admin/images.h"
#include "api/input/consistency.h"
#include "api/thread/context.h"
#include "api/thread/reads.h"

/* The state may be looked at. */
static void on_view(struct request *request, struct view *view)
{
    images_ask_of_state(request, node_spools(request->thread->node), "", view);
}

void snapshot_get(struct request *request)
{
    static const char *const names[] = {"consistency", "min_revision", NULL};

    if (request_allows_parameters(request, names) &&
        !images_answer_named(request, node_spools(request->thread->node), "")) {
        consistency_read(request, on_view);
    }
}
