/* The columns of the mirror's tables. CREATE TABLE, COPY and the upserts all use these lists.
 *
 * Existing databases have these columns in this order. A new column also needs a schema migration
 * (mirror_tables.c). Callable from any thread. */
#ifndef HOLDFAST_STORAGE_ARCHIVE_MIRROR_COLUMNS_H
#define HOLDFAST_STORAGE_ARCHIVE_MIRROR_COLUMNS_H

#include "storage/archive/mirror/mirror_sink.h"

enum mirror_table {
    MIRROR_NEW_NAMESPACES,
    MIRROR_NEW_SESSIONS,
    MIRROR_NEW_EVENTS,
    MIRROR_NEW_ITEMS,
    MIRROR_NEW_AGENTS,
    MIRROR_NEW_TASKS,
    MIRROR_GONE_NAMESPACES, /* Columns: name */
    MIRROR_GONE_SESSIONS,   /* Columns: namespace, id */
    MIRROR_GONE_ITEMS,      /* Columns: namespace, key */
    MIRROR_GONE_AGENTS,     /* Columns: namespace, id */
    MIRROR_GONE_TASKS,      /* Columns: namespace, id */
    MIRROR_GONE_EVENTS,     /* Columns: namespace, session_id, after_seq, before_seq */
    MIRROR_TABLES
};

#define MIRROR_LAYOUTS (MIRROR_NEW_TASKS + 1)

/* The values of one row. */
struct mirror_record {
    struct mirror_namespace ns;
    struct session_row session;
    union {
        struct namespace_row space;
        struct event_row event;
        struct item_row item; /* item.value is set only for a JSON item. */
        struct agent_row agent;
        struct task_row task;
    };
    struct task_values values;
    const struct slice *bytes; /* The value of a binary item; NULL for other items. */
};

/* The *_OR_NULL types store NULL if the value is empty or 0. */
enum mirror_column_type {
    COLUMN_NAME, /* Text that sorts bytewise, as in the API, whatever the database's collation. */
    COLUMN_TEXT,
    COLUMN_TEXT_OR_NULL,
    COLUMN_MESSAGE, /* Like COLUMN_TEXT_OR_NULL, but invalid UTF-8 is repaired. */
    COLUMN_WORD,    /* An enum, stored as its name from mirror_column.words. */
    COLUMN_NUMBER,
    COLUMN_NUMBER_OR_NULL,
    COLUMN_TIME,
    COLUMN_TIME_OR_NULL,
    COLUMN_BOOL,
    COLUMN_BYTES,
    COLUMN_JSON,   /* jsonb; an empty value is stored as NULL. */
    COLUMN_OBJECT, /* jsonb; an empty value is stored as {}. */
    COLUMN_RAW     /* The row's preceding JSON columns as text, if jsonb cannot hold one of them. */
};

struct mirror_column {
    const char *name;
    enum mirror_column_type type;
    size_t offset; /* Offset of the value in struct mirror_record. */
    const char *const *words;
};

struct mirror_layout {
    const char *name;
    const struct mirror_column *columns;
    size_t n_columns;
    size_t n_keys; /* The first n_keys columns are the primary key. */
};

extern const struct mirror_layout mirror_layouts[MIRROR_LAYOUTS];

/* Return the SQL that creates @table, or that upserts its staged rows. Do not free the result. */
const char *mirror_create_sql(enum mirror_table table);
const char *mirror_upsert_sql(enum mirror_table table);

/* Append the column definitions of @table's staging table to @sql. */
void mirror_append_columns(enum mirror_table table, struct buffer *sql);

/* The upsert of tasks runs this statement before it writes the first child task. */
#define MIRROR_ADD_PARENT "ALTER TABLE tasks ADD COLUMN parent text"

#endif
