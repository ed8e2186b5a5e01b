/* When a node may repair itself, and what its identity must say for that. The steps of a repair are
 * in tests/faults/platform/test_repair. */
#include <fcntl.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cmocka.h>

#include "base/os/files.h"
#include "raft/model/damage.h"
#include "raft/recovery/set_aside.h"
#include "storage/schema/feature.h"
#include "tests/lib/base/scratch.h"

struct fixture {
    char directory[SCRATCH_BYTES];
    struct identity identity;
    struct identity_cluster cluster;
    struct set_aside_node node;
    struct error error;
};

static uint64_t free_bytes;

enum status fake_files_space(const char *path, struct files_space *space,
                             struct error *error) __asm__("__wrap_files_space");

enum status fake_files_space(const char *path, struct files_space *space, struct error *error)
{
    (void)path;
    (void)error;
    *space = (struct files_space){.total_bytes = UINT64_MAX, .free_bytes = free_bytes};
    return STATUS_OK;
}

static int setup(void **state)
{
    struct fixture *f = calloc(1, sizeof *f);

    free_bytes = SET_ASIDE_FREE_BYTES;
    scratch_directory(f->directory, "set-aside");
    f->node = (struct set_aside_node){.directory = f->directory, .name = "n1"};
    f->identity = (struct identity){.stage = IDENTITY_MEMBER,
                                    .cluster_id = "0b0ff1ce-0000-4000-8000-000000000001",
                                    .id = 1,
                                    .name = "n1",
                                    .n_members = 1,
                                    .members = {{1, "n1", "h:1", "h:2"}}};
    f->cluster = (struct identity_cluster){.level = FEATURE_LEVEL_DAMAGE,
                                           .n_members = 3,
                                           .members = {
                                               {{1, "n1", "h:1", "h:2"}, NODE_ROLE_VOTER, "1.0"},
                                               {{2, "n2", "h:3", "h:4"}, NODE_ROLE_VOTER, "1.0"},
                                               {{3, "n3", "h:5", "h:6"}, NODE_ROLE_VOTER, "1.0"},
                                           }};
    *state = f;
    return 0;
}

static int teardown(void **state)
{
    struct fixture *f = *state;

    scratch_remove(f->directory);
    free(f);
    return 0;
}

static const char *path_of(const struct fixture *f, const char *name)
{
    static char path[SCRATCH_BYTES + 32];

    (void)snprintf(path, sizeof path, "%s/%s", f->directory, name);
    return path;
}

static void store(struct fixture *f)
{
    struct identity_directory *directory;
    struct identity found;

    assert_int_equal(identity_open(f->directory, "n1", &directory, &found, &f->error), STATUS_OK);
    if (found.stage == IDENTITY_EMPTY) {
        assert_int_equal(identity_store(directory, &f->identity, &f->error), STATUS_OK);
    }
    assert_int_equal(identity_store_cluster(directory, &f->cluster, &f->error), STATUS_OK);
    identity_close(directory);
}

/* @refusal: NULL if it may. */
static void expect(struct fixture *f, const char *cause, const char *refusal)
{
    store(f);
    assert_int_equal(set_aside_is_allowed(&f->node, cause, &f->error), refusal == NULL);
    assert_true(refusal == NULL || strstr(f->error.text, refusal) != NULL);
}

static void the_other_voters_must_be_a_majority(void **state)
{
    struct fixture *f = *state;

    expect(f, "a cause", NULL);
    f->cluster.members[2].role = NODE_ROLE_STANDBY;
    expect(f, "a cause", "not a majority");
    f->cluster.members[0].role = NODE_ROLE_STANDBY;
    expect(f, "a cause", NULL);
}

static void a_different_state_needs_equal_versions(void **state)
{
    struct fixture *f = *state;

    expect(f, DAMAGE_DIFFERENCE, NULL);
    f->cluster.members[2].version[2] = '1';
    expect(f, DAMAGE_DIFFERENCE, "different versions");
    expect(f, DAMAGE_OF_LOG, NULL);
}

static void tokens_need_the_authority(void **state)
{
    struct fixture *f = *state;

    f->cluster.requires_token = true;
    expect(f, "a cause", "authority.pem");
    f->node.has_authority = true;
    expect(f, "a cause", NULL);
}

static void a_new_log_needs_room(void **state)
{
    free_bytes--;
    expect(*state, "a cause", "no room");
}

static void a_later_level_and_links_are_left_to_a_person(void **state)
{
    struct fixture *f = *state;

    assert_int_equal(symlink(".", path_of(f, "journal")), 0);
    expect(f, "a cause", "a link");
    f->cluster.level = FEATURE_LEVEL + 1;
    expect(f, "a cause", "later version");
}

static void no_flipped_bit_changes_what_the_identity_says(void **state)
{
    struct fixture *f = *state;
    struct fixture *intact = calloc(1, sizeof *intact);
    uint8_t byte;
    int fd;

    store(f);
    assert_int_equal(identity_read(f->directory, &intact->identity, &intact->cluster, NULL),
                     STATUS_OK);
    fd = open(path_of(f, "identity"), O_RDWR | O_CLOEXEC);
    for (off_t bit = 0; pread(fd, &byte, 1, bit / 8) == 1; bit++) {
        const uint8_t flipped = byte ^ (uint8_t)(1U << bit % 8);
        enum status status;

        assert_int_equal(pwrite(fd, &flipped, 1, bit / 8), 1);
        status = identity_read(f->directory, &f->identity, &f->cluster, NULL);
        assert_int_equal(pwrite(fd, &byte, 1, bit / 8), 1);
        if (status != STATUS_CORRUPT) {
            assert_int_equal(status, STATUS_OK);
            assert_memory_equal(&f->identity, &intact->identity, sizeof f->identity);
            assert_memory_equal(&f->cluster, &intact->cluster, sizeof f->cluster);
        }
    }
    assert_int_equal(close(fd), 0);
    free(intact);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(the_other_voters_must_be_a_majority),
        TEST(a_different_state_needs_equal_versions),
        TEST(tokens_need_the_authority),
        TEST(a_new_log_needs_room),
        TEST(a_later_level_and_links_are_left_to_a_person),
        TEST(no_flipped_bit_changes_what_the_identity_says),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
