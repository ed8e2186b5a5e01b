/* Asking a cluster to take a node in: what is sent, and what follows from each kind of answer. The
 * members are servers of the test, on loopback; the node is a flag. */
#include "daemon/join.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include <cmocka.h>

#include "base/net/exchange.h"
#include "base/net/invitation.h"
#include "base/os/clock.h"
#include "tests/lib/api/stub_server.h"
#include "tests/lib/base/patience.h"
#include "tests/lib/base/scratch.h"
#include "tests/lib/base/test_authority.h"

#define OWN_CLUSTER   "0b0ff1ce-0000-4000-8000-000000000001"
#define OTHER_CLUSTER "0b0ff1ce-0000-4000-8000-000000000002"

#define TAKEN_IN                                                                                   \
    {                                                                                              \
        STUB_ANSWER, 201, NULL, "{\"name\":\"n4\",\"done\":true}"                                  \
    }

struct fixture {
    struct stub_server *servers[2];
    unsigned n_servers;
    char members[256];
    char directory[SCRATCH_BYTES];
    bool is_temporary;
    struct join *join;
    _Atomic bool was_refused;
    enum node_exit why;
    struct error error;
};

static _Atomic bool is_member;
static _Atomic enum status last_exchange; /* How the last request to a member ended. */

enum status __real_exchange_run(struct exchange_client *client,
                                const struct exchange_request *request,
                                struct exchange_answer *answer, struct error *error);
enum status __wrap_exchange_run(struct exchange_client *client,
                                const struct exchange_request *request,
                                struct exchange_answer *answer, struct error *error);

enum status __wrap_exchange_run(struct exchange_client *client,
                                const struct exchange_request *request,
                                struct exchange_answer *answer, struct error *error)
{
    enum status status = __real_exchange_run(client, request, answer, error);

    last_exchange = status;
    return status;
}

void node_status(struct node *node, struct node_status *status)
{
    (void)node;
    *status = (struct node_status){.id = 1, .causes = is_member ? 0 : NODE_CAUSE_JOINING};
    memcpy(status->cluster_id, is_member ? OWN_CLUSTER : "", is_member ? sizeof OWN_CLUSTER : 1);
}

void node_suggest_addresses(struct node *node, const char *list)
{
    (void)node;
    fail_msg("a node with a leader has looked for addresses: %s", list);
}

static void on_refused(void *data, enum node_exit why, const struct error *error)
{
    struct fixture *f = data;

    f->why = why;
    f->error = *error;
    f->was_refused = true;
}

static int setup(void **state)
{
    struct fixture *f = calloc(1, sizeof *f);

    assert_non_null(f);
    scratch_directory(f->directory, "join");
    *state = f;
    is_member = false;
    last_exchange = STATUS_OK;
    return 0;
}

static int teardown(void **state)
{
    struct fixture *f = *state;

    join_close(f->join);
    scratch_remove(f->directory);
    for (unsigned i = 0; i < f->n_servers; i++) {
        stub_server_close(f->servers[i]);
    }
    free(f);
    return 0;
}

static void add_member(struct fixture *f, const struct stub_server *server)
{
    size_t size = strlen(f->members);

    (void)snprintf(f->members + size, sizeof f->members - size, "%s%s", size == 0 ? "" : ", ",
                   stub_server_url(server));
}

static struct stub_server *serve(struct fixture *f, const struct stub_step *script)
{
    struct stub_server *server = stub_server_open(script);

    f->servers[f->n_servers++] = server;
    add_member(f, server);
    return server;
}

static void start_invited(struct fixture *f, const char *invitation,
                          struct authority_file *authority)
{
    const struct join_options options = {.members = f->members,
                                         .data_directory = f->directory,
                                         .invitation = invitation,
                                         .authority = authority,
                                         .name = "n4",
                                         .peer_address = "n4:7081",
                                         .api_address = "n4:7080",
                                         .zone = "z1",
                                         .role = "standby",
                                         .is_temporary = f->is_temporary,
                                         .data = f,
                                         .on_refused = on_refused};

    assert_int_equal(join_open(&options, &f->join, &f->error), STATUS_OK);
}

static void start(struct fixture *f)
{
    start_invited(f, NULL, NULL);
}

