#include "tests/lib/cluster/sample_data.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "tests/lib/archive/mirror_rows.h"
#include "tests/lib/cluster/expect.h"
#include "tests/lib/cluster/sample_tasks.h"

#define NAMESPACES   "/v1/namespaces/"
#define JSON         "application/json"
#define BYTES        "application/octet-stream"
#define LARGE_BYTES  900000
#define APPENDS      3u
#define MANY_EVENTS  256
#define ROWS_DEPTH   3 /* Place, key, field. */
#define STEPS_DEPTH  4 /* Task, records, number, field. */
#define ANSWER_DEPTH 5 /* Body, results, number, body, field. */
#define N_VECTORS    6

struct request {
    unsigned status; /* Of the answer. */
    const char *method;
    const char *target;  /* Behind the namespace. */
    const char *headers; /* Besides the Idempotency-Key that each has; NULL: none. */
    const char *type;    /* NULL: no body. */
    const char *body;
};

static const struct request requests[] = {
    /* Namespaces. */
    {201, "PUT", "", NULL, JSON, "{\"metadata\":{\"team\":\"blue\",\"gone\":\"soon\"}}"},
    {200, "PATCH", "", NULL, JSON,
     "{\"metadata\":{\"gone\":null,\"caf\xc3\xa9\":\"\xe2\x82\xac\"}}"},
    {201, "PUT", "-empty", NULL, JSON, "{}"},

    /* Sessions: every field, every status, replaced, changed, touched and deleted. */
    {201, "PUT", "/sessions/full", NULL, JSON,
     "{\"agent_id\":\"planner\",\"user_id\":\"u-7\",\"status\":\"paused\","
     "\"metadata\":{\"a\":\"1\",\"b\":\"2\"},\"ttl_ms\":86400000,\"sliding\":false,"
     "\"write_policy\":\"any\",\"state\":{\"n\":9223372036854775807,\"f\":-0.125,\"e\":1e300,"
     "\"list\":[null,true,\"x\",{\"y\":[]}],\"gone\":1}}"},
    {200, "PATCH", "/sessions/full", "If-Match: *\r\n", "application/merge-patch+json",
     "{\"state\":{\"gone\":null,\"more\":{\"deep\":{}}},\"metadata\":{\"b\":null},\"user_id\":"
     "null}"},
    {204, "POST", "/sessions/full/touch", NULL, JSON, "{\"ttl_ms\":172800000}"},
    {201, "POST", "/sessions", NULL, JSON, "{\"agent_id\":\"named-by-the-server\"}"},
    {201, "PUT", "/sessions/plain", "If-None-Match: *\r\n", JSON, "{}"},
    {200, "PUT", "/sessions/plain", NULL, JSON, "{\"user_id\":\"replaced\",\"ttl_ms\":3600000}"},
    {201, "PUT", "/sessions/closed", NULL, JSON, "{\"status\":\"closed\",\"state\":{\"a\":1}}"},
    {201, "PUT", "/sessions/deleted", NULL, JSON, "{}"},
    {204, "DELETE", "/sessions/deleted", NULL, NULL, NULL},

    /* Events: with and without ids, all kinds of data; trimmed, rewound, and gone on behind that.
     */
    {201, "POST", "/sessions/log/events", NULL, JSON,
     "{\"create\":{\"agent_id\":\"writer\",\"state\":{\"step\":0}},\"events\":["
     "{\"type\":\"t\",\"data\":null},{\"type\":\"t\",\"data\":false},{\"type\":\"t\",\"data\":-1},"
     "{\"type\":\"t\",\"data\":0.5},{\"type\":\"t\",\"data\":\"\\u0000\xf0\x9f\x92\xbe\"},"
     "{\"type\":\"t\",\"data\":[1,[2]]},{\"type\":\"t\",\"data\":{\"a\":{}}}]}"},
    {201, "POST", "/sessions/log/events", NULL, JSON,
     "{\"expected_seq\":7,\"events\":[{\"id\":\"e1\",\"type\":\"with id\",\"data\":8},"
     "{\"id\":\"e2\",\"type\":\"with id\",\"data\":9}],\"state_patch\":{\"step\":1}}"},
    {200, "DELETE", "/sessions/log/events?before_seq=3", NULL, NULL, NULL},
    {200, "DELETE", "/sessions/log/events?after_seq=8&expected_seq=9", NULL, NULL, NULL},
    {201, "POST", "/sessions/log/events", NULL, JSON,
     "{\"truncate_after\":7,\"events\":[{\"type\":\"behind a gap\",\"data\":{}}]}"},

    /* Items: JSON and bytes, with and without a time to live; changed, touched and deleted. */
    {201, "PUT", "/items/json?user_id=u-7", NULL, JSON, " {\"kept\": [1.0, \"as it is\"]} "},
    {201, "PUT", "/items/bytes?ttl_ms=86400000", NULL, BYTES, "\xff\xfe\x01 not UTF-8"},
    {201, "PUT", "/items/nothing", NULL, BYTES, ""},
    {201, "PUT", "/items/a//b%2Fc/%C3%A9%20", NULL, JSON, "\"a name with everything\""},
    {201, "PUT", "/items/changed?ttl_ms=3600000", NULL, JSON, "{\"a\":1,\"b\":{\"c\":2}}"},
    {200, "PATCH", "/items/changed", NULL, JSON, "{\"a\":null,\"b\":{\"d\":3}}"},
    {201, "PUT", "/items/lock?ttl_ms=3600000", "If-None-Match: *\r\n", JSON, "\"worker 7\""},
    {204, "POST", "/items/lock?touch&ttl_ms=7200000", "If-Match: *\r\n", NULL, NULL},
    {201, "PUT", "/items/expired?ttl_ms=1", NULL, JSON, "0"},
    {201, "PUT", "/items/deleted", NULL, JSON, "0"},
    {204, "DELETE", "/items/deleted", NULL, NULL, NULL},
    {201, "PUT", "/items/many/1", NULL, JSON, "1"},
    {201, "PUT", "/items/many/2", NULL, JSON, "2"},
    {200, "DELETE", "/items?prefix=many/", NULL, NULL, NULL},

    /* Transactions. */
    {200, "POST", "/transactions", NULL, JSON,
     "{\"ops\":[{\"method\":\"PUT\",\"path\":\"items/by%20transaction?ttl_ms=86400000\","
     "\"headers\":{\"If-None-Match\":\"*\"},\"body\":{\"a\":1}},"
     "{\"method\":\"PUT\",\"path\":\"items/bytes%20by%20transaction\",\"body_base64\":\"/wA=\"},"
     "{\"method\":\"CHECK\",\"path\":\"sessions/full\",\"headers\":{\"If-Match\":\"*\"}},"
     "{\"method\":\"PATCH\",\"path\":\"sessions/plain\",\"body\":{\"status\":\"paused\"}},"
     "{\"method\":\"POST\",\"path\":\"sessions/log/events\",\"body\":{\"events\":["
     "{\"type\":\"t\",\"data\":\"by transaction\"}]}}]}"},

    /* Quotas, counters, and a merge that keeps digits. */
    {200, "PATCH", "", NULL, JSON, "{\"quotas\":{\"max_bytes\":1073741824,\"max_tasks\":1000}}"},
    {201, "POST", "/items/many/counter?add=-7&user_id=u-8", NULL, NULL, NULL},
    {200, "PATCH", "/items/changed", NULL, JSON, "{\"f\":0.10}"},

    /* Tasks: waiting, in a lane, joined, and ended in each way. */
    {201, "PUT", "/agents/idle", NULL, JSON, "{\"max_running\":2,\"metadata\":{\"a\":\"1\"}}"},
    {201, "POST", "/tasks", NULL, JSON,
     "{\"tasks\":[{\"id\":\"sum\",\"agent_id\":\"idle\",\"payload\":{\"n\":0.10},\"priority\":3},"
     "{\"id\":\"done\",\"agent_id\":\"idle\",\"blocks\":\"sum\",\"user_id\":\"u-7\"},"
     "{\"id\":\"failed\",\"agent_id\":\"idle\",\"type\":\"t\"},"
     "{\"id\":\"cancelled\",\"agent_id\":\"idle\",\"session_id\":\"log\"},"
     "{\"id\":\"later\",\"agent_id\":\"idle\",\"blocks\":\"sum\",\"lane\":\"l\","
     "\"delay_ms\":86400000,\"timeout_ms\":5000}]}"},
    {200, "POST", "/tasks/done/complete", NULL, JSON, "{\"epoch\":0,\"result\":[1,\"two\"]}"},
    {200, "POST", "/tasks/failed/fail", NULL, JSON,
     "{\"epoch\":0,\"retry\":false,\"error\":{\"type\":\"e\",\"message\":\"m\"}}"},
    {200, "POST", "/tasks/cancelled/cancel", NULL, NULL, NULL},
    {201, "POST", "/tasks", NULL, JSON, "{\"tasks\":[{\"id\":\"down\",\"agent_id\":\"idle\"}]}"},
    {200, "POST", "/tasks/down/fail", NULL, JSON,
     "{\"epoch\":0,\"delay_ms\":86400000,\"error\":{\"type\":\"outage\"}}"},
    {201, "PUT", "/schedules/daily", NULL, JSON,
     "{\"cron\":\"0 9 * * mon-fri\",\"time_zone\":\"Europe/Berlin\",\"paused\":true,"
     "\"task\":{\"agent_id\":\"idle\",\"payload\":{\"kind\":\"daily\"}}}"},

    /* The GET requests read what the lists of mirror_rows.h leave out. */
    {200, "GET", "/tasks?blocks=sum&values", NULL, NULL, NULL},
    {200, "GET", "/schedules/daily", NULL, NULL, NULL},

    /* An event id that is stored in the order of time. write_much() has a compressed event. */
    {201, "POST", "/sessions/log/events", NULL, JSON,
     "{\"events\":[{\"id\":\"018bcfe5-6800-7000-8000-000000000001\",\"type\":\"t\",\"data\":3}]}"},

    /* Optional settings of agents, tasks and schedules. */
    {201, "PUT", "/agents/paced", NULL, JSON, "{\"max_starts_per_minute\":5,\"manual\":true}"},
    {201, "POST", "/tasks", NULL, JSON,
     "{\"tasks\":[{\"id\":\"patient\",\"agent_id\":\"paced\",\"max_backoff_ms\":86400000,"
     "\"delay_ms\":86400000}]}"},
    {201, "PUT", "/schedules/offset", NULL, JSON,
     "{\"cron\":\"0 9 * * *\",\"time_zone\":\"+05:30\",\"paused\":true,"
     "\"task\":{\"agent_id\":\"paced\"}}"},

    {200, "GET", "/agents/paced", NULL, NULL, NULL},
    {200, "GET", "/tasks/patient", NULL, NULL, NULL},
    {200, "GET", "/schedules/offset", NULL, NULL, NULL},

    /* Each form of a stored vector, for assert_vectors_are_found(). */
    {201, "PUT", "/items/vectors/numbers", NULL, JSON, "{\"kind\":\"fact\",\"v\":[0.4,-3e-1]}"},
    {201, "PUT", "/items/vectors/compact", NULL, JSON, "{\"kind\":\"fact\",\"v\":\"HoE=\"}"},
    {201, "PUT", "/items/vectors/several?user_id=u-7", NULL, JSON,
     "{\"kind\":\"fact\",\"v\":[[0,1],\"f4E=\"]}"},
    {201, "PUT", "/items/vectors/empty", NULL, JSON, "{\"kind\":\"fact\",\"v\":[]}"},
    {201, "PUT", "/items/vectors/absent", NULL, JSON, "{\"kind\":\"fact\"}"},
    {201, "PUT", "/items/vectors/filtered", NULL, JSON, "{\"kind\":\"guess\",\"v\":[0,-1]}"},
};

