/* A user is erased on real nodes, while workers write and the leader dies. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "base/core/buffer.h"
#include "tests/lib/base/patience.h"
#include "tests/lib/cluster/served_cluster.h"

#define NS       "/v1/namespaces/default"
#define REQUESTS 60u
/* Of each request; half of them are the user's. */
#define SESSIONS 4u
#define ITEMS    200u

struct fixture {
    struct cluster cluster;
    struct http_client clients[CLUSTER_NODES];
    struct answer answer;
    const char *erasure; /* The path of the one that is waited for. */
    unsigned node;       /* Who is asked. */
    bool has_passed;
};

static int start_all(void **state)
{
    struct fixture *f = calloc(1, sizeof *f);

    assert_non_null(f);
    *state = f;
    served_cluster_start(&f->cluster, f->clients);
    return 0;
}

static int end_all(void **state)
{
    struct fixture *f = *state;

    served_cluster_end(&f->cluster, f->clients, &f->answer, f->has_passed);
    free(f);
    return 0;
}

/* Sessions and items of two users, in turns. */
static void fill(struct fixture *f, unsigned request)
{
    static const char *const users[] = {"ada", "bob"};
    struct buffer body = BUFFER_EMPTY;

    buffer_append_string(&body, "{\"ops\":[");
    for (unsigned i = 0; i < SESSIONS; i++) {
        buffer_append_format(&body,
                             "{\"method\":\"PUT\",\"path\":\"sessions/s%u-%u\","
                             "\"body\":{\"user_id\":\"%s\"}},",
                             request, i, users[i % 2]);
    }
    for (unsigned i = 0; i < ITEMS; i++) {
        buffer_append_format(&body,
                             "%s{\"method\":\"PUT\",\"path\":\"items/k%u-%u?user_id=%s\","
                             "\"body\":1}",
                             i == 0 ? "" : ",", request, i, users[i % 2]);
    }
    buffer_append_string(&body, "]}");
    buffer_append_byte(&body, '\0');
    expect(&f->answer, &f->clients[request % CLUSTER_NODES], 200, "POST", NS "/transactions", NULL,
           (const char *)body.data);
    buffer_close(&body);
}

static char *erase(struct fixture *f, unsigned node, const char *user)
{
    char target[96];

    (void)snprintf(target, sizeof target, NS "/users/%s", user);
    expect(&f->answer, &f->clients[node], 202, "DELETE", target, NULL, NULL);
    (void)snprintf(target, sizeof target, NS "/erasures/%s", answer_string(&f->answer, "id"));
    return strdup(target);
}

static bool is_purged(void *data)
{
    struct fixture *f = data;

    expect(&f->answer, &f->clients[f->node], 200, "GET", f->erasure, NULL, NULL);
    return !json_is_null(answer_member(&f->answer, "purged_at"));
}

static void a_user_is_erased_though_the_leader_dies(void **state)
{
    struct fixture *f = *state;
    unsigned leader = cluster_find_leader(&f->cluster, CLUSTER_NOBODY);
    unsigned other = (leader + 1) % CLUSTER_NODES;
    char *erasures[2];
    char text[512];

    assert_int_not_equal(leader, CLUSTER_NOBODY);

    for (unsigned i = 0; i < REQUESTS; i++) {
        fill(f, i);
    }
    erasures[0] = erase(f, other, "ada");
    erasures[1] = erase(f, other, "cleo");
    cluster_kill(&f->cluster, leader);
    http_client_close(&f->clients[leader]); /* It connects again. */
    expect(&f->answer, &f->clients[other], 201, "PUT", NS "/items/a?user_id=bob", NULL, "1");
    assert_true(cluster_start(&f->cluster));
    f->node = leader;
    for (unsigned i = 0; i < 2; i++) {
        f->erasure = erasures[i];
        assert_true(await_condition(is_purged, f));
        assert_int_equal(answer_integer(&f->answer, "deleted.items"),
                         i == 0 ? REQUESTS * ITEMS / 2 : 0);
        assert_int_equal(answer_integer(&f->answer, "deleted.sessions"),
                         i == 0 ? REQUESTS * SESSIONS / 2 : 0);
        free(erasures[i]);
    }
    expect(&f->answer, &f->clients[other], 200, "GET", NS "/sessions?user_id=ada", NULL, NULL);
    assert_int_equal(json_array_size(answer_member(&f->answer, "items")), 0);
    expect(&f->answer, &f->clients[other], 200, "GET", NS "/items/k0-5", NULL, NULL);
    assert_true(cluster_states_are_equal(&f->cluster, text, sizeof text));
    f->has_passed = true;
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(a_user_is_erased_though_the_leader_dies)};

    process_limit_test(PROCESS_LIMIT_S);
    return cmocka_run_group_tests_name("erasure", tests, start_all, end_all);
}
