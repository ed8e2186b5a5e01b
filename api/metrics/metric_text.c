/* Renders the table of metrics in the Prometheus text format; see metric_table.h. */
#include "api/metrics/metric_table.h"

/* Append a sample's value and the newline. The caller has written the name and the labels. */
static void write_value(const struct metric *metric, const void *value, struct buffer *text)
{
    unsigned divisor = metric->divisor == 0 ? 1 : metric->divisor;
    double number;

    buffer_append_byte(text, ' ');
    if (metric->form == METRIC_BOOL) {
        buffer_append_number(text, *(const bool *)value ? 1 : 0);
    } else if (metric->form == METRIC_UNSIGNED) {
        buffer_append_number(text, *(const unsigned *)value);
    } else if (metric->form == METRIC_U64 && metric->decimals == 0) {
        buffer_append_number(text, *(const uint64_t *)value / divisor);
    } else {
        number = metric->form == METRIC_DOUBLE ? *(const double *)value
                                               : (double)*(const int64_t *)value;
        buffer_append_format(text, "%.*f", metric->decimals, number / divisor);
    }
    buffer_append_byte(text, '\n');
}

static const char *role_label(const struct node_member *member)
{
    enum node_role role = member->role;

    if (member->is_temporary) {
        return "temporary";
    }
    return role == NODE_ROLE_VOTER ? "voter" : role == NODE_ROLE_STANDBY ? "standby" : "spare";
}

/* Member names contain only letters, digits and "-_.", so the labels need no escaping. */
static void write_member(const struct metric *metric, const struct node_member *member,
                         const void *value, struct buffer *text)
{
    if ((metric->form == METRIC_U64 && *(const uint64_t *)value == UINT64_MAX) ||
        (metric->form == METRIC_I64 && *(const int64_t *)value == NODE_CLOCK_UNKNOWN)) {
        return; /* Omit the sample: the value has not been measured yet. */
    }
    buffer_append_format(text, "%s{member=\"%s\"", metric->name, member->name);
    if (strstr(metric->labels, "role") != NULL) {
        buffer_append_format(text, ",role=\"%s\"", role_label(member));
    }
    buffer_append_byte(text, '}');
    write_value(metric, value, text);
}

static const void *at(const struct metric_values *values, size_t offset)
{
    return (const uint8_t *)values + offset;
}

static void write_series(const struct metric *metric, const struct metric_values *values,
                         struct buffer *text)
{
    const void *value = at(values, metric->offset);

    if (metric->form == METRIC_LINES) {
        buffer_append_slice(text, buffer_slice(value));
    } else if (metric->source == METRIC_MEMBERS) {
        for (unsigned i = 0; i < values->node.n_members; i++) {
            write_member(metric, &values->node.members[i],
                         at(values, metric->offset + i * sizeof *values->node.members), text);
        }
    } else if (metric->source == METRIC_ARCHIVES) {
        for (size_t i = 0; i < values->n_archives; i++) {
            buffer_append_format(text, "%s{%s=\"%zu\"}", metric->name, metric->labels, i);
            write_value(metric, at(values, metric->offset + i * sizeof *values->archives), text);
        }
    } else if (metric->words != NULL) {
        for (size_t i = 0; metric->words[i] != NULL; i++) {
            buffer_append_format(text, "%s{%s=\"%s\"}", metric->name, metric->labels,
                                 metric->words[i]);
            write_value(metric, (const uint64_t *)value + i, text);
        }
    } else if (metric->count_offset != 0) {
        buffer_append_format(text, "%s_sum %.9f\n%s_count", metric->name,
                             (double)*(const uint64_t *)value / 1e9, metric->name);
        write_value(metric, at(values, metric->count_offset), text);
    } else {
        buffer_append_string(text, metric->name);
        write_value(metric, value, text);
    }
}

void metric_table_write(const struct metric_values *values, struct buffer *text)
{
    for (size_t i = 0; i < metric_table_rows; i++) {
        const struct metric *metric = &metric_table[i];

        if (metric->name != NULL && values->has[metric->source]) {
            buffer_append_format(text, "# HELP %s %s\n# TYPE %s %s\n", metric->name, metric->help,
                                 metric->name, metric->type);
            write_series(metric, values, text);
        }
    }
}
