/* What a node reports about itself: status, metrics and log.
 *
 * A node reports a change a moment after it happened, so tests wait for a report and never look
 * just once. Each function fails the test when the limit of patience.h is reached, and prints the
 * last value that it saw. Main thread only. */
#ifndef HOLDFAST_TESTS_SOON_H
#define HOLDFAST_TESTS_SOON_H

#include "tests/lib/cluster/cluster.h"

/* Wait until the node's answer to GET /v1/cluster has the JSON @value at @path (see value_at()):
 * expect_soon(node, "members[n2].healthy", "false"). NULL waits until there is nothing. */
void expect_soon(const struct cluster_node *node, const char *path, const char *value);

/* The node's next answer to GET /v1/cluster, which the caller releases. */
json_t *expect_view(const struct cluster_node *node);

/* Wait until a metric without labels has this value, or at least this value. The second limit
 * starts again while the value changes. */
void expect_metric_soon(const struct cluster_node *node, const char *name, uint64_t value);
void expect_metric_reaches(const struct cluster_node *node, const char *name, uint64_t least);

/* The value of a metric in the node's next answer. */
uint64_t expect_metric(const struct cluster_node *node, const char *name);

/* Wait until one line of the node's log contains @text, or at least @n lines do. */
void expect_log_soon(const struct cluster_node *node, const char *text);
void expect_log_lines_soon(const struct cluster_node *node, const char *text, unsigned n);

#endif
