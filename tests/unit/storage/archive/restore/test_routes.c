/* Restores and state transfers take the same routes through overlapping, damaged and incomplete
 * chains. */
#include <inttypes.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "storage/archive/backup/merge.h"
#include "storage/archive/feed/chain_reader.h"
#include "tests/lib/archive/archive_fixture.h"
#include "tests/lib/archive/archive_harm.h"
#include "tests/lib/base/patience.h"

#define DELTAS 6U
#define NODE   7U /* Of the fixture's chain. */

/* A full backup and six incremental ones, of three entries each. */
struct chain {
    char base[NAMES_BASE_BYTES];
    uint64_t first[DELTAS];
    struct archive_fixture_point before[DELTAS + 1]; /* The state before each, and at the end. */
};

static struct archive_fixture_point last_point(const struct archive_fixture *f)
{
    return f->points[f->n_points - 1];
}

static void make_chain(struct archive_fixture *f, struct chain *chain)
{
    names_base(f->cluster_id, NODE, chain->base);
    f->options.schedule.merge_ms = UINT64_MAX;
    archive_fixture_go_on(f, 3);
    for (unsigned i = 0; i <= DELTAS; i++) {
        archive_fixture_open_archiver(f);
        archive_fixture_await_first_full(f);
        archive_fixture_catch_up(f);
        archive_fixture_close_archiver(f);
        chain->before[i] = last_point(f);
        if (i < DELTAS) {
            chain->first[i] = f->state->index + 1;
            archive_fixture_go_on(f, 3);
        }
    }
}

static void merge_deltas(struct archive_fixture *f, const struct chain *chain, unsigned first,
                         unsigned last, char name[NAMES_BYTES])
{
    const struct merge_options options = {
        .repository = f->repository, .base = chain->base, .work_directory = f->work_path};
    struct merge *merge;
    uint64_t bytes;

    assert_int_equal(merge_open(&options, &merge, &f->error), STATUS_OK);
    for (unsigned i = first; i <= last; i++) {
        assert_int_equal(merge_add(merge, chain->first[i], &f->error), STATUS_OK);
    }
    assert_int_equal(merge_create(merge, 1, &bytes, &f->error), STATUS_OK);
    merge_close(merge);
    names_merged(chain->base, chain->first[first], chain->before[last + 1].index, 1, name);
}

static enum harm_kind harm_of(char letter)
{
    switch (letter) {
    case 'h':
        return HARM_HEADER;
    case 'x':
        return HARM_CONTENT;
    case 'u':
        return HARM_VERSION;
    default:
        return HARM_REMOVAL;
    }
}

static enum status on_step(void *data, const struct step *step, struct error *error)
{
    uint64_t *index = data;

    (void)error;
    assert_int_equal(step->first_index, *index + 1);
    *index = step->index;
    return STATUS_OK;
}

static uint64_t transfer(struct archive_fixture *f, const struct chain *chain)
{
    struct chain_reader reader = {.repository = f->repository};
    uint64_t index = chain->before[0].index;

    memcpy(reader.base, chain->base, sizeof reader.base);
    archive_fixture_load(f, &reader.catalog);
    assert_int_equal(chain_reader_steps(&reader, index, on_step, &index, &f->error), STATUS_OK);
    catalog_close(&reader.catalog);
    return index;
}

static void expect_last_point(struct archive_fixture *f, const struct archive_fixture_point *point)
{
    struct restore_facts facts;
    char words[64];

    assert_int_not_equal(archive_fixture_restore(f, UINT64_MAX, UINT64_MAX, &facts), STATUS_OK);
    (void)snprintf(words, sizeof words, "revision %" PRIu64, point->revision);
    if (strstr(f->error.text, words) == NULL) {
        fail_msg("\"%s\" does not name %s", f->error.text, words);
    }
    archive_fixture_check_restore(f, point->revision, UINT64_MAX, point);
}

