/* A node joins a cluster that is encrypted, by an invitation. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "base/core/memory.h"
#include "base/net/authority_file.h"
#include "base/net/invitation.h"
#include "base/os/clock.h"
#include "base/os/files.h"
#include "raft/node/node.h"
#include "storage/schema/feature.h"
#include "tests/lib/base/patience.h"
#include "tests/lib/base/ports.h"
#include "tests/lib/base/scratch.h"

#define HOUR_S 3600

#if defined(__SANITIZE_ADDRESS__)
/* A node leaves libraft as it is when it closes. */
const char *__lsan_default_suppressions(void);
const char *__lsan_default_suppressions(void)
{
    return "leak:libraft.so\n";
}
#endif

struct member {
    char address[32];
    char api_address[32];
    char *directory;
    char *authority;
    struct node *node;
};

struct fixture {
    char base[SCRATCH_BYTES];
    struct member leader;
    struct member invited;
    struct member other; /* Of the same name as the invited one. */
    char text[INVITATION_TEXT_BYTES];
    char identity[TLS_IDENTITY_BYTES + 1];
    uv_loop_t loop;
    struct mailbox mailbox;
};

static void on_exit_of_node(void *data, enum node_exit why, const struct error *error)
{
    (void)data;
    (void)why;
    fail_msg("%s", error->text);
}

static void open_node(struct member *member, const char *name, const char *cluster,
                      const char *invitation)
{
    const struct node_options options = {
        .name = name,
        .data_directory = member->directory,
        .authority = member->authority,
        .peer_address = member->address,
        .api_address = member->api_address,
        .initial_cluster = cluster,
        .joins = cluster == NULL,
        .invitation = invitation,
        .version = "1.2.3",
        .feature_level = FEATURE_LEVEL,
        .election_timeout_ms = 2000, /* Elections are not the subject. */
        .free_disk_floor_bytes = 1,
        .on_exit = on_exit_of_node,
    };
    struct error error = {.text = ""};

    if (node_open(&options, &member->node, &error) != STATUS_OK) {
        fail_msg("%s: %s", name, error.text);
    }
}

static void name_files(struct fixture *f, struct member *member, const char *name)
{
    (void)snprintf(member->address, sizeof member->address, "127.0.0.1:%u", port_take());
    (void)snprintf(member->api_address, sizeof member->api_address, "127.0.0.1:%u", port_take());
    member->directory = files_join(f->base, name);
    member->authority = files_join(member->directory, ".pem");
}

static bool is_ready(void *data)
{
    struct node_status *status = memory_new(sizeof *status);
    bool ready;

    node_status(((const struct member *)data)->node, status);
    ready = status->causes == 0;
    free(status);
    return ready;
}

static int setup(void **state)
{
    struct fixture *f = calloc(1, sizeof *f);
    struct authority *authority = authority_new();
    struct invitation invitation;
    char cluster[64];

    assert_non_null(f);
    scratch_directory(f->base, "invited");
    name_files(f, &f->leader, "/leader");
    name_files(f, &f->invited, "/invited");
    name_files(f, &f->other, "/other");
    assert_int_equal(uv_loop_init(&f->loop), 0);
    assert_int_equal(mailbox_init(&f->mailbox, &f->loop, NULL), STATUS_OK);
    assert_int_equal(authority_file_store(f->leader.authority, authority, NULL), STATUS_OK);
    (void)snprintf(cluster, sizeof cluster, "n1=%s", f->leader.address);
    open_node(&f->leader, "n1", cluster, NULL);
    assert_true(await_condition(is_ready, &f->leader));
    invitation_make(authority, "n2", clock_wall_ms() / 1000 + HOUR_S, &invitation);
    invitation_write(&invitation, f->text);
    invitation_identify(&invitation, f->identity);
    authority_release(authority);
    *state = f;
    return 0;
}

static void close_member(struct member *member)
{
    if (member->node != NULL) {
        node_close(member->node);
    }
    free(member->directory);
    free(member->authority);
}