#define N_REQUESTS (sizeof requests / sizeof requests[0])

/* --- Comparing --- */

/* All of @expected is in @found. Objects down to @depth are the API's, which may have more fields
 * in a later version; what is deeper are documents of clients, which must be equal. */
static void assert_kept(const struct sample_data *data, const char *place, const json_t *expected,
                        const json_t *found, unsigned depth)
{
    char inner[512];
    const char *name;
    json_t *value;

    if (depth > 0 && json_is_object(expected) && json_is_object(found)) {
        json_object_foreach((json_t *)expected, name, value)
        {
            (void)snprintf(inner, sizeof inner, "%s / %s", place, name);
            if (!data->may_lack_nulls || !json_is_null(value) ||
                json_object_get(found, name) != NULL) {
                assert_kept(data, inner, value, json_object_get(found, name), depth - 1);
            }
        }
    } else if (depth > 0 && json_is_array(expected) &&
               json_array_size(expected) == json_array_size(found)) {
        for (size_t i = 0; i < json_array_size(expected); i++) {
            (void)snprintf(inner, sizeof inner, "%s / %zu", place, i);
            assert_kept(data, inner, json_array_get(expected, i), json_array_get(found, i),
                        depth - 1);
        }
    } else if (!json_equal(expected, found)) {
        char *expected_text = json_dumps(expected, JSON_ENCODE_ANY);
        char *found_text = found == NULL ? NULL : json_dumps(found, JSON_ENCODE_ANY);

        fail_msg("%s was %.600s, and is %.600s", place, expected_text,
                 found_text == NULL ? "missing" : found_text);
    }
}

