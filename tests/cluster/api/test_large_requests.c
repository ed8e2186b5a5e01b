/* Small nodes that may take 256 MB more than when they are idle execute the largest patches, many
 * small patches of a large item at once, and refuse the largest bodies. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/resource.h>

#include <cmocka.h>

#include "base/core/limits.h"
#include "tests/lib/base/deadline.h"
#include "tests/lib/cluster/served_cluster.h"

#define NS          "/v1/namespaces/default"
#define EXTRA_BYTES (256u << 20)
#define PATCHERS    100u

struct fixture {
    struct cluster cluster;
    struct http_client clients[CLUSTER_NODES];
    struct answer answer;
    struct buffer body;
    bool has_passed;
};

static void limit_memory(pid_t pid)
{
    struct rlimit limit = {0};
    char line[128];
    FILE *status;

    (void)snprintf(line, sizeof line, "/proc/%d/status", (int)pid);
    status = fopen(line, "re");
    assert_non_null(status);
    while (fgets(line, sizeof line, status) != NULL) {
        if (strncmp(line, "VmData:", strlen("VmData:")) == 0) {
            limit.rlim_cur = (strtoull(line + strlen("VmData:"), NULL, 10) << 10) + EXTRA_BYTES;
        }
    }
    assert_int_equal(fclose(status), 0);
    assert_true(limit.rlim_cur > EXTRA_BYTES);
    limit.rlim_max = limit.rlim_cur;
    assert_int_equal(prlimit(pid, RLIMIT_DATA, &limit, NULL), 0);
}

static int setup(void **state)
{
    struct fixture *f = calloc(1, sizeof *f);

    assert_non_null(f);
    *state = f;
    /* A node sizes its buffers at startup, before limit_memory(). */
    assert_int_equal(setenv("HOLDFAST_MEMORY_LIMIT", "512M", 1), 0);
    served_cluster_start(&f->cluster, f->clients);
    for (unsigned i = 0; i < CLUSTER_NODES; i++) {
        limit_memory(f->cluster.nodes[i].process.pid);
    }
    return 0;
}

static int teardown(void **state)
{
    struct fixture *f = *state;

    served_cluster_end(&f->cluster, f->clients, &f->answer, f->has_passed);
    buffer_close(&f->body);
    free(f);
    return 0;
}

/* Almost 4 MiB of @value between @head and @tail. If @head ends an object's beginning, each has a
 * name. */
static const char *fill(struct fixture *f, const char *head, const char *value, const char *tail)
{
    bool has_names = head[strlen(head) - 1] == '{';

    buffer_clear(&f->body);
    buffer_append_string(&f->body, head);
    for (unsigned i = 0; f->body.size < LIMIT_BODY_BYTES - 4096; i++) {
        buffer_append_string(&f->body, i == 0 ? "" : ",");
        if (has_names) {
            buffer_append_format(&f->body, "\"%x\":", i);
        }
        buffer_append_string(&f->body, value);
    }
    buffer_append_string(&f->body, tail);
    buffer_append_byte(&f->body, 0);
    return (const char *)f->body.data;
}

static void must_write(struct fixture *f, const char *method, const char *target, const char *body)
{
    struct http_response response = {0};

    assert_int_equal(http_call_patiently(&f->clients[0], &response, method, target, NULL, body),
                     HTTP_ANSWERED);
    assert_in_range(response.status, 200, 299);
    http_response_close(&response);
}

static void conclude(struct fixture *f)
{
    char text[1024];

    must_write(f, "PUT", NS "/items/last", "1");
    if (!cluster_states_are_equal(&f->cluster, text, sizeof text)) {
        fail_msg("%s", text);
    }
    f->has_passed = true;
}

