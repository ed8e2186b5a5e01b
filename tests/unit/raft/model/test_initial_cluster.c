/* Lists of nodes as people write them, and what they say beside a cluster that exists. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "raft/model/initial_cluster.h"

#define LIST "n1=127.0.0.1:1,n2=127.0.0.1:2,n3=127.0.0.1:3"

static enum status parse(const char *list, struct error *error)
{
    struct initial_cluster cluster;

    return initial_cluster_parse(list, &cluster, error);
}

static void a_malformed_list_is_refused(void **state)
{
    static const char *const lists[] = {
        "",
        "n1",
        "n1=",
        "=127.0.0.1:1",
        "n1=127.0.0.1:1,",
        "n1=127.0.0.1:1,,n2=127.0.0.1:2",
        "n1=127.0.0.1:1,n1=127.0.0.1:2",
        "n1=127.0.0.1:1,n2=127.0.0.1:1",
        "n1=127.0.0.1:1,n2=127.0.0.1",
        "n1=127.0.0.1:1,n2=127.0.0.1:0",
    };

    (void)state;
    for (size_t i = 0; i < sizeof lists / sizeof lists[0]; i++) {
        struct error error;

        assert_int_equal(parse(lists[i], &error), STATUS_INVALID);
        assert_non_null(strstr(error.text, "initial cluster"));
    }
}

static void a_list_may_have_blanks(void **state)
{
    struct error error;

    (void)state;
    assert_int_equal(parse(" n1 = 127.0.0.1:1, n2=127.0.0.1:2 ", &error), STATUS_OK);
    assert_int_equal(parse("n1=127.0.0.1:1 n2=127.0.0.1:2\n,\r\n n3= 127.0.0.1:3", &error),
                     STATUS_OK);
}

static void the_order_is_kept(void **state)
{
    struct initial_cluster cluster;
    unsigned self;

    (void)state;
    assert_int_equal(initial_cluster_parse(LIST, &cluster, NULL), STATUS_OK);
    assert_int_equal(cluster.n, 3);
    assert_string_equal(cluster.nodes[0].name, "n1");
    assert_string_equal(cluster.nodes[2].peer_address, "127.0.0.1:3");
    assert_int_equal(initial_cluster_find_self(&cluster, "n2", "127.0.0.1:2", &self, NULL),
                     STATUS_OK);
    assert_int_equal(self, 1);
}

static void a_member_knows_its_own_list_from_another_clusters(void **state)
{
    static const struct identity_member members[] = {
        {.id = 1, .name = "n1", .peer_address = "127.0.0.1:1"},
        {.id = 2, .name = "n2", .peer_address = "127.0.0.1:2"},
        {.id = 3, .name = "n3", .peer_address = "127.0.0.1:3"},
    };
    static const struct {
        const char *list;
        unsigned n_members;
        enum initial_cluster_fit fit;
    } cases[] = {
        {LIST, 3, INITIAL_CLUSTER_SAME},
        {"n3=127.0.0.1:3 n2=127.0.0.1:9, n1=127.0.0.1:1", 3, INITIAL_CLUSTER_SAME}, /* Moved. */
        {"n1=127.0.0.1:1", 3, INITIAL_CLUSTER_DIFFERS},
        {"n1=127.0.0.1:1,n2=127.0.0.1:2,x3=127.0.0.1:3", 3, INITIAL_CLUSTER_DIFFERS},
        {"n1=127.0.0.1:7,n2=127.0.0.1:8,n3=127.0.0.1:9", 3, INITIAL_CLUSTER_DIFFERS},
        {"n1=127.0.0.1:7,x2=127.0.0.1:8,x3=127.0.0.1:9", 3, INITIAL_CLUSTER_FOREIGN},
        {"x1=127.0.0.1:1", 3, INITIAL_CLUSTER_FOREIGN},
        /* A cluster of one, as a restore makes it, may have moved as a whole. */
        {"n1=127.0.0.1:7,n2=h:1", 1, INITIAL_CLUSTER_DIFFERS},
        {"x1=127.0.0.1:7", 1, INITIAL_CLUSTER_FOREIGN},
    };
    enum initial_cluster_fit fit;

    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        assert_int_equal(
            initial_cluster_compare(cases[i].list, members, cases[i].n_members, &fit, NULL),
            STATUS_OK);
        assert_int_equal(fit, cases[i].fit);
    }
    assert_int_equal(initial_cluster_compare("n1", members, 1, &fit, NULL), STATUS_INVALID);
}

static void only_the_same_nodes_are_the_list(void **state)
{
    struct identity_member members[] = {
        {.id = 2, .name = "n2", .peer_address = "127.0.0.1:2"},
        {.id = 1, .name = "n1", .peer_address = "127.0.0.1:1"},
    };
    struct initial_cluster cluster;

    (void)state;
    assert_int_equal(initial_cluster_parse("n1=127.0.0.1:1,n2=127.0.0.1:2", &cluster, NULL),
                     STATUS_OK);
    assert_true(initial_cluster_is(&cluster, members, 2));
    assert_false(initial_cluster_is(&cluster, members, 1));
    members[0].peer_address[0] = '2';
    assert_false(initial_cluster_is(&cluster, members, 2));
}

static void a_list_is_checked_without_forming_anything(void **state)
{
    static const char far[] = "n1=127.0.0.1:1,n2=10.0.0.2:1";
    char address[LIMIT_ADDRESS_BYTES + 1];
    struct error error;

    (void)state;
    assert_int_equal(initial_cluster_check(LIST, "n2", "127.0.0.1:2", false, &error), STATUS_OK);
    assert_int_equal(initial_cluster_check(LIST, "n4", "127.0.0.1:4", false, &error),
                     STATUS_INVALID);
    assert_non_null(strstr(error.text, "does not list this node, \"n4\""));
    assert_int_equal(initial_cluster_check(far, "n1", "127.0.0.1:1", false, &error),
                     STATUS_PERMISSION);
    assert_non_null(strstr(error.text, "10.0.0.2:1 is not on this machine"));
    assert_int_equal(initial_cluster_check(far, "n1", "127.0.0.1:1", true, &error), STATUS_OK);
    assert_int_equal(initial_cluster_find_address(LIST, "n3", address, NULL), STATUS_OK);
    assert_string_equal(address, "127.0.0.1:3");
    assert_int_equal(initial_cluster_find_address(LIST, "n4", address, NULL), STATUS_NOT_FOUND);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_malformed_list_is_refused),
        cmocka_unit_test(a_list_may_have_blanks),
        cmocka_unit_test(the_order_is_kept),
        cmocka_unit_test(a_member_knows_its_own_list_from_another_clusters),
        cmocka_unit_test(only_the_same_nodes_are_the_list),
        cmocka_unit_test(a_list_is_checked_without_forming_anything),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