/* --- Requests --- */

/* Send one of the requests. Gives what a client sees of the answer, for json_decref(). */
static json_t *send(struct http_client *client, const char *ns, size_t number)
{
    static const char *const seen[] = {"ETag", "Location", "Holdfast-Revision"};
    const struct request *request = &requests[number];
    char target[256];
    char headers[128];
    char value[512];
    const struct http_request http = {
        .method = request->method,
        .target = target,
        .headers = headers,
        .content_type = request->type,
        .body = slice_of_string(request->body == NULL ? "" : request->body),
        .has_body = request->body != NULL,
    };
    struct answer answer = {0};
    json_t *kept;

    (void)snprintf(target, sizeof target, NAMESPACES "%s%s", ns, request->target);
    (void)snprintf(headers, sizeof headers, "Idempotency-Key: %s-%zu\r\n%s", ns, number,
                   request->headers == NULL ? "" : request->headers);
    expect_exchange(&answer, client, request->status, &http);
    kept = json_pack("{s:O?}", "body", answer.body);
    assert_non_null(kept);
    for (size_t i = 0; i < sizeof seen / sizeof seen[0]; i++) {
        if (http_find_header(&answer.response, seen[i], value, sizeof value)) {
            assert_int_equal(json_object_set_new(kept, seen[i], json_string(value)), 0);
        }
    }
    if (strcmp(request->method, "GET") == 0) { /* It is read anew, at the current revision. */
        assert_int_equal(json_object_del(kept, "Holdfast-Revision"), 0);
    }
    answer_close(&answer);
    return kept;
}

