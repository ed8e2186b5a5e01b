/* Random API requests for all routes. They use so few ids that they collide in every
 * order. Most are valid and carry the current epochs; some have stale epochs or extreme numbers. */
#ifndef HOLDFAST_TESTS_LIB_RANDOM_REQUESTS_H
#define HOLDFAST_TESTS_LIB_RANDOM_REQUESTS_H

#include "base/core/buffer.h"
#include "storage/state/view.h"

/* Zero it, then call random_requests_seed(). */
struct random_requests {
    /* The last request. The buffers end with NUL, and an empty body means that there is none. */
    unsigned kind; /* Below random_requests_kinds(). */
    struct buffer method;
    struct buffer target;
    struct buffer headers;
    struct buffer body;
    /* Private. */
    uint64_t random;
    uint64_t left_out; /* Bit kind % 64: this seed rarely makes that kind. */
    struct view *view;
    const char *ns; /* The ids that were chosen last, to which epochs refer. */
    const char *agent;
    const char *instance;
    const char *session;
    const char *task;
};

void random_requests_seed(struct random_requests *r, uint64_t seed);
void random_requests_close(struct random_requests *r);

/* Make the next request, with the epochs that @view shows. */
void random_requests_next(struct random_requests *r, struct view *view);

/* A number below @n, from the same sequence. */
uint64_t random_requests_below(struct random_requests *r, uint64_t n);

unsigned random_requests_kinds(void);
/* The pattern of the target of a kind, for messages. */
const char *random_requests_target(unsigned kind);

#endif
