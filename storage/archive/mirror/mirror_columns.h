/* The columns of the mirror's tables. CREATE TABLE, COPY and the merge all follow these lists.
 *
 * Databases exist with these columns in this order. A new column also needs a step of the schema
 * (mirror_tables.c). Any thread. */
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
    MIRROR_GONE_NAMESPACES, /* name */
    MIRROR_GONE_SESSIONS,   /* namespace, id */
    MIRROR_GONE_ITEMS,      /* namespace, key */
    MIRROR_GONE_AGENTS,     /* namespace, id */
    MIRROR_GONE_TASKS,      /* namespace, id */
    MIRROR_GONE_EVENTS,     /* namespace, session_id, after_seq, before_seq */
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
        struct item_row item; /* With a value only if that is JSON. */
        struct agent_row agent;
        struct task_row task;
    };
    struct task_values values;
    const struct slice *bytes; /* Of a binary item. */
};

/* "OR_NULL": if the value is empty or 0. */
enum mirror_column_type {
    COLUMN_NAME, /* Sorts by its bytes, as in the API, whatever the language of the database. */
    COLUMN_TEXT,
    COLUMN_TEXT_OR_NULL,
    COLUMN_MESSAGE, /* The same, but it may be invalid UTF-8. */
    COLUMN_WORD,    /* An enum. */
    COLUMN_NUMBER,
    COLUMN_NUMBER_OR_NULL,
    COLUMN_TIME,
    COLUMN_TIME_OR_NULL,
    COLUMN_BOOL,
    COLUMN_BYTES,
    COLUMN_JSON,   /* Empty: NULL. */
    COLUMN_OBJECT, /* Empty: {}. */
    COLUMN_RAW     /* The JSON columns before it as text, if jsonb cannot hold one of them. */
};

struct mirror_column {
    const char *name;
    enum mirror_column_type type;
    size_t offset; /* In struct mirror_record. */
    const char *const *words;
};

struct mirror_layout {
    const char *name;
    const struct mirror_column *columns;
    size_t n_columns;
    size_t n_keys; /* The first columns are the primary key. */
};

extern const struct mirror_layout mirror_layouts[MIRROR_LAYOUTS];

/* The statements that create a table, and that insert or update its staged rows. Never freed. */
const char *mirror_create_sql(enum mirror_table table);
const char *mirror_upsert_sql(enum mirror_table table);

/* Append the names and types of all columns that a batch has. */
void mirror_append_columns(enum mirror_table table, struct buffer *sql);

/* The upsert of tasks runs this before it writes the first child. */
#define MIRROR_ADD_PARENT "ALTER TABLE tasks ADD COLUMN parent text"

#endif
