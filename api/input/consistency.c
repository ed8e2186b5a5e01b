#include "api/input/consistency.h"

#include "api/input/params.h"

void consistency_read(struct request *request, reads_serve_cb serve)
{
    enum consistency consistency = CONSISTENCY_LINEARIZABLE;
    uint64_t min_revision = 0;

    if (request->n_parameters > 0) {
        struct input input;
        enum status status;

        input_init(&input, request);
        status = param_consistency(&input, &consistency, &min_revision);
        if (status != STATUS_OK) {
            input_answer_refusal(&input);
        }
        input_close(&input);
        if (status != STATUS_OK) {
            return;
        }
    }
    if (consistency == CONSISTENCY_STALE) {
        reads_stale(request, min_revision, serve);
    } else {
        reads_linearizable(request, serve);
    }
}
