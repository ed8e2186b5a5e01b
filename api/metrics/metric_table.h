/* All metrics in one table, from which both /metrics and docs/metrics.md are written. Any thread.
 */
#ifndef HOLDFAST_API_METRIC_TABLE_H
#define HOLDFAST_API_METRIC_TABLE_H

#include "api/metrics/metric_values.h"

/* The C type of a value. METRIC_LINES is a buffer with complete samples. */
enum metric_form {
    METRIC_U64,
    METRIC_I64,
    METRIC_UNSIGNED,
    METRIC_BOOL,
    METRIC_DOUBLE,
    METRIC_LINES
};

struct metric {
    const char *name; /* NULL: the row begins a section of the page. */
    const char *type;
    enum metric_source source;
    enum metric_form form;
    size_t offset;       /* In struct metric_values: of the value of the first series. */
    size_t count_offset; /* Of a summary, whose value is its sum in nanoseconds. */
    unsigned divisor;    /* 0: none. */
    int decimals;
    const char *labels;       /* Their names, separated by ", ". */
    const char *const *words; /* The values of the only label, for an array. Ends with NULL. */
    const char *help;
    const char *section;
};

extern const struct metric metric_table[];
extern const size_t metric_table_rows;

/* metric_text.c: append the metrics whose sources @values has, in the Prometheus text format. */
void metric_table_write(const struct metric_values *values, struct buffer *text);

#endif