static void both_get_equally_far(void **state)
{
    /* A letter for each object: intact (.), removed (-), with a damaged header (h) or content (x),
     * or from a later version (u). A merged one has the numbers of its first and last delta too. */
    static const struct {
        const char *deltas;
        const char *merged;
        unsigned reach; /* So many deltas can be read. */
    } cases[] = {
        {"......", "", 6},       {"-----.", "04.", 6},    {"------", "02.13.35.", 6},
        {"---...", "02.01x", 6}, {"......", "03h", 6},    {"......", "03x", 6},
        {"......", "03u", 6},    {"......", "05x", 6},    {".--...", "03x12.", 6},
        {"..x...", "13.", 6},    {"....-h", "45.", 6},    {"--..--", "01.15h45.", 6},
        {"-.....", "", 0},       {"..-...", "", 2},       {"..h...", "", 2},
        {"..x...", "", 2},       {"..u...", "", 2},       {".....h", "", 5},
        {".....x", "", 5},       {".....u", "", 5},       {"..--..", "23x", 2},
        {"...---", "35h", 3},    {"---x..", "01.12.", 3},
    };
    struct archive_fixture *f = *state;
    struct archive_fixture_object *objects;
    char name[NAMES_BYTES];
    struct chain chain;
    size_t n;

    make_chain(f, &chain);
    objects = archive_fixture_read_objects(f, &n);
    assert_int_equal(n, 2 + DELTAS);
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        const struct archive_fixture_point *reached = &chain.before[cases[i].reach];

        for (const char *merged = cases[i].merged; *merged != '\0'; merged += 3) {
            merge_deltas(f, &chain, (unsigned)(merged[0] - '0'), (unsigned)(merged[1] - '0'), name);
            if (merged[2] != '.') {
                archive_harm(f->repository, name, harm_of(merged[2]));
            }
        }
        for (unsigned k = 0; k < DELTAS; k++) {
            names_delta(chain.base, chain.first[k], name);
            if (cases[i].deltas[k] != '.') {
                archive_harm(f->repository, name, harm_of(cases[i].deltas[k]));
            }
        }
        if (transfer(f, &chain) != reached->index) {
            fail_msg("a transfer of %s %s ends elsewhere", cases[i].deltas, cases[i].merged);
        }
        if (cases[i].reach == DELTAS) {
            archive_fixture_check_latest(f);
        } else {
            expect_last_point(f, reached);
        }
        archive_harm_reset(f->repository, objects, n);
    }
    archive_fixture_forget_objects(objects, n);
}

/* Gives the name of its only segment. */
static void make_full(struct archive_fixture *f, char segment[NAMES_BYTES])
{
    archive_fixture_open_archiver(f);
    names_segment(archive_fixture_ask(f).last_full.directory, 0, segment);
    archive_fixture_close_archiver(f);
}

static void older_full_backups_are_tried_in_turn(void **state)
{
    struct archive_fixture *f = *state;
    char segments[3][NAMES_BYTES];
    char name[NAMES_BYTES];
    struct restore_facts facts;
    struct chain chain;

    make_chain(f, &chain);
    for (unsigned i = 0; i < 3; i++) {
        archive_fixture_go_on(f, 2);
        make_full(f, segments[i]);
    }
    for (unsigned i = 0; i < 3; i++) {
        archive_harm(f->repository, segments[2 - i], HARM_CONTENT);
        archive_fixture_check_latest(f);
        assert_non_null(strstr(f->damage, segments[2 - i]));
        assert_int_equal(archive_fixture_restore(f, UINT64_MAX, UINT64_MAX, &facts), STATUS_OK);
        assert_int_equal(facts.bypassed, i + 1);
    }

    names_delta(chain.base, chain.first[4], name);
    archive_harm(f->repository, name, HARM_REMOVAL);
    expect_last_point(f, &chain.before[4]);
}

static void a_full_backup_with_a_wrong_state_is_replaced_by_an_older_one(void **state)
{
    struct archive_fixture *f = *state;
    struct archive_fixture *other;
    struct archive_fixture_object *objects;
    struct restore_facts facts;
    char segment[NAMES_BYTES];
    struct chain chain;
    size_t n;

    make_chain(f, &chain);
    (void)archive_fixture_setup((void **)&other);
    while (other->state->index < chain.before[3].index) {
        archive_fixture_write(other, other->n_points + 1000);
    }
    make_full(other, segment);
    objects = archive_fixture_read_objects(other, &n);
    archive_harm_add(f->repository, objects, n);
    archive_fixture_forget_objects(objects, n);
    (void)archive_fixture_teardown((void **)&other);

    archive_fixture_check_latest(f);
    assert_int_equal(archive_fixture_restore(f, UINT64_MAX, UINT64_MAX, &facts), STATUS_OK);
    assert_int_equal(facts.full_index, chain.before[0].index);
    assert_non_null(strstr(f->damage, "differs from the original"));
}

