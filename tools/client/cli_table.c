#include "tools/client/cli_table.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/core/check.h"
#include "base/core/memory.h"
#include "tools/client/cli_text.h"

#define GAP 2
/* Shrink the first column only if at least this width is left for it. Otherwise a row that does
 * not fit is wrapped. */
#define MIN_FIRST   8
#define MIN_TEXT    10 /* Width reserved for a final free-text column. */
#define INDENTATION 4  /* Indentation of a row's continuation lines. */
#define ELLIPSIS    "\xe2\x80\xa6"

/* The layout of the visible columns. The arrays are indexed by display position. */
struct layout {
    size_t n;                          /* Number of visible columns. */
    size_t columns[TABLE_MAX_COLUMNS]; /* Column index in the table. */
    size_t widths[TABLE_MAX_COLUMNS];
    bool breaks[TABLE_MAX_COLUMNS]; /* True if the column starts a new line. */
    size_t text_width;              /* A final free-text column is truncated to this width. */
};

/* --- Cells --- */

void table_init(struct table *table, const char *const *names)
{
    *table = (struct table){.ends_with_text = false};
    while (names[table->n_columns] != NULL) {
        CHECK(table->n_columns < TABLE_MAX_COLUMNS);
        table->n_columns++;
    }
    for (size_t i = 0; names[i] != NULL; i++) {
        table_add_string(table, names[i]);
    }
}

void table_add(struct table *table, struct slice text)
{
    struct buffer cell = BUFFER_EMPTY;

    text_append_escaped(&cell, text, TEXT_LINE);
    buffer_append_byte(&cell, '\0');
    if (table->n_cells == table->capacity) {
        table->capacity = table->capacity == 0 ? 64 : table->capacity * 2;
        table->cells = memory_resize(table->cells, table->capacity * sizeof *table->cells);
    }
    table->cells[table->n_cells++] = memory_copy_string((const char *)cell.data);
    buffer_close(&cell);
}

void table_add_string(struct table *table, const char *text)
{
    table_add(table, slice_of_string(text));
}

void table_add_format(struct table *table, const char *format, ...)
{
    char text[256];
    va_list args;

    va_start(args, format);
    (void)vsnprintf(text, sizeof text, format, args); /* An overlong cell is truncated. */
    va_end(args);
    table_add_string(table, text);
}

/* --- Layout --- */

static size_t n_rows(const struct table *table)
{
    return table->n_cells / table->n_columns; /* Includes the heading row. */
}

static const char *cell_of(const struct table *table, size_t row, size_t column)
{
    return table->cells[row * table->n_columns + column];
}

static size_t width_of(const char *text)
{
    return text_width(slice_of_string(text));
}

static bool is_empty(const char *text)
{
    return text[0] == '\0' || strcmp(text, "-") == 0;
}

/* False if all cells of @column are empty. The first column is always shown, and so are all
 * columns of a table that has only a heading. */
static bool is_shown(const struct table *table, size_t column)
{
    bool has_value = column == 0 || n_rows(table) == 1;

    for (size_t row = 1; row < n_rows(table) && !has_value; row++) {
        has_value = !is_empty(cell_of(table, row, column));
    }
    return has_value;
}

/* Width of the widest cell in @column, ignoring cells wider than @limit. The heading always
 * counts. */
static size_t widest(const struct table *table, size_t column, size_t limit)
{
    size_t result = width_of(cell_of(table, 0, column));

    for (size_t row = 1; row < n_rows(table); row++) {
        size_t width = width_of(cell_of(table, row, column));

        result = width > result && width <= limit ? width : result;
    }
    return result;
}

static bool is_text(const struct table *table, size_t column)
{
    return table->ends_with_text && column + 1 == table->n_columns;
}

/* Start a new line at each column that would exceed @width. */
static void break_lines(struct layout *layout, size_t width)
{
    size_t used = layout->widths[0];

    for (size_t i = 1; i < layout->n; i++) {
        layout->breaks[i] = used + GAP + layout->widths[i] > width;
        used = (layout->breaks[i] ? INDENTATION : used + GAP) + layout->widths[i];
    }
}

static void lay_out(const struct table *table, size_t width, struct layout *layout)
{
    size_t others = 0;

    *layout = (struct layout){.n = 0};
    for (size_t column = 0; column < table->n_columns; column++) {
        size_t wide = widest(table, column, SIZE_MAX);

        if (is_shown(table, column)) {
            wide = is_text(table, column) && wide > MIN_TEXT ? MIN_TEXT : wide;
            layout->columns[layout->n] = column;
            layout->widths[layout->n++] = wide;
            others += column == 0 ? 0 : GAP + wide;
        }
    }
    if (layout->widths[0] + others > width && others + MIN_FIRST <= width) {
        layout->widths[0] = widest(table, 0, width - others);
        others += layout->widths[0];
    } else {
        others += layout->widths[0];
        break_lines(layout, width);
    }
    layout->text_width = others < width ? width - others + MIN_TEXT : MIN_TEXT;
}

/* --- Printing --- */

static void end_line(struct buffer *out)
{
    while (out->size > 0 && out->data[out->size - 1] == ' ') {
        out->size--; /* Trim trailing spaces. */
    }
    if (out->size > 0 && out->data[out->size - 1] == '\n') {
        return; /* Omit a line whose cells are all empty. */
    }
    buffer_append_byte(out, '\n');
}

static void pad(struct buffer *out, size_t n)
{
    memset(buffer_extend(out, n), ' ', n);
}

static void print_text(const char *text, size_t width, struct buffer *out)
{
    struct slice whole = slice_of_string(text);

    if (text_width(whole) <= width) {
        buffer_append_slice(out, whole);
        return;
    }
    buffer_append_slice(out, text_cut(whole, width - 1));
    buffer_append_string(out, ELLIPSIS);
}

static void print_row(const struct table *table, const struct layout *layout, size_t row,
                      bool is_terminal, struct buffer *out)
{
    for (size_t i = 0; i < layout->n; i++) {
        const char *text = cell_of(table, row, layout->columns[i]);
        size_t width = width_of(text);

        if (layout->breaks[i]) {
            end_line(out);
            pad(out, INDENTATION);
        }
        if (is_terminal && is_text(table, layout->columns[i])) {
            print_text(text, layout->text_width, out);
            continue;
        }
        buffer_append_string(out, text);
        if (i + 1 == layout->n || layout->breaks[i + 1]) {
            continue;
        }
        /* After an overlong name in the first column, continue the row on the next line. */
        if (width > layout->widths[i]) {
            end_line(out);
            width = 0;
        }
        pad(out, layout->widths[i] + GAP - width);
    }
    end_line(out);
}

void table_print(const struct table *table, size_t width, struct buffer *out)
{
    struct layout layout;

    lay_out(table, width == 0 ? TABLE_WIDTH : width, &layout);
    for (size_t row = 0; row < n_rows(table); row++) {
        print_row(table, &layout, row, width != 0, out);
    }
}

void table_close(struct table *table)
{
    for (size_t i = 0; i < table->n_cells; i++) {
        free(table->cells[i]);
    }
    free(table->cells);
    *table = (struct table){.ends_with_text = false};
}
