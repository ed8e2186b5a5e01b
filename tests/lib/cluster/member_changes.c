#include "tests/lib/cluster/member_changes.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>

#include <cmocka.h>

#include "tests/lib/base/patience.h"
#include "tests/lib/cluster/soon.h"

#define EXIT_REMOVED 4 /* Of the daemon, in docs/operations.md. */

struct cluster_node *member_that_lives(struct cluster *cluster, unsigned except)
{
    unsigned i;

    for (i = 0; i < cluster->n_nodes; i++) {
        struct cluster_node *node = &cluster->nodes[i];

        if (i != except && !atomic_load(&node->is_absent) && process_is_alive(&node->process)) {
            return node;
        }
    }
    fail_msg("no node is there");
    return NULL;
}

void member_wait_role(struct cluster *cluster, unsigned node, const char *role)
{
    bool is_removed = role[0] == '\0';
    char path[32];
    char value[32];

    (void)snprintf(path, sizeof path, "members[%s].role", cluster->nodes[node].name);
    (void)snprintf(value, sizeof value, "\"%s\"", role);
    for (unsigned i = 0; i < cluster->n_nodes; i++) {
        struct cluster_node *asked = &cluster->nodes[i];

        if (!(is_removed && i == node) && !atomic_load(&asked->is_absent) &&
            process_is_alive(&asked->process)) {
            expect_soon(asked, path, is_removed ? NULL : value);
        }
    }
}

static bool is_done(unsigned status)
{
    return status >= 200 && status < 300;
}

/* To DELETE what was deleted already: its name is no member's any more. */
static bool is_gone(const char *method, unsigned status)
{
    return strcmp(method, "DELETE") == 0 && status == 404;
}

void member_change_again(struct cluster *cluster, unsigned except, const char *method,
                         const char *target, const char *body, bool was_asked)
{
    struct patience patience = patience_start();
    struct http_response response = {0};
    enum http_outcome outcome;
    bool done;

    do {
        struct http_client client = cluster_client(member_that_lives(cluster, except));

        outcome = http_call(&client, &response, method, target, NULL, body);
        http_client_close(&client);
        done = outcome == HTTP_ANSWERED &&
               (is_done(response.status) || (was_asked && is_gone(method, response.status)));
        was_asked = true;
        if (!done) {
            pause_ms(50);
        }
    } while (!done && patience_is_left(&patience, 0));
    if (!done) {
        fail_msg("%s %s: %u %.300s (see %s)", method, target, response.status,
                 outcome == HTTP_ANSWERED ? (const char *)response.body.data : "",
                 cluster->directory);
    }
    http_response_close(&response);
}

void member_change(struct cluster *cluster, unsigned except, const char *method, const char *target,
                   const char *body)
{
    member_change_again(cluster, except, method, target, body, false);
}

void member_set_role(struct cluster *cluster, unsigned node, const char *role)
{
    char target[64];
    char body[64];

    (void)snprintf(target, sizeof target, "/v1/cluster/members/%s", cluster->nodes[node].name);
    (void)snprintf(body, sizeof body, "{\"role\":\"%s\"}", role);
    member_change(cluster, CLUSTER_NOBODY, "PATCH", target, body);
}

void member_join(struct cluster *cluster, unsigned node)
{
    assert_true(cluster_start_node(cluster, node));
    assert_true(cluster_wait_node_ready(cluster, node));
    atomic_store(&cluster->nodes[node].is_absent, false);
}

void member_forget(struct cluster *cluster, unsigned node)
{
    char target[64];

    (void)snprintf(target, sizeof target, "/v1/cluster/members/%s", cluster->nodes[node].name);
    atomic_store(&cluster->nodes[node].is_absent, true);
    member_change(cluster, node, "DELETE", target, NULL);
    member_wait_role(cluster, node, "");
}

void member_expect_removed(struct cluster *cluster, unsigned node)
{
    struct process *process = &cluster->nodes[node].process;

    if (!process_await(process) || !process_exited_with(process, EXIT_REMOVED)) {
        fail_msg("n%u was removed and did not end for that (wait status %d): see %s", node + 1,
                 process->status, cluster->directory);
    }
}

void member_remove(struct cluster *cluster, unsigned node)
{
    member_forget(cluster, node);
    member_expect_removed(cluster, node);
}

void member_wipe(struct cluster_node *node)
{
    assert_true(remove_tree(node->data_directory));
    assert_int_equal(mkdir(node->data_directory, 0700), 0);
}

void member_join_anew(struct cluster *cluster, unsigned node)
{
    const struct cluster_node *other = member_that_lives(cluster, node);
    struct cluster_node *joiner = &cluster->nodes[node];

    member_wipe(joiner);
    (void)snprintf(joiner->join, sizeof joiner->join, "http://%s:%u", other->address,
                   other->api_port);
    member_join(cluster, node);
    member_wait_role(cluster, node, "voter");
}