/* Until @server has got @count requests. */
static void await_requests(struct stub_server *server, size_t count)
{
    struct patience patience = patience_start();

    while (stub_server_count(server) < count) {
        assert_true(patience_is_left(&patience, 0));
        clock_sleep_ms(5);
    }
}

static void await_refusal(struct fixture *f)
{
    struct patience patience = patience_start();

    while (!f->was_refused) {
        assert_true(patience_is_left(&patience, 0));
        clock_sleep_ms(5);
    }
}

static void a_member_is_told_who_asks(void **state)
{
    static const struct stub_step script[] = {TAKEN_IN, STUB_LAST};
    struct fixture *f = *state;
    struct stub_server *server = serve(f, script);
    const char *request;

    start(f);
    await_requests(server, 1);
    request = stub_server_request(server, 0);
    assert_non_null(strstr(request, "POST /v1/cluster/members HTTP/1.1\r\n"));
    assert_non_null(strstr(request, "Content-Type: application/json\r\n"));
    assert_non_null(strstr(request, "\r\n\r\n{\"name\":\"n4\",\"peer_address\":\"n4:7081\","
                                    "\"api_address\":\"n4:7080\",\"zone\":\"z1\","
                                    "\"role\":\"standby\"}"));
}

/* The first response is that of the releases without temporary members. */
static void a_temporary_node_waits_for_the_upgrade_of_an_earlier_version(void **state)
{
    static const struct stub_step script[] = {
        {STUB_ANSWER, 400, NULL, "{\"detail\":\"unknown field\",\"field\":\"/temporary\"}"},
        {STUB_ANSWER, 400, NULL, "{\"detail\":\"too long\",\"field\":\"/zone\"}"},
        STUB_LAST};
    struct fixture *f = *state;
    struct stub_server *server = serve(f, script);

    f->is_temporary = true;
    start(f);
    await_refusal(f);
    assert_non_null(strstr(f->error.text, "too long"));
    assert_int_equal(stub_server_count(server), 2);
}

/* What is sent can be read on the way, so the secret must not be in it. */
static void an_invitation_is_proved_and_not_sent(void **state)
{
    static const struct stub_step script[] = {TAKEN_IN, STUB_LAST};
    struct fixture *f = *state;
    struct stub_server *server = serve(f, script);
    struct authority *authority = authority_new();
    struct invitation invitation;
    char text[INVITATION_TEXT_BYTES];
    char proof[INVITATION_PROOF_BYTES];
    char field[INVITATION_PROOF_BYTES + 32];

    invitation_make(authority, "n4", clock_wall_ms() / 1000 + 60, &invitation);
    invitation_write(&invitation, text);
    invitation_prove(&invitation, "n4:7081", proof);
    start_invited(f, text, NULL);
    await_requests(server, 1);
    (void)snprintf(field, sizeof field, "\"invitation\":\"%s\"}", proof);
    assert_non_null(strstr(stub_server_request(server, 0), field));
    assert_null(strstr(stub_server_request(server, 0), INVITATION_PREFIX));
    authority_release(authority);
}

static void who_has_the_key_invites_itself(void **state)
{
    static const struct stub_step script[] = {TAKEN_IN, STUB_LAST};
    struct fixture *f = *state;
    struct stub_server *server = serve(f, script);
    struct buffer ca = BUFFER_EMPTY;
    struct authority_file *file = test_authority_open(&ca);
    struct authority *authority = authority_file_get(file);
    struct invitation invitation;
    const char *text;
    char proof[INVITATION_PROOF_BYTES];

    start_invited(f, NULL, file);
    await_requests(server, 1);
    text = strstr(stub_server_request(server, 0), "\"invitation\":\"");
    assert_non_null(text);
    (void)snprintf(proof, sizeof proof, "%.*s", (int)strcspn(text + 14, "\""), text + 14);
    assert_int_equal(invitation_verify(authority, proof, "n4", "n4:7081", clock_wall_ms() / 1000,
                                       &invitation, &f->error),
                     STATUS_OK);
    join_close(f->join);
    f->join = NULL;
    authority_release(authority);
    authority_file_close(file);
    buffer_close(&ca);
}

