#include "api/thread/late_refusal.h"

#include <stdlib.h>

#include "api/http/problem.h"
#include "api/thread/context.h"
#include "base/core/memory.h"

/* The delay of a refusal. It stalls the connection on which a flooding client sent the request,
 * which leaves more time for other clients. */
#define REFUSAL_MS 100

struct refused {
    struct deadline deadline;
    struct request *request;
    struct response response;
};

static void on_due(struct deadline *deadline)
{
    struct refused *refused = CONTAINER_OF(deadline, struct refused, deadline);

    request_respond(refused->request, &refused->response);
    free(refused);
}

void late_respond(struct request *request, struct response *response)
{
    struct refused *refused = memory_new_zeroed(1, sizeof *refused);

    refused->request = request;
    refused->response = *response;
    refused->deadline.on_due = on_due;
    deadlines_arm(&request->thread->deadlines, &refused->deadline, REFUSAL_MS);
}

void late_refusal(struct request *request, uint64_t wait_ms, const char *detail)
{
    struct response response = {0};

    problem_begin_later(&response, PROBLEM_RATE_LIMITED,
                        wait_ms > REFUSAL_MS ? wait_ms - REFUSAL_MS : 1, "%s", detail);
    problem_end(&response);
    late_respond(request, &response);
}
