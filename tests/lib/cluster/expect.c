#include "tests/lib/cluster/expect.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "tests/lib/base/deadline.h"
#include "tests/lib/base/patience.h"
#include "tests/lib/cluster/soon.h"

/* A log holds up to two checkpoint sizes; the ballast is three. */
#define BALLAST_CHECKPOINTS 3
#define BALLAST_ITEMS       220
#define BALLAST_BYTES       900000 /* Of an item, with a checkpoint size of 64 MiB, ... */
#define SHORT_BALLAST_BYTES 56250  /* ... and with short logs. */

static void take_answer(struct answer *answer, enum http_outcome outcome, unsigned status,
                        const char *method, const char *target)
{
    json_decref(answer->body);
    answer->body = NULL;
    if (outcome != HTTP_ANSWERED) {
        fail_msg("%s %s: no answer (%d)", method, target, (int)outcome);
    }
    if (answer->response.status != status) {
        fail_msg("%s %s: expected %u\n%s%.2000s", method, target, status,
                 (const char *)answer->response.head.data,
                 (const char *)answer->response.body.data);
    }
    answer->body = json_loadb((const char *)answer->response.body.data, answer->response.body.size,
                              JSON_DECODE_ANY | JSON_ALLOW_NUL, NULL);
}

void expect(struct answer *answer, struct http_client *client, unsigned status, const char *method,
            const char *target, const char *headers, const char *body)
{
    struct http_request request = http_request_of(method, target, headers, body);

    expect_exchange(answer, client, status, &request);
}

void expect_exchange(struct answer *answer, struct http_client *client, unsigned status,
                     const struct http_request *request)
{
    enum http_outcome outcome = status == 503 || status == 504
                                    ? http_exchange(client, request, &answer->response)
                                    : http_exchange_patiently(client, request, &answer->response);

    take_answer(answer, outcome, status, request->method, request->target);
}

void expect_problem(const struct answer *answer, const char *name)
{
    char type[128];

    (void)snprintf(type, sizeof type, "/problems/%s", name);
    assert_string_equal(answer_header(answer, "Content-Type"), "application/problem+json");
    assert_string_equal(answer_string(answer, "type"), type);
    assert_int_equal(answer_integer(answer, "status"), answer->response.status);
    assert_true(answer_string(answer, "title")[0] != '\0');
    assert_true(json_is_string(answer_member(answer, "detail")));
}

static const json_t *find_named(const json_t *array, const char *name)
{
    for (size_t i = 0; i < json_array_size(array); i++) {
        const char *found = json_string_value(json_object_get(json_array_get(array, i), "name"));

        if (found != NULL && strcmp(found, name) == 0) {
            return json_array_get(array, i);
        }
    }
    return NULL;
}

/* One step down: the member's name up to '.' or '[', or what is in brackets. */
static const json_t *step(const json_t *value, const char **path)
{
    char name[64];
    size_t length;

    if (**path == '[') {
        length = strcspn(*path, "]");
        (void)snprintf(name, sizeof name, "%.*s", (int)length - 1, *path + 1);
        *path += length + 1;
        return name[0] >= '0' && name[0] <= '9' ? json_array_get(value, strtoul(name, NULL, 10))
                                                : find_named(value, name);
    }
    *path += **path == '.';
    length = strcspn(*path, ".[");
    (void)snprintf(name, sizeof name, "%.*s", (int)length, *path);
    *path += length;
    return json_object_get(value, name);
}

const json_t *value_at(const json_t *value, const char *path)
{
    while (value != NULL && *path != '\0') {
        value = step(value, &path);
    }
    return value;
}

const json_t *answer_member(const struct answer *answer, const char *path)
{
    const json_t *value = value_at(answer->body, path);

    if (value == NULL) {
        fail_msg("no member %s in: %.2000s", path, (const char *)answer->response.body.data);
    }
    return value;
}

long long answer_integer(const struct answer *answer, const char *path)
{
    const json_t *value = answer_member(answer, path);

    if (!json_is_integer(value)) {
        fail_msg("%s is no integer in: %.2000s", path, (const char *)answer->response.body.data);
    }
    return json_integer_value(value);
}

const char *answer_string(const struct answer *answer, const char *path)
{
    const json_t *value = answer_member(answer, path);

    if (!json_is_string(value)) {
        fail_msg("%s is no string in: %.2000s", path, (const char *)answer->response.body.data);
    }
    return json_string_value(value);
}

const char *answer_header(const struct answer *answer, const char *name)
{
    static char value[512];

    if (!http_find_header(&answer->response, name, value, sizeof value)) {
        fail_msg("no header %s in: %s", name, (const char *)answer->response.head.data);
    }
    return value;
}

void answer_close(struct answer *answer)
{
    json_decref(answer->body);
    answer->body = NULL;
    http_response_close(&answer->response);
}

/* UINT64_MAX if the node does not run. */
static uint64_t count_checkpoints(const struct cluster *cluster, unsigned node)
{
    return cluster->nodes[node].process.pid == 0
               ? UINT64_MAX
               : expect_metric(&cluster->nodes[node], "holdfast_raft_snapshots_total");
}

void expect_ballast(const struct cluster *cluster, unsigned node, uint64_t random)
{
    const uint64_t end_ms = now_ms() + PATIENCE_MS;
    uint64_t before[CLUSTER_NODES];
    struct http_client client = cluster_client(&cluster->nodes[node]);
    size_t size = cluster->has_short_logs ? SHORT_BALLAST_BYTES : BALLAST_BYTES;
    char *body = malloc(size + 3);
    struct answer answer = {0};
    char target[96];

    assert_non_null(body);
    for (unsigned i = 0; i < CLUSTER_NODES; i++) {
        before[i] = count_checkpoints(cluster, i);
    }
    body[0] = '"';
    memcpy(&body[size + 1], "\"", 2);
    for (unsigned i = 0; i < BALLAST_ITEMS; i++) {
        for (unsigned at = 1; at <= size; at++) { /* Does not compress to much less. */
            body[at] = (char)('a' + random_next(&random) % 26);
        }
        (void)snprintf(target, sizeof target, "/v1/namespaces/default/items/ballast/%u", i);
        expect(&answer, &client, 201, "PUT", target, NULL, body);
    }
    /* A checkpoint waits for the next flush, and the log grows meanwhile. */
    for (unsigned i = 0; i < CLUSTER_NODES; i++) {
        while (before[i] != UINT64_MAX &&
               count_checkpoints(cluster, i) - before[i] < BALLAST_CHECKPOINTS) {
            assert_true(now_ms() < end_ms);
            expect(&answer, &client, 200, "PUT", target, NULL, body);
        }
    }
    answer_close(&answer);
    http_client_close(&client);
    free(body);
}