static void the_largest_patches_are_executed(void **state)
{
    struct fixture *f = *state;

    must_write(f, "PUT", NS "/items/large", fill(f, "{", "{}", "}"));
    must_write(f, "PATCH", NS "/items/large", fill(f, "{", "{}", "}"));
    must_write(f, "PUT", NS "/sessions/s", "{\"metadata\":{\"a\":\"b\",\"z\":\"y\"}}");
    must_write(f, "PATCH", NS "/sessions/s", fill(f, "{\"state\":{", "null", "}}"));
    must_write(f, "PATCH", NS "/sessions/s", fill(f, "{\"metadata\":{", "null", "}}"));
    expect(&f->answer, &f->clients[1], 200, "GET", NS "/sessions/s", NULL, NULL);
    assert_int_equal(json_object_size(answer_member(&f->answer, "metadata")), 1);
    conclude(f);
}

/* They come in one or two log entries, and each writes the whole item. */
static void many_small_patches_of_a_large_item_are_executed(void **state)
{
    static const char request[] = "PATCH " NS "/items/large HTTP/1.1\r\nHost: 127.0.0.1\r\n"
                                  "Content-Type: application/json\r\nContent-Length: 7\r\n\r\n"
                                  "{\"b\":1}";
    struct fixture *f = *state;
    struct http_client patchers[PATCHERS];

    must_write(f, "PUT", NS "/items/large",
               fill(f, "{\"a\":[", "\"a string that is skipped quickly\"", "]}"));
    for (unsigned i = 0; i < PATCHERS; i++) {
        patchers[i] = (struct http_client){.port = f->clients[1].port};
        assert_true(http_connect(&patchers[i]));
    }
    for (unsigned i = 0; i < PATCHERS; i++) {
        assert_true(http_send(&patchers[i], slice_of_string(request)));
    }
    for (unsigned i = 0; i < PATCHERS; i++) {
        struct http_response response = {0};

        assert_int_equal(http_receive(&patchers[i], false, &response), HTTP_ANSWERED);
        assert_true(response.status == 200 || response.status == 503 || response.status == 504);
        http_response_close(&response);
        http_client_close(&patchers[i]);
    }
    conclude(f);
}

static void the_largest_bodies_are_refused(void **state)
{
    static const struct {
        const char *method;
        const char *target;
        const char *head;
        const char *tail;
        const char *field;
    } bodies[] = {
        {"POST", NS "/sessions/s/events", "{\"events\":[", "]}", "/events"},
        {"POST", NS "/sessions/s/events", "{\"events\":[{\"type\":[", "]}]}", "/events/0/type"},
        {"POST", NS "/sessions", "[", "]", ""},
        {"POST", NS "/sessions", "{", "}", "/0"},
        {"POST", NS "/sessions", "{\"metadata\":{\"a\":[", "]}}", "/metadata/a"},
        {"PATCH", NS "/sessions/s", "{\"metadata\":{", "}}", "/metadata"},
        {"POST", NS "/transactions", "{\"ops\":[", "]}", "/ops"},
        {"POST", NS "/transactions",
         "{\"ops\":[{\"method\":\"POST\",\"path\":\"tasks\",\"body\":{\"tasks\":[", "]}}]}",
         "/ops/0/body/tasks"},
        {"POST", NS "/agents/a/instances/i/poll", "{\"epoch\":1,\"holding\":{", "}}", "/holding"},
        {"POST", NS "/agents/a/instances/i/poll", "{\"epoch\":1,\"complete\":[", "]}", "/complete"},
        {"PUT", NS "/agents/a", "{\"metadata\":[", "]}", "/metadata"},
        {"PUT", NS "/schedules/s", "{\"task\":{\"lane\":[", "]}}", "/task/lane"},
        {"PATCH", NS, "{\"quotas\":{", "}}", "/quotas/0"},
    };
    struct fixture *f = *state;

    for (size_t i = 0; i < sizeof bodies / sizeof *bodies; i++) {
        expect(&f->answer, &f->clients[0], 400, bodies[i].method, bodies[i].target, NULL,
               fill(f, bodies[i].head, "{}", bodies[i].tail));
        assert_string_equal(answer_string(&f->answer, "field"), bodies[i].field);
    }
    conclude(f);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(the_largest_patches_are_executed),
        TEST(many_small_patches_of_a_large_item_are_executed),
        TEST(the_largest_bodies_are_refused),
    };

    process_limit_test(PROCESS_LIMIT_S);
    return cmocka_run_group_tests(tests, NULL, NULL);
}
