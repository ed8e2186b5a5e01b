/* Formats human-readable tables to fit the terminal width.
 *
 * Columns that are empty in all rows are omitted. A long name in the first column gets its own
 * line; if the other columns are too wide, each row spans several lines. Printing truncates no
 * cell, except in a final free-text column on a terminal. No I/O; usable from any thread. */
#ifndef HOLDFAST_TOOLS_CLI_TABLE_H
#define HOLDFAST_TOOLS_CLI_TABLE_H

#include <stdbool.h>

#include "base/core/buffer.h"

#define TABLE_MAX_COLUMNS 12
#define TABLE_WIDTH       80 /* Width if the output is not a terminal. */

struct table {
    /* The last column holds text of any length, which is truncated only on a terminal. */
    bool ends_with_text;
    /* Private. */
    size_t n_columns;
    size_t n_cells;
    size_t capacity;
    char **cells; /* Row by row, starting with the heading. */
};

/* @names are the column headings, terminated by NULL. */
void table_init(struct table *table, const char *const *names);

/* Add the next cell, left to right and top to bottom. @text is copied and escaped. Both "" and
 * "-" count as empty cells. */
void table_add(struct table *table, struct slice text);
void table_add_string(struct table *table, const char *text);
void table_add_format(struct table *table, const char *format, ...)
    __attribute__((format(printf, 2, 3)));

/* Append all rows to @out. @width is the terminal width, or 0 if the output is not a terminal. */
void table_print(const struct table *table, size_t width, struct buffer *out);

void table_close(struct table *table);

#endif
