/* GET /v1/snapshot: an image of the whole state.
 *
 * 1. A read as any other finds out which index this node must have executed, and waits for that.
 * 2. With max_age_ms, a full backup that is recent enough is the response: see archives.c.
 * 3. Otherwise it is an image of that index or a later one: see images.c. */
#include "api/admin/archives.h"
#include "api/admin/handlers.h"
#include "api/admin/images.h"
#include "api/http/problem.h"
#include "api/input/consistency.h"
#include "api/input/duration.h"
#include "api/thread/context.h"
#include "api/thread/reads.h"

#define MAX_AGE "max_age_ms"

/* False if the parameter is absent or invalid. */
static bool read_max_age(const struct request *request, uint64_t *ms)
{
    struct slice text;

    return request_parameter(request, MAX_AGE, &text) &&
           duration_of_text(text, (struct duration_range){.most_ms = LIMIT_TTL_MS}, ms);
}

/* False: the request was answered. */
static bool check_max_age(struct request *request)
{
    struct slice text;
    uint64_t ms;

    if (!request_parameter(request, MAX_AGE, &text)) {
        return true;
    }
    if (!read_max_age(request, &ms)) {
        request_fail_field(request, PROBLEM_INVALID_FIELD, MAX_AGE,
                           MAX_AGE " must be a number of milliseconds from 0 to %llu",
                           LIMIT_TTL_MS);
        return false;
    }
    if (request_parameter(request, "min_revision", &text)) {
        request_fail_field(request, PROBLEM_INVALID_FIELD, MAX_AGE,
                           MAX_AGE " cannot be combined with min_revision");
        return false;
    }
    return true;
}

static void on_view(struct request *request, struct view *view)
{
    uint64_t ms;

    if (!read_max_age(request, &ms) || !archives_answer_recent(request, view, ms)) {
        images_ask_of_state(request, node_spools(request->thread->node), "", view);
    }
}

void snapshot_get(struct request *request)
{
    static const char *const names[] = {"consistency", "min_revision", MAX_AGE, NULL};

    if (request_allows_parameters(request, names) && check_max_age(request) &&
        !images_answer_named(request, node_spools(request->thread->node), "")) {
        consistency_read(request, on_view);
    }
}
