/* Rows and columns for people, within the width of their terminal.
 *
 * A column that is empty in all rows is left out. A long name in the first column gets a line of
 * its own, and if the other columns are too wide, each row takes several lines. No value is cut but
 * that of a last column of text, on a terminal. Pure, any thread. */
#ifndef HOLDFAST_TOOLS_CLI_TABLE_H
#define HOLDFAST_TOOLS_CLI_TABLE_H

#include <stdbool.h>

#include "base/core/buffer.h"

#define TABLE_MAX_COLUMNS 12
#define TABLE_WIDTH       80 /* Where there is no terminal. */

struct table {
    /* The last column holds text of any length: it is cut to the terminal, and whole elsewhere. */
    bool ends_with_text;
    /* Private. */
    size_t n_columns;
    size_t n_cells;
    size_t capacity;
    char **cells; /* The first n_columns are the heading. */
};

/* The heading: NULL-terminated names. */
void table_init(struct table *table, const char *const *names);

/* The next cell, from left to right and top to bottom; "" and "-" are empty. Copied, and escaped.
 */
void table_add(struct table *table, struct slice text);
void table_add_string(struct table *table, const char *text);
void table_add_format(struct table *table, const char *format, ...)
    __attribute__((format(printf, 2, 3)));

/* Append all rows. @width is that of the terminal; 0: there is none. */
void table_print(const struct table *table, size_t width, struct buffer *out);

void table_close(struct table *table);

#endif