/* Rows that are larger than a page of the store, and more than a page of the API. */
static void write_much(struct http_client *client, const char *ns)
{
    struct buffer body = BUFFER_EMPTY;
    struct answer answer = {0};
    char target[128];

    (void)snprintf(target, sizeof target, NAMESPACES "%s/items/large", ns);
    memset(buffer_extend(&body, LARGE_BYTES), '7', LARGE_BYTES);
    expect_exchange(&answer, client, 201,
                    &(struct http_request){.method = "PUT",
                                           .target = target,
                                           .content_type = "application/octet-stream",
                                           .body = buffer_slice(&body),
                                           .has_body = true});
    buffer_clear(&body);
    buffer_append_string(&body, "{\"create\":{},\"events\":[");
    buffer_append_format(&body, "{\"type\":\"t\",\"data\":\"%2000s\"}", "compressible");
    for (unsigned i = 1; i < MANY_EVENTS; i++) {
        buffer_append_format(&body, ",{\"type\":\"t\",\"data\":%u}", i);
    }
    buffer_append_string(&body, "]}");
    buffer_append_byte(&body, '\0');
    (void)snprintf(target, sizeof target, NAMESPACES "%s/sessions/long/events", ns);
    for (unsigned i = 0; i < APPENDS; i++) {
        expect(&answer, client, 201, "POST", target, NULL, (const char *)body.data);
    }
    answer_close(&answer);
    buffer_close(&body);
}

/* What the API lists in the namespaces that begin with @ns, for json_decref(). */
static json_t *read_rows(struct http_client *client, const char *ns)
{
    json_t *places = mirror_rows_of_node(client);
    const char *place;
    const char *key;
    json_t *rows;
    json_t *row;
    void *next;

    if (places == NULL) {
        fail_msg("not all could be read through port %u", client->port);
    }
    json_object_foreach(places, place, rows)
    {
        json_object_foreach_safe(rows, next, key, row)
        {
            if (strncmp(key, ns, strlen(ns)) != 0) {
                assert_int_equal(json_object_del(rows, key), 0);
            }
        }
    }
    return places;
}

