#include "storage/machine/catch_up.h"

#include <inttypes.h>
#include <pthread.h>
#include <stdlib.h>

#include "base/core/check.h"
#include "base/core/memory.h"
#include "base/os/clock.h"

/* How often wait_for_work() checks whether the applier has failed. A failed applier never
 * completes the pending work, so it would never signal the waiting thread. */
#define POLL_MS 100u

struct catch_up {
    struct applier *applier;
    pthread_mutex_t mutex; /* Protects the fields below. */
    pthread_cond_t is_idle;
    size_t n_pending;
    uint64_t differing_index; /* First index with a hash mismatch; 0 if none. */
};

struct work {
    struct applied applied;
    struct catch_up *catch_up;
    uint64_t hash[2]; /* The other member's state hash after this step. */
};

/* True on a hash mismatch. The hashes are comparable only if the state is exactly at the step's
 * index: log entries that were still queued may already have taken it further. */
static bool differs(const struct work *work)
{
    const struct applied *applied = &work->applied;

    return applied->kind != APPLIED_DURABLE && applied->state_index == applied->index &&
           (applied->state_hash[0] != work->hash[0] || applied->state_hash[1] != work->hash[1]);
}

/* Runs on the apply thread. */
static void on_done(struct applied *applied)
{
    struct work *work = CONTAINER_OF(applied, struct work, applied);
    struct catch_up *catch_up = work->catch_up;
    uint64_t differing_index = differs(work) ? applied->index : 0;

    buffer_close(&applied->entry);
    free(work);
    CHECK(pthread_mutex_lock(&catch_up->mutex) == 0);
    if (catch_up->differing_index == 0) {
        catch_up->differing_index = differing_index;
    }
    if (--catch_up->n_pending == 0) {
        CHECK(pthread_cond_signal(&catch_up->is_idle) == 0);
    }
    CHECK(pthread_mutex_unlock(&catch_up->mutex) == 0);
}

static void push(struct catch_up *catch_up, enum applied_kind kind, const struct step *step)
{
    struct work *work = memory_new(sizeof *work);

    *work = (struct work){
        .applied = {.kind = kind, .index = step->index, .term = step->term, .on_done = on_done},
        .catch_up = catch_up,
        .hash = {step->hash[0], step->hash[1]},
    };
    buffer_append_slice(&work->applied.entry, step->entry);
    CHECK(pthread_mutex_lock(&catch_up->mutex) == 0);
    catch_up->n_pending++;
    CHECK(pthread_mutex_unlock(&catch_up->mutex) == 0);
    applier_push(catch_up->applier, &work->applied);
}

static enum status wait_for_work(struct catch_up *catch_up, struct error *error)
{
    uint64_t differing_index;
    size_t n_pending;

    CHECK(pthread_mutex_lock(&catch_up->mutex) == 0);
    while (catch_up->n_pending > 0 && !applier_has_failed(catch_up->applier)) {
        /* The loop rechecks its condition, so a timeout needs no handling. */
        (void)clock_condition_wait_ms(&catch_up->is_idle, &catch_up->mutex, POLL_MS);
    }
    n_pending = catch_up->n_pending;
    differing_index = catch_up->differing_index;
    catch_up->differing_index = 0;
    CHECK(pthread_mutex_unlock(&catch_up->mutex) == 0);
    if (n_pending > 0) {
        return error_set(error, STATUS_CANCELED, "execution has failed");
    }
    if (differing_index != 0) {
        return error_set(error, STATUS_MISMATCH, "the state hashes differ at index %" PRIu64,
                         differing_index);
    }
    return STATUS_OK;
}

struct catch_up *catch_up_open(struct applier *applier)
{
    struct catch_up *catch_up = memory_new_zeroed(1, sizeof *catch_up);

    catch_up->applier = applier;
    CHECK(pthread_mutex_init(&catch_up->mutex, NULL) == 0);
    clock_condition_init(&catch_up->is_idle);
    return catch_up;
}

uint64_t catch_up_index(const struct catch_up *catch_up)
{
    struct applier_visible visible;

    applier_visible(catch_up->applier, &visible);
    return visible.index;
}

enum status catch_up_check(struct slice steps, uint64_t after, uint64_t *last_index,
                           struct error *error)
{
    struct step step;

    while (steps.size > 0) {
        if (step_take(&steps, &step) != STATUS_OK || step.first_index != after + 1) {
            return error_set(error, STATUS_CORRUPT,
                             "the log entry after index %" PRIu64 " is damaged or missing", after);
        }
        after = step.index;
    }
    *last_index = after;
    return STATUS_OK;
}

enum status catch_up_execute(struct catch_up *catch_up, struct slice steps, struct error *error)
{
    struct step step;

    while (step_take(&steps, &step) == STATUS_OK) {
        push(catch_up, step.entry.size > 0 ? APPLIED_ENTRY : APPLIED_SKIP, &step);
    }
    return wait_for_work(catch_up, error);
}

enum status catch_up_flush(struct catch_up *catch_up, struct error *error)
{
    push(catch_up, APPLIED_DURABLE, &(struct step){.index = catch_up_index(catch_up)});
    return wait_for_work(catch_up, error);
}

void catch_up_close(struct catch_up *catch_up)
{
    if (catch_up == NULL) {
        return;
    }
    CHECK(pthread_cond_destroy(&catch_up->is_idle) == 0);
    CHECK(pthread_mutex_destroy(&catch_up->mutex) == 0);
    free(catch_up);
}