static int teardown(void **state)
{
    struct fixture *f = *state;

    close_member(&f->other);
    close_member(&f->invited);
    close_member(&f->leader);
    mailbox_close(&f->mailbox, NULL);
    (void)uv_run(&f->loop, UV_RUN_DEFAULT);
    assert_int_equal(uv_loop_close(&f->loop), 0);
    scratch_remove(f->base);
    free(f);
    return 0;
}

struct addition {
    struct member_change change;
    bool is_done;
};

static void on_answer(struct message *message)
{
    CONTAINER_OF(message, struct addition, change.base.message)->is_done = true;
}

/* Ask the leader to add the node at @member's address; gives the change as it was answered. */
static struct member_change add(struct fixture *f, const struct member *member,
                                const char *invitation)
{
    struct addition addition = {
        .change = {.base = {.message.deliver = on_answer, .home = &f->mailbox},
                   .kind = MEMBER_CHANGE_ADD,
                   .name = "n2",
                   .wanted = MEMBER_AUTO}};

    memcpy(addition.change.peer_address, member->address, sizeof member->address);
    memcpy(addition.change.api_address, member->api_address, sizeof member->api_address);
    memcpy(addition.change.invitation, invitation, strlen(invitation) + 1);
    assert_int_equal(node_change(f->leader.node, &addition.change), STATUS_OK);
    while (!addition.is_done) {
        (void)uv_run(&f->loop, UV_RUN_ONCE);
    }
    return addition.change;
}

static void assert_same_authority(struct fixture *f)
{
    struct authority *theirs = authority_file_get(node_authority(f->leader.node));
    struct authority *ours = authority_file_get(node_authority(f->invited.node));

    assert_non_null(ours);
    assert_string_equal(authority_id(ours, 0), authority_id(theirs, 0));
    authority_release(ours);
    authority_release(theirs);
}

static void an_invited_node_gets_the_authority_with_its_place(void **state)
{
    struct fixture *f = *state;

    open_node(&f->invited, "n2", NULL, f->text);
    assert_int_equal(add(f, &f->invited, f->identity).reason, MEMBER_REASON_NONE);
    assert_true(await_condition(is_ready, &f->invited));
    assert_same_authority(f);

    /* The command that it was started by stays the same, when the hour is over, too. */
    node_close(f->invited.node);
    open_node(&f->invited, "n2", NULL, "holdfastjoin_ended");
    assert_true(await_condition(is_ready, &f->invited));
    assert_same_authority(f);
}

static void one_invitation_lets_one_node_in(void **state)
{
    struct fixture *f = *state;
    struct member_change refused;

    open_node(&f->invited, "n2", NULL, f->text);
    open_node(&f->other, "n2", NULL, f->text);
    assert_int_equal(add(f, &f->invited, f->identity).reason, MEMBER_REASON_NONE);
    assert_true(await_condition(is_ready, &f->invited));

    refused = add(f, &f->other, f->identity);
    assert_int_equal(refused.base.status, STATUS_PERMISSION);
    assert_int_equal(refused.reason, MEMBER_REASON_NAME_TAKEN);
    assert_null(authority_file_get(node_authority(f->other.node)));
}

/* It got the authority, and ended before it had its place. */
static void one_that_was_cut_off_goes_on(void **state)
{
    struct fixture *f = *state;
    struct authority *authority = authority_file_get(node_authority(f->leader.node));

    assert_int_equal(authority_file_store(f->invited.authority, authority, NULL), STATUS_OK);
    authority_release(authority);
    open_node(&f->invited, "n2", NULL, f->text);
    assert_int_equal(add(f, &f->invited, f->identity).reason, MEMBER_REASON_NONE);
    assert_true(await_condition(is_ready, &f->invited));
}

static void without_an_invitation_the_leader_reaches_nobody(void **state)
{
    struct fixture *f = *state;
    struct member_change refused;

    open_node(&f->invited, "n2", NULL, f->text);
    refused = add(f, &f->invited, "");
    assert_int_equal(refused.reason, MEMBER_REASON_UNREACHABLE);
    assert_non_null(strstr(refused.text, "authority.pem"));
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(an_invited_node_gets_the_authority_with_its_place),
        TEST(one_invitation_lets_one_node_in),
        TEST(one_that_was_cut_off_goes_on),
        TEST(without_an_invitation_the_leader_reaches_nobody),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