static void assert_vectors_are_found(struct http_client *client, const char *ns)
{
    static const struct {
        const char *key;
        double score; /* Only two decimal places are promised. */
    } nearest[] = {
        {"vectors/compact", 0.973}, {"vectors/several", 0.707}, {"vectors/numbers", 0.6}};
    const size_t n_nearest = sizeof nearest / sizeof nearest[0];
    struct answer answer = {0};
    char target[128];

    (void)snprintf(target, sizeof target, NAMESPACES "%s/search/items", ns);
    expect(&answer, client, 200, "POST", target, NULL,
           "{\"prefix\":\"vectors/\",\"field\":\"v\",\"vector\":[0,-1],"
           "\"filter\":{\"kind\":\"fact\"}}");
    assert_int_equal(answer_integer(&answer, "scanned"), N_VECTORS);
    assert_int_equal(answer_integer(&answer, "skipped"), 1);
    assert_int_equal(json_array_size(answer_member(&answer, "items")), n_nearest);
    for (size_t i = 0; i < n_nearest; i++) {
        const json_t *row = json_array_get(answer_member(&answer, "items"), i);
        double error = json_number_value(value_at(row, "score")) - nearest[i].score;

        assert_string_equal(json_string_value(value_at(row, "key")), nearest[i].key);
        assert_true(error > -0.005 && error < 0.005);
    }
    answer_close(&answer);
}

void sample_data_write(struct sample_data *data, const char *ns, const struct cluster_node *node)
{
    struct http_client client = cluster_client(node);

    data->ns = ns;
    data->answers = json_array();
    for (size_t i = 0; i < N_REQUESTS; i++) {
        assert_int_equal(json_array_append_new(data->answers, send(&client, ns, i)), 0);
    }
    write_much(&client, ns);
    sample_tasks_begin(&client, ns);
    data->steps = sample_tasks_read(&client, ns);
    sample_tasks_begin_family(&client, ns);
    data->rows = read_rows(&client, ns);
    assert_int_equal(mirror_rows_count(data->rows, "namespaces"), 2);
    assert_int_equal(mirror_rows_count(data->rows, "sessions"), 7);
    assert_int_equal(mirror_rows_count(data->rows, "items"), 10 + N_VECTORS);
    assert_true(mirror_rows_count(data->rows, "events") > APPENDS * MANY_EVENTS);
    assert_vectors_are_found(&client, ns);
    http_client_close(&client);
}

static void assert_absent(struct http_client *client, unsigned status, const char *ns,
                          const char *rest)
{
    struct answer answer = {0};
    char target[128];

    (void)snprintf(target, sizeof target, NAMESPACES "%s/%s", ns, rest);
    expect(&answer, client, status, "GET", target, NULL, NULL);
    answer_close(&answer);
}

static void assert_steps_kept(const struct sample_data *data, struct http_client *client,
                              const char *ns)
{
    json_t *steps = sample_tasks_read(client, ns);

    assert_kept(data, "steps", data->steps, steps, STEPS_DEPTH);
    json_decref(steps);
}

void sample_data_check(const struct sample_data *data, const struct cluster_node *node)
{
    struct http_client client = cluster_client(node);
    json_t *rows;

    for (size_t i = 0; i < N_REQUESTS; i++) {
        json_t *again = send(&client, data->ns, i);

        assert_kept(data, requests[i].target, json_array_get(data->answers, i), again,
                    ANSWER_DEPTH);
        json_decref(again);
    }
    rows = read_rows(&client, data->ns);
    assert_kept(data, node->name, data->rows, rows, ROWS_DEPTH);
    json_decref(rows);
    assert_steps_kept(data, &client, data->ns);
    assert_vectors_are_found(&client, data->ns);
    assert_absent(&client, 404, data->ns, "items/expired");
    assert_absent(&client, 410, data->ns, "sessions/deleted");
    http_client_close(&client);
}

void sample_data_finish(const struct sample_data *data, const char *ns,
                        const struct cluster_node *node)
{
    struct http_client client = cluster_client(node);

    assert_steps_kept(data, &client, ns);
    assert_vectors_are_found(&client, ns);
    sample_tasks_finish(&client, ns);
    sample_tasks_finish_family(&client, ns);
    http_client_close(&client);
}

void sample_data_close(struct sample_data *data)
{
    json_decref(data->answers);
    json_decref(data->rows);
    json_decref(data->steps);
    *data = (struct sample_data){0};
}