static void a_member_does_not_ask_to_be_added(void **state)
{
    static const struct stub_step script[] = {
        {STUB_ANSWER, 200, NULL, "{\"cluster_id\":\"" OWN_CLUSTER "\",\"name\":\"n1\"}"},
        STUB_LAST};
    struct fixture *f = *state;
    struct stub_server *server = serve(f, script);

    is_member = true;
    start(f);
    await_requests(server, 1);
    join_close(f->join);
    f->join = NULL;
    assert_int_equal(stub_server_count(server), 1);
    assert_memory_equal(stub_server_request(server, 0), "GET /v1/cluster HTTP", 20);
}

static bool answer_in_turn(void *data, const char *request, size_t size, struct buffer *answer)
{
    static const char *const texts[] = {
        "",                                                           /* Closes early. */
        "hello\r\n\r\n",                                              /* No HTTP. */
        "HTTP/1.1 200 OK\r\nContent-Length: 5\r\n\r\nhello",          /* No API. */
        "HTTP/1.1 201 Created\r\nContent-Length: 9\r\n\r\n{\"name\"", /* Half an answer. */
        "HTTP/1.1 503 X\r\nContent-Length: 31\r\n\r\n{\"detail\":\"there is no leader\"}",
    };
    unsigned *n = data;

    (void)request;
    (void)size;
    if (*n == sizeof texts / sizeof texts[0]) { /* More than is ever read. */
        buffer_append_string(answer, "HTTP/1.1 200 OK\r\nContent-Length: 1000000\r\n\r\n");
        memset(buffer_extend(answer, 1000000), ' ', 1000000);
    } else {
        buffer_append_string(answer, texts[*n]);
    }
    *n = (*n + 1) % (sizeof texts / sizeof texts[0] + 1);
    return false;
}

static void what_makes_no_sense_is_asked_again(void **state)
{
    struct fixture *f = *state;
    static unsigned n; /* Until the server is closed. */
    struct stub_server *server = stub_server_open_with(answer_in_turn, &n);

    f->servers[f->n_servers++] = server;
    add_member(f, server);
    start(f);
    await_requests(server, 7);
    assert_false(f->was_refused);
}

static void the_next_member_is_asked(void **state)
{
    static const struct stub_step closing[] = {{STUB_CLOSE, 0, NULL, NULL}, STUB_LAST};
    static const struct stub_step script[] = {TAKEN_IN, STUB_LAST};
    struct fixture *f = *state;
    struct stub_server *first = serve(f, closing);
    struct stub_server *second = serve(f, script);

    start(f);
    await_requests(second, 1);
    assert_int_equal(stub_server_count(first), 1);
}

static void a_member_that_hangs_does_not_keep_others_from_being_asked(void **state)
{
    static const struct stub_step silent[] = {{STUB_SILENT, 0, NULL, NULL}, STUB_LAST};
    static const struct stub_step script[] = {TAKEN_IN, STUB_LAST};
    struct fixture *f = *state;
    struct stub_server *second;

    (void)serve(f, silent);
    second = serve(f, script);
    start(f);
    await_requests(second, 1);
}

static void a_mistake_of_the_operator_is_final(void **state)
{
    static const struct stub_step script[] = {
        {STUB_ANSWER, 409, NULL, "{\"reason\":\"busy\",\"detail\":\"later\"}"},
        {STUB_ANSWER, 409, NULL, "{\"reason\":\"name-taken\",\"detail\":\"n4 is another node\"}"},
        STUB_LAST};
    struct fixture *f = *state;
    struct stub_server *server = serve(f, script);

    start(f);
    await_refusal(f);
    assert_int_equal(f->why, NODE_EXIT_RESTART);
    assert_non_null(strstr(f->error.text, "n4 is another node"));
    assert_int_equal(stub_server_count(server), 2);
}

static void a_closed_cluster_wants_an_invitation(void **state)
{
    static const struct stub_step script[] = {
        {STUB_ANSWER, 401, NULL, "{\"detail\":\"send a token\"}"}, STUB_LAST};
    struct fixture *f = *state;

    (void)serve(f, script);
    start(f);
    await_refusal(f);
    assert_int_equal(f->why, NODE_EXIT_SETTINGS);
    assert_non_null(strstr(f->error.text, "\"holdfast member invite n4\""));
}

