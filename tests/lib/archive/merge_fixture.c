#include "tests/lib/archive/merge_fixture.h"

#include <pthread.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "tests/lib/base/deadline.h"
#include "tests/lib/base/patience.h"

/* --- Faults --- */

/* What the linker calls them: __real_ is the repository's, __wrap_ is ours. */
enum status __real_repository_create(struct repository *repository, const char *name,
                                     const struct repository_content *content, struct error *error);
enum status __real_repository_read(struct repository *repository, const char *name, uint64_t offset,
                                   size_t size, struct buffer *bytes, struct error *error);
enum status __real_repository_remove(struct repository *repository, const char *name,
                                     struct error *error);
enum status __wrap_repository_create(struct repository *repository, const char *name,
                                     const struct repository_content *content, struct error *error);
enum status __wrap_repository_read(struct repository *repository, const char *name, uint64_t offset,
                                   size_t size, struct buffer *bytes, struct error *error);
enum status __wrap_repository_remove(struct repository *repository, const char *name,
                                     struct error *error);

/* From the nth call on, counted from 1, all fail, as if the node was gone; 0: none does. The first
 * one that fails is done, if answers are lost. */
static atomic_uint fault_from;
static atomic_uint n_calls;
static atomic_bool answers_are_lost;
static pthread_t main_thread;
atomic_uint merge_fixture_removal_ms;
atomic_uint merge_fixture_removal_gate;
atomic_uint merge_fixture_n_removed;

void merge_fixture_arm(unsigned nth, bool loses_answers)
{
    fault_from = 0;
    n_calls = 0;
    answers_are_lost = loses_answers;
    fault_from = nth;
}

bool merge_fixture_has_struck(void)
{
    return fault_from != 0 && n_calls >= fault_from;
}

enum fault { FAULT_NONE, FAULT_BEFORE, FAULT_AFTER };

static enum fault next_fault(void)
{
    bool is_ours = pthread_equal(pthread_self(), main_thread) != 0; /* Only looks. */
    unsigned from = is_ours ? 0 : fault_from;
    unsigned n = from == 0 ? 0 : ++n_calls;

    if (n < from || from == 0) {
        return FAULT_NONE;
    }
    return n == from && answers_are_lost ? FAULT_AFTER : FAULT_BEFORE;
}

static enum status gone(struct error *error)
{
    return error_set(error, STATUS_IO, "the repository is gone");
}

enum status __wrap_repository_create(struct repository *repository, const char *name,
                                     const struct repository_content *content, struct error *error)
{
    enum fault fault = next_fault();

    if (fault == FAULT_BEFORE) {
        return gone(error);
    }
    if (fault == FAULT_AFTER) {
        (void)__real_repository_create(repository, name, content, error); /* Nobody knows. */
        return error_set(error, STATUS_UNCERTAIN, "no answer came");
    }
    return __real_repository_create(repository, name, content, error);
}

enum status __wrap_repository_read(struct repository *repository, const char *name, uint64_t offset,
                                   size_t size, struct buffer *bytes, struct error *error)
{
    return next_fault() != FAULT_NONE
               ? gone(error)
               : __real_repository_read(repository, name, offset, size, bytes, error);
}

static bool is_gate_open(void *data)
{
    unsigned gate = merge_fixture_removal_gate;

    (void)data;
    return gate == 0 || merge_fixture_n_removed < gate;
}

enum status __wrap_repository_remove(struct repository *repository, const char *name,
                                     struct error *error)
{
    enum fault fault = next_fault();

    merge_fixture_n_removed++;
    (void)await_condition(is_gate_open, NULL); /* The test fails by its own limit. */
    pause_ms(merge_fixture_removal_ms);
    if (fault == FAULT_AFTER) {
        (void)__real_repository_remove(repository, name, error); /* Nobody knows. */
    }
    return fault != FAULT_NONE ? gone(error) : __real_repository_remove(repository, name, error);
}

/* --- A chain to merge --- */

int merge_fixture_setup(void **state)
{
    struct archive_fixture *f;
    int rv = archive_fixture_setup(state);

    main_thread = pthread_self();
    f = *state;
    f->options.schedule.merge_ms = MERGE_FIXTURE_RANGE_MS;
    f->options.schedule.verify_ms = UINT64_MAX;
    return rv;
}

int merge_fixture_teardown(void **state)
{
    merge_fixture_arm(0, false);
    merge_fixture_removal_ms = 0;
    merge_fixture_removal_gate = 0;
    return archive_fixture_teardown(state);
}

/* Deltas go at once when they are merged. */
void merge_fixture_keep_nothing_twice(struct archive_fixture *f)
{
    f->options.retention = retention_of_days(30);
    f->options.retention.grace_ms = 0;
    f->options.schedule.prune_ms = 1;
}

void merge_fixture_make_deltas(struct archive_fixture *f, unsigned n)
{
    for (unsigned i = 0; i < n; i++) {
        archive_fixture_go_on(f, MERGE_FIXTURE_PER_DELTA);
        archive_fixture_catch_up(f);
    }
}

/* What is younger than two ranges waits, by indexes and with some room. */
#define YOUNG (3 * MERGE_FIXTURE_PER_DELTA * MERGE_FIXTURE_PER_MERGED)

/* How many deltas are old and in no merged one, and how many are in one; false: it could not be
 * read, as something went while it was looked at. */
bool merge_fixture_count_deltas(struct archive_fixture *f, unsigned *n_unmerged, unsigned *n_merged)
{
    struct catalog catalog;
    char base[NAMES_BASE_BYTES];

    names_base(ARCHIVE_FIXTURE_CLUSTER, repository_is_local(f->repository) ? 7 : 0, base);
    if (catalog_load(f->repository, base, f->options.keys, &catalog, &f->error) != STATUS_OK) {
        return false;
    }
    *n_unmerged = 0;
    *n_merged = 0;
    for (size_t i = 0; i < catalog.n_deltas; i++) {
        const struct catalog_delta *delta = &catalog.deltas[i];

        *n_merged += delta->merged_ms != 0 ? 1 : 0;
        *n_unmerged +=
            delta->merged_ms == 0 && delta->first_index + YOUNG < catalog.last_index ? 1 : 0;
    }
    catalog_close(&catalog);
    return true;
}

/* And nothing is there twice. */
bool merge_fixture_is_pruned(void *data)
{
    unsigned n_unmerged;
    unsigned n_merged;

    return merge_fixture_count_deltas(data, &n_unmerged, &n_merged) && n_unmerged == 0 &&
           n_merged == 0;
}

void merge_fixture_check_points(struct archive_fixture *f, unsigned n, uint64_t random)
{
    for (unsigned i = 0; i < n; i++) {
        const struct archive_fixture_point *point = &f->points[random_next(&random) % f->n_points];

        archive_fixture_check_restore(f, point->revision, UINT64_MAX, point);
        archive_fixture_check_restore(f, UINT64_MAX, point->time_ms, point);
    }
    archive_fixture_check_latest(f);
}
