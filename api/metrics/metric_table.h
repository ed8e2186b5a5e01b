/* The table of all metrics, from which /metrics and docs/metrics.md are generated. Usable from any
 * thread. */
#ifndef HOLDFAST_API_METRIC_TABLE_H
#define HOLDFAST_API_METRIC_TABLE_H

#include "api/metrics/metric_values.h"

/* The C type of a metric's value. METRIC_LINES is a buffer of preformatted sample lines. */
enum metric_form {
    METRIC_U64,
    METRIC_I64,
    METRIC_UNSIGNED,
    METRIC_BOOL,
    METRIC_DOUBLE,
    METRIC_LINES
};

struct metric {
    const char *name; /* NULL in a row that starts a section of docs/metrics.md. */
    const char *type;
    enum metric_source source;
    enum metric_form form;
    size_t offset;       /* Offset of the first series' value in struct metric_values. */
    size_t count_offset; /* For a summary: offset of its count. @offset is then its sum, in ns. */
    unsigned divisor;    /* The value is divided by this; 0 means no division. */
    int decimals;
    const char *labels;       /* The label names, separated by ", ". */
    const char *const *words; /* For an array: the label value of each element, then NULL. */
    const char *help;
    const char *section;
};

extern const struct metric metric_table[];
extern const size_t metric_table_rows;

/* Append the metrics whose source is set in values->has, in Prometheus format (metric_text.c). */
void metric_table_write(const struct metric_values *values, struct buffer *text);

#endif
