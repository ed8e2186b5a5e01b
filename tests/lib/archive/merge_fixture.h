/* An archive whose deltas are short and soon merged, on a repository that fails when it is told to.
 * A program with it is linked with --wrap for the three calls. */
#ifndef HOLDFAST_TESTS_MERGE_FIXTURE_H
#define HOLDFAST_TESTS_MERGE_FIXTURE_H

#include <stdatomic.h>

#include "tests/lib/archive/archive_fixture.h"

/* Deltas of five entries each; so many of them are merged. */
#define MERGE_FIXTURE_PER_DELTA  5u
#define MERGE_FIXTURE_PER_MERGED 4u
#define MERGE_FIXTURE_RANGE_MS                                                                     \
    (MERGE_FIXTURE_PER_DELTA * MERGE_FIXTURE_PER_MERGED * ARCHIVE_FIXTURE_ENTRY_MS)

extern atomic_uint merge_fixture_removal_ms; /* That one takes. */
/* The removal with this number waits until the number is raised; 0: none waits. */
extern atomic_uint merge_fixture_removal_gate;
extern atomic_uint merge_fixture_n_removed;

/* For a struct archive_fixture. */
int merge_fixture_setup(void **state);
int merge_fixture_teardown(void **state);

/* From the @nth read, creation or removal on, counted from 1, all fail, as if the node was gone; 0:
 * none does. The first one that fails is done, if answers are lost. Those of the main thread do not
 * count. */
void merge_fixture_arm(unsigned nth, bool loses_answers);
bool merge_fixture_has_struck(void);

/* Deltas go at once when they are merged. */
void merge_fixture_keep_nothing_twice(struct archive_fixture *f);

void merge_fixture_make_deltas(struct archive_fixture *f, unsigned n);

/* How many deltas are old and in no merged one, and how many are in one; false: it could not be
 * read, as something went while it was looked at. */
bool merge_fixture_count_deltas(struct archive_fixture *f, unsigned *n_unmerged,
                                unsigned *n_merged);

/* All that is old was merged, and nothing is there twice. @data is the fixture. */
bool merge_fixture_is_pruned(void *data);

/* Restore @n points that are drawn, and the latest. */
void merge_fixture_check_points(struct archive_fixture *f, unsigned n, uint64_t random);

#endif