static void a_server_of_another_kind_is_named(void **state)
{
    static const struct stub_step script[] = {{STUB_ANSWER, 404, NULL, "<html>"}, STUB_LAST};
    struct fixture *f = *state;

    (void)serve(f, script);
    start(f);
    await_refusal(f);
    assert_non_null(strstr(f->error.text, "does not belong to a Holdfast API"));
}

static void a_removed_node_is_told_so(void **state)
{
    static const struct stub_step script[] = {
        {STUB_ANSWER, 409, NULL, "{\"reason\":\"removed\",\"detail\":\"it was removed\"}"},
        STUB_LAST};
    struct fixture *f = *state;

    (void)serve(f, script);
    start(f);
    await_refusal(f);
    assert_int_equal(f->why, NODE_EXIT_REMOVED);
    assert_int_equal(f->error.status, STATUS_CLOSED); /* So the node marks its directory. */
}

static void closing_does_not_wait_for_a_member_that_hangs(void **state)
{
    static const struct stub_step script[] = {{STUB_SILENT, 0, NULL, NULL}, STUB_LAST};
    struct fixture *f = *state;
    struct stub_server *server = serve(f, script);

    start(f);
    await_requests(server, 1);
    join_close(f->join);
    f->join = NULL;
    assert_int_equal(last_exchange, STATUS_CANCELED); /* Not STATUS_TIMEOUT. */
}

static void the_environment_names_no_proxy(void **state)
{
    static const struct stub_step script[] = {TAKEN_IN, STUB_LAST};
    struct fixture *f = *state;
    struct stub_server *server = serve(f, script);
    struct stub_server *proxy = stub_server_open(script);

    f->servers[f->n_servers++] = proxy;
    assert_int_equal(setenv("http_proxy", stub_server_url(proxy), 1), 0);
    start(f);
    await_requests(server, 1);
    assert_int_equal(stub_server_count(proxy), 0);
    assert_int_equal(unsetenv("http_proxy"), 0);
}

static const struct stub_step in_other_cluster[] = {{STUB_ANSWER, 200, NULL,
                                                     "{\"cluster_id\":\"" OTHER_CLUSTER
                                                     "\",\"name\":\"n1\",\"leader\":\"n1\"}"},
                                                    STUB_LAST};

static void a_member_does_not_follow_to_another_cluster(void **state)
{
    struct fixture *f = *state;

    is_member = true;
    (void)serve(f, in_other_cluster);
    start(f);
    await_refusal(f);
    assert_int_equal(f->why, NODE_EXIT_REMOVED);
    assert_non_null(strstr(f->error.text, "--join points to cluster " OTHER_CLUSTER));
}

/* Addresses are given to others; one that still is a member's tells enough. */
static void a_member_stays_when_one_of_its_own_cluster_answers(void **state)
{
    static const struct stub_step script[] = {
        {STUB_ANSWER, 200, NULL, "{\"cluster_id\":\"" OWN_CLUSTER "\",\"name\":\"n2\"}"},
        STUB_LAST};
    struct fixture *f = *state;
    struct stub_server *server;

    is_member = true;
    (void)serve(f, in_other_cluster);
    server = serve(f, script);
    start(f);
    await_requests(server, 1);
    join_close(f->join);
    f->join = NULL;
    assert_false(f->was_refused);
}

#define TEST(function) cmocka_unit_test_setup_teardown(function, setup, teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_member_is_told_who_asks),
        TEST(a_temporary_node_waits_for_the_upgrade_of_an_earlier_version),
        TEST(an_invitation_is_proved_and_not_sent),
        TEST(who_has_the_key_invites_itself),
        TEST(a_member_does_not_ask_to_be_added),
        TEST(what_makes_no_sense_is_asked_again),
        TEST(the_next_member_is_asked),
        TEST(a_member_that_hangs_does_not_keep_others_from_being_asked),
        TEST(a_mistake_of_the_operator_is_final),
        TEST(a_closed_cluster_wants_an_invitation),
        TEST(a_server_of_another_kind_is_named),
        TEST(a_removed_node_is_told_so),
        TEST(closing_does_not_wait_for_a_member_that_hangs),
        TEST(the_environment_names_no_proxy),
        TEST(a_member_does_not_follow_to_another_cluster),
        TEST(a_member_stays_when_one_of_its_own_cluster_answers),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
