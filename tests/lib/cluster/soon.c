#include "tests/lib/cluster/soon.h"

#include <inttypes.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdint.h>
#include <stdlib.h>

#include <cmocka.h>

#include "tests/lib/base/patience.h"
#include "tests/lib/cluster/expect.h"

/* --- Status --- */

json_t *expect_view(const struct cluster_node *node)
{
    struct patience patience = patience_start();
    json_t *view;

    while ((view = cluster_view(node)) == NULL) {
        if (!patience_pause(&patience, 0)) {
            fail_msg("%s does not answer GET /v1/cluster: see %s", node->name, node->log_path);
        }
    }
    return view;
}

void expect_soon(const struct cluster_node *node, const char *path, const char *value)
{
    json_t *expected = value == NULL ? NULL : json_loads(value, JSON_DECODE_ANY, NULL);
    struct patience patience = patience_start();
    json_t *view = expect_view(node);

    assert_true(value == NULL || expected != NULL);
    while (value == NULL ? value_at(view, path) != NULL
                         : !json_equal(value_at(view, path), expected)) {
        if (!patience_pause(&patience, 0)) {
            const char *last = json_dumps(value_at(view, path), JSON_ENCODE_ANY);

            fail_msg("%s of %s is %s, not %s: see %s", path, node->name,
                     last == NULL ? "missing" : last, value == NULL ? "missing" : value,
                     node->log_path);
        }
        json_decref(view);
        view = expect_view(node);
    }
    json_decref(view);
    json_decref(expected);
}

/* --- Metrics --- */

uint64_t expect_metric(const struct cluster_node *node, const char *name)
{
    struct patience patience = patience_start();
    uint64_t value = 0;

    while (!cluster_metric(node, name, &value)) {
        if (!patience_pause(&patience, 0)) {
            fail_msg("%s does not report %s: see %s", node->name, name, node->log_path);
        }
    }
    return value;
}

void expect_metric_soon(const struct cluster_node *node, const char *name, uint64_t value)
{
    struct patience patience = patience_start();
    uint64_t last;

    while ((last = expect_metric(node, name)) != value) {
        if (!patience_pause(&patience, 0)) {
            fail_msg("%s of %s is %" PRIu64 ", not %" PRIu64 ": see %s", name, node->name, last,
                     value, node->log_path);
        }
    }
}

void expect_metric_reaches(const struct cluster_node *node, const char *name, uint64_t least)
{
    struct patience patience = patience_start();
    uint64_t last;

    while ((last = expect_metric(node, name)) < least) {
        if (!patience_pause(&patience, last)) {
            fail_msg("%s of %s is %" PRIu64 ", less than %" PRIu64 ": see %s", name, node->name,
                     last, least, node->log_path);
        }
    }
}

/* --- The log --- */

void expect_log_lines_soon(const struct cluster_node *node, const char *text, unsigned n)
{
    struct patience patience = patience_start();
    unsigned last;

    while ((last = cluster_log_count(node, text)) < n) {
        if (!patience_pause(&patience, last)) {
            fail_msg("%s has %u of %u lines with \"%s\"", node->log_path, last, n, text);
        }
    }
}

void expect_log_soon(const struct cluster_node *node, const char *text)
{
    expect_log_lines_soon(node, text, 1);
}