static void two_damaged_chains_complete_each_other(void **state)
{
    struct archive_fixture *f = *state;
    struct buffer steps = BUFFER_EMPTY;
    char base[NAMES_BASE_BYTES];
    char name[NAMES_BYTES];
    struct delta_facts facts;
    struct chain chain;
    uint64_t bytes;
    FILE *file = tmpfile();

    make_chain(f, &chain);
    assert_int_equal(journal_read(f->journal, chain.before[2].index, 1, &steps, &f->error),
                     STATUS_OK);
    for (delta_describe(buffer_slice(&steps), &facts); facts.last_index < chain.first[3];
         delta_describe(buffer_slice(&steps), &facts)) {
        assert_int_equal(journal_read(f->journal, facts.last_index, 1, &steps, &f->error),
                         STATUS_OK);
    }
    names_delta(chain.base, chain.first[2], name);
    archive_harm(f->repository, name, HARM_CONTENT);
    expect_last_point(f, &chain.before[2]);

    names_base(f->cluster_id, NODE + 1, base);
    names_delta(base, facts.first_index, name);
    assert_non_null(file);
    assert_int_equal(delta_create(f->repository, name, NULL, &facts, buffer_slice(&steps),
                                  fileno(file), &bytes, &f->error),
                     STATUS_OK);
    assert_int_equal(fclose(file), 0);
    buffer_close(&steps);
    archive_fixture_check_latest(f);
}

static bool is_repaired(void *data)
{
    struct archive_fixture *f = data;
    struct archiver_status status;

    archiver_status(f->archiver, &status);
    return status.made_fulls > 0 && status.exposure == ARCHIVER_PROTECTED &&
           status.index == f->state->index && status.activity == ARCHIVER_IDLE;
}

static void a_damaged_end_is_repaired_without_new_writes(void **state)
{
    struct archive_fixture *f = *state;
    char name[NAMES_BYTES];
    struct chain chain;

    make_chain(f, &chain);
    for (unsigned i = DELTAS - 2; i < DELTAS; i++) {
        names_delta(chain.base, chain.first[i], name);
        archive_harm(f->repository, name, HARM_HEADER);
    }
    archive_fixture_open_archiver(f);
    assert_true(await_condition(is_repaired, f));
    archive_fixture_check_latest(f);
    assert_string_equal(f->damage, "");
}

static bool is_exposed(void *data)
{
    struct archiver_status status;

    archiver_status(data, &status);
    return status.exposure == ARCHIVER_DAMAGED;
}

static void a_lost_full_backup_is_a_warning_until_it_is_replaced(void **state)
{
    struct archive_fixture *f = *state;
    struct archiver_status status;
    char name[NAMES_BYTES];
    struct chain chain;

    make_chain(f, &chain);
    f->options.reserve_bytes = 1ULL << 60; /* There is no room for the next one. */
    archive_fixture_open_archiver(f);
    archive_fixture_catch_up(f);
    archiver_status(f->archiver, &status);
    assert_int_equal(status.exposure, ARCHIVER_PROTECTED);
    names_manifest(status.last_full.directory, name);
    archive_harm(f->repository, name, HARM_REMOVAL);
    assert_true(await_condition(is_exposed, f->archiver));
    archive_fixture_close_archiver(f);

    f->options.reserve_bytes = 0;
    archive_fixture_open_archiver(f);
    assert_true(await_condition(is_repaired, f));
    archive_fixture_check_latest(f);
}

static void merging_finds_a_missing_or_damaged_backup(void **state)
{
    static const enum harm_kind harms[] = {HARM_REMOVAL, HARM_CONTENT};
    struct archive_fixture *f = *state;
    struct archive_fixture_object *objects;
    char name[NAMES_BYTES];
    struct chain chain;
    size_t n;

    make_chain(f, &chain);
    objects = archive_fixture_read_objects(f, &n);
    f->options.schedule.merge_ms = 4 * ARCHIVE_FIXTURE_ENTRY_MS;
    names_delta(chain.base, chain.first[1], name);
    for (size_t i = 0; i < sizeof harms / sizeof harms[0]; i++) {
        archive_harm(f->repository, name, harms[i]);
        archive_fixture_open_archiver(f);
        assert_true(await_condition(is_repaired, f));
        archive_fixture_close_archiver(f);
        archive_fixture_check_latest(f);
        archive_harm_reset(f->repository, objects, n);
    }
    archive_fixture_forget_objects(objects, n);
}

#define TEST(name)                                                                                 \
    cmocka_unit_test_setup_teardown(name, archive_fixture_setup, archive_fixture_teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(both_get_equally_far),
        TEST(older_full_backups_are_tried_in_turn),
        TEST(a_full_backup_with_a_wrong_state_is_replaced_by_an_older_one),
        TEST(two_damaged_chains_complete_each_other),
        TEST(a_damaged_end_is_repaired_without_new_writes),
        TEST(a_lost_full_backup_is_a_warning_until_it_is_replaced),
        TEST(merging_finds_a_missing_or_damaged_backup),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
