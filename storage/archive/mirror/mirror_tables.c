#include "storage/archive/mirror/mirror_tables.h"

#include <inttypes.h>
#include <pthread.h>
#include <stdio.h>

#include "base/core/check.h"
#include "storage/archive/mirror/mirror_delete.h"
#include "storage/archive/postgres/postgres_statement.h"

#define EPOCH_MS 946684800000ll /* 2000-01-01: where PostgreSQL's times begin. */

/* --- Tables --- */

#define NAME "text COLLATE \"C\" NOT NULL"

/* fill_steps() adds the tables of mirror_columns.h. Each step ends with NULL. */
static const char *version_1[7] = {
    "CREATE TABLE position ("
    "is_only boolean PRIMARY KEY DEFAULT true CHECK (is_only), "
    "cluster_id uuid, "
    "revision bigint NOT NULL, "
    "newest_revision bigint NOT NULL, "
    "exact boolean GENERATED ALWAYS AS (cluster_id IS NOT NULL AND revision = newest_revision) "
    "STORED, "
    "time timestamptz, "
    "node text, "
    "updated_at timestamptz, "
    "replacements bigint NOT NULL DEFAULT 0)",
    "INSERT INTO position (revision, newest_revision) VALUES (0, 0)",
};
static const char *version_2[3];
static const char *const *const steps[] = {version_1, version_2};

static void fill_steps(void)
{
    for (enum mirror_table table = MIRROR_NEW_NAMESPACES; table <= MIRROR_NEW_ITEMS; table++) {
        version_1[2 + table] = mirror_create_sql(table);
    }
    version_2[0] = mirror_create_sql(MIRROR_NEW_AGENTS);
    version_2[1] = mirror_create_sql(MIRROR_NEW_TASKS);
}

/* --- Sessions of PostgreSQL --- */

/* Where a batch is copied to, before it is merged: temporary tables, which are found before others
 * of their names. Behind a pooler, each transaction creates those that it needs, and drops them. */
static const struct staging {
    const char *name;
    const char *columns; /* NULL: those of its layout. */
    const char *copy;
    const char *clear;
} stagings[MIRROR_TABLES] = {
#define STAGING(name, columns)                                                                     \
    {                                                                                              \
        name, columns, "COPY " name " FROM STDIN (FORMAT binary)", "TRUNCATE " name                \
    }
    [MIRROR_NEW_NAMESPACES] = STAGING("new_namespaces", NULL),
    [MIRROR_NEW_SESSIONS] = STAGING("new_sessions", NULL),
    [MIRROR_NEW_EVENTS] = STAGING("new_events", NULL),
    [MIRROR_NEW_ITEMS] = STAGING("new_items", NULL),
    [MIRROR_NEW_AGENTS] = STAGING("new_agents", NULL),
    [MIRROR_NEW_TASKS] = STAGING("new_tasks", NULL),
    [MIRROR_GONE_AGENTS] = STAGING("gone_agents", "namespace " NAME ", id " NAME),
    [MIRROR_GONE_TASKS] = STAGING("gone_tasks", "namespace " NAME ", id " NAME),
    [MIRROR_GONE_NAMESPACES] = STAGING("gone_namespaces", "name " NAME),
    [MIRROR_GONE_SESSIONS] = STAGING("gone_sessions", "namespace " NAME ", id " NAME),
    [MIRROR_GONE_ITEMS] = STAGING("gone_items", "namespace " NAME ", key " NAME),
    [MIRROR_GONE_EVENTS] =
        STAGING("gone_events", "namespace " NAME ", session_id " NAME ", after_seq bigint NOT "
                               "NULL, before_seq bigint NOT NULL"),
#undef STAGING
};

/* Whether the reader of the URL may read; true if there is none. */
static enum status reader_can_read(struct postgres_connection *connection, bool *can,
                                   struct error *error)
{
    static const char sql[] =
        "SELECT (has_schema_privilege($1, $2, 'USAGE') AND bool_and(has_table_privilege($1, c.oid, "
        "'SELECT')))::integer FROM pg_class c JOIN pg_namespace n ON n.oid = c.relnamespace "
        "WHERE n.nspname = $2 AND c.relkind = 'r'";
    struct postgres_params params = {.n = 0};
    PGresult *result = NULL;
    enum status status;

    *can = connection->url->reader == NULL;
    if (*can) {
        return STATUS_OK;
    }
    postgres_params_text(&params, connection->url->reader);
    postgres_params_text(&params, connection->url->schema);
    status = postgres_run(connection, sql, &params, &result, error);
    if (status == STATUS_OK) {
        *can = postgres_number(result, 0, 0) == 1;
    }
    PQclear(result);
    return status;
}

static enum status run_format(struct postgres_connection *connection, const char *format,
                              struct error *error)
{
    struct buffer sql = BUFFER_EMPTY;
    enum status status;

    /* Both are letters, digits and "_" (postgres_url.h). */
    buffer_append_format(&sql, "%s SCHEMA \"%s\" TO \"%s\"", format, connection->url->schema,
                         connection->url->reader);
    buffer_append_byte(&sql, 0);
    status = postgres_run(connection, (const char *)sql.data, NULL, NULL, error);
    buffer_close(&sql);
    return status;
}

static enum status advise_about_reader(const struct postgres_connection *connection,
                                       struct error *error)
{
    const char *schema = connection->url->schema;
    const char *reader = connection->url->reader;

    return error_set(error, STATUS_PERMISSION,
                     "role \"%s\" has no permission to read the mirror; the owner of its schema "
                     "has to run: GRANT USAGE ON SCHEMA \"%s\" TO \"%s\"; GRANT SELECT ON ALL "
                     "TABLES IN SCHEMA \"%s\" TO \"%s\"",
                     reader, schema, reader, schema, reader);
}

/* A GRANT of what one may not grant is no error to PostgreSQL, so it is looked again. */
static enum status let_reader_read(struct postgres_connection *connection, struct error *error)
{
    bool can = false;
    enum status status = reader_can_read(connection, &can, error);

    if (status != STATUS_OK || can) {
        return status;
    }
    status = run_format(connection, "GRANT USAGE ON", error);
    if (status == STATUS_OK) {
        status = run_format(connection, "GRANT SELECT ON ALL TABLES IN", error);
    }
    if (status == STATUS_OK) {
        status = reader_can_read(connection, &can, error);
    }
    return (status == STATUS_OK && !can) || postgres_connection_lacks_right(connection, status)
               ? advise_about_reader(connection, error)
               : status;
}

static enum status make_staging(struct postgres_connection *connection, size_t table,
                                struct error *error)
{
    struct buffer sql = BUFFER_EMPTY;
    enum status status;

    buffer_append_format(&sql, "CREATE TEMPORARY TABLE IF NOT EXISTS %s (", stagings[table].name);
    if (stagings[table].columns == NULL) {
        mirror_append_columns((enum mirror_table)table, &sql);
    } else {
        buffer_append_string(&sql, stagings[table].columns);
    }
    buffer_append_format(&sql, ") ON COMMIT %s", connection->is_pooled ? "DROP" : "DELETE ROWS");
    buffer_append_byte(&sql, 0);
    status = postgres_run(connection, (const char *)sql.data, NULL, NULL, error);
    buffer_close(&sql);
    if (postgres_connection_lacks_right(connection, status)) {
        (void)error_prefix(error,
                           "an administrator has to run: GRANT TEMPORARY ON DATABASE \"%s\" TO "
                           "\"%s\"",
                           PQdb(connection->pg), PQuser(connection->pg));
    }
    return status;
}

/* Nobody counts the rows of temporary tables: by default the planner may take a few for many, and
 * read all of a large table. */
static const char *const settings[] = {"enable_hashjoin = off", "enable_mergejoin = off",
                                       "statement_timeout = '15min'", NULL};

static enum status on_ready(struct postgres_connection *connection, struct error *error)
{
    enum status status = let_reader_read(connection, error);

    for (size_t i = 0; i < MIRROR_TABLES && status == STATUS_OK && !connection->is_pooled; i++) {
        status = make_staging(connection, i, error);
    }
    return status;
}

static const struct postgres_schema definition = {
    .marker = "position",
    .steps = steps,
    .n_steps = sizeof steps / sizeof steps[0],
    .needs_utf8 = true,
    .settings = settings,
    .on_ready = on_ready,
};

const struct postgres_schema *mirror_tables(void)
{
    static pthread_once_t once = PTHREAD_ONCE_INIT;

    CHECK(pthread_once(&once, fill_steps) == 0);
    return &definition;
}

/* --- The position --- */

static enum status read_position(const PGresult *result, struct mirror_position *position,
                                 struct error *error)
{
    *position = (struct mirror_position){.revision = 0};
    if (PQntuples(result) != 1) {
        return error_set(error, STATUS_CORRUPT, "table \"position\" must have exactly one row");
    }
    position->replacements = (uint64_t)postgres_number(result, 0, 5);
    if (PQgetisnull(result, 0, 0)) {
        return STATUS_OK;
    }
    if (PQgetlength(result, 0, 0) != (int)MIRROR_CLUSTER_BYTES || PQgetisnull(result, 0, 3)) {
        return error_set(error, STATUS_CORRUPT, "the row in table \"position\" has invalid values");
    }
    memcpy(position->cluster_id, PQgetvalue(result, 0, 0), MIRROR_CLUSTER_BYTES);
    position->revision = (uint64_t)postgres_number(result, 0, 1);
    position->newest_revision = (uint64_t)postgres_number(result, 0, 2);
    position->time_ms = (uint64_t)(postgres_number(result, 0, 3) / 1000 + EPOCH_MS);
    position->updated_ms = (uint64_t)(postgres_number(result, 0, 4) / 1000 + EPOCH_MS);
    return STATUS_OK;
}

#define SELECT_POSITION                                                                            \
    "SELECT cluster_id::text, revision, newest_revision, time, updated_at, "                       \
    "coalesce((to_jsonb(p) ->> 'replacements')::bigint, 0) FROM position p FOR UPDATE"

/* A row that is locked is skipped. */
enum status mirror_tables_look(struct postgres_connection *connection,
                               struct mirror_position *position, bool *is_in_use,
                               struct error *error)
{
    PGresult *result = NULL;
    enum status status =
        postgres_run(connection, SELECT_POSITION " SKIP LOCKED", NULL, &result, error);

    *is_in_use = status == STATUS_OK && PQntuples(result) == 0;
    if (status == STATUS_OK && !*is_in_use) {
        status = read_position(result, position, error);
    }
    PQclear(result);
    return status;
}

enum status mirror_tables_begin(struct postgres_connection *connection,
                                struct mirror_position *position, struct error *error)
{
    PGresult *result = NULL;
    enum status status = postgres_begin(connection, error);

    if (status == STATUS_OK) {
        status = postgres_run(connection, SELECT_POSITION, NULL, &result, error);
        if (status == STATUS_BUSY) {
            (void)error_prefix(error, "another node has been writing to the mirror for too long");
        }
    }
    if (status == STATUS_OK) {
        status = read_position(result, position, error);
    }
    PQclear(result);
    return status;
}

enum status mirror_tables_invalidate(struct postgres_connection *connection, struct error *error)
{
    enum status status =
        postgres_run(connection, "UPDATE position SET cluster_id = NULL", NULL, NULL, error);

    return status == STATUS_OK ? postgres_commit(connection, error) : status;
}

enum status mirror_tables_count_replacements(struct postgres_connection *connection,
                                             uint64_t replacements, struct error *error)
{
    /* Only the table's owner may run ALTER TABLE, even if the column exists. */
    static const char add_column[] =
        "DO $$ BEGIN IF NOT (SELECT to_jsonb(p) ? 'replacements' FROM position p) THEN "
        "ALTER TABLE position ADD COLUMN replacements bigint NOT NULL DEFAULT 0; END IF; END $$";
    struct postgres_params params = {.n = 0};
    enum status status = postgres_run(connection, add_column, NULL, NULL, error);

    if (status != STATUS_OK) {
        return error_prefix(error, "could not run \"ALTER TABLE position ADD COLUMN replacements "
                                   "bigint NOT NULL DEFAULT 0\"");
    }
    postgres_params_number(&params, (int64_t)replacements);
    status =
        postgres_run(connection, "UPDATE position SET replacements = $1", &params, NULL, error);
    return status == STATUS_OK ? mirror_tables_invalidate(connection, error) : status;
}

enum status mirror_tables_rollback(struct postgres_connection *connection, struct error *error)
{
    return postgres_run(connection, "ROLLBACK", NULL, NULL, error);
}

static enum status notify(struct postgres_connection *connection,
                          const struct mirror_position *position,
                          const struct mirror_written *written, struct error *error)
{
    struct postgres_params params = {.n = 0};
    char text[200];

    (void)snprintf(text, sizeof text,
                   "{\"revision\":%" PRIu64 ",\"exact\":%s,\"sessions\":%" PRIu64
                   ",\"events\":%" PRIu64 ",\"items\":%" PRIu64 ",\"tasks\":%" PRIu64 "}",
                   position->revision,
                   position->revision == position->newest_revision ? "true" : "false",
                   written->sessions, written->events, written->items, written->tasks); /* Fits. */
    postgres_params_text(&params, connection->url->schema);
    postgres_params_text(&params, text);
    return postgres_run(connection, "SELECT pg_notify($1, $2)", &params, NULL, error);
}

enum status mirror_tables_commit(struct postgres_connection *connection,
                                 const struct mirror_position *position, const char *node,
                                 const struct mirror_written *written, struct error *error)
{
    static const char sql[] =
        "UPDATE position SET cluster_id = $1::text::uuid, revision = $2, newest_revision = $3, "
        "time = to_timestamp(0) + $4 * interval '1 millisecond', node = $5, "
        "updated_at = greatest(clock_timestamp(), to_timestamp(0) + $6 * interval '1 millisecond')";
    struct postgres_params params = {.n = 0};
    enum status status;

    postgres_params_text(&params, position->cluster_id);
    postgres_params_number(&params, (int64_t)position->revision);
    postgres_params_number(&params, (int64_t)position->newest_revision);
    postgres_params_number(&params, (int64_t)position->time_ms);
    postgres_params_text(&params, node);
    postgres_params_number(&params, (int64_t)position->updated_ms);
    status = postgres_run(connection, sql, &params, NULL, error);
    if (status == STATUS_OK) {
        status = notify(connection, position, written, error);
    }
    return status == STATUS_OK ? postgres_commit(connection, error) : status;
}

/* --- Rows --- */

/* Between two statements of a copy, the node reads up to 20 000 rows that are not in memory. On a
 * busy disk that can exceed the usual 30 s, and the timeout would discard days of work. */
enum status mirror_tables_begin_copy(struct postgres_connection *connection, struct error *error)
{
    enum status status = postgres_run(
        connection, "SET LOCAL idle_in_transaction_session_timeout = '10min'", NULL, NULL, error);

    if (status == STATUS_OK) {
        status = mirror_delete_contents(connection, NULL, error);
    }
    return status == STATUS_OK
               ? postgres_run(connection, "DELETE FROM namespaces", NULL, NULL, error)
               : status;
}

/* Delete the namespaces that the staged batch drops or replaces, with their contents. */
static enum status drop_namespaces(struct postgres_connection *connection, struct error *error)
{
    static const char sql[] =
        "DELETE FROM namespaces n USING (SELECT name, NULL AS namespace_id FROM gone_namespaces "
        "UNION ALL SELECT name, namespace_id FROM new_namespaces) x WHERE n.name = x.name AND "
        "n.namespace_id IS DISTINCT FROM x.namespace_id RETURNING n.name";
    PGresult *names = NULL;
    enum status status = postgres_run(connection, sql, NULL, &names, error);

    for (int i = 0; status == STATUS_OK && i < PQntuples(names); i++) {
        status = mirror_delete_contents(connection, PQgetvalue(names, i, 0), error);
    }
    PQclear(names);
    return status;
}

/* In this order; each is left out if there is nothing in its table. What belongs to something that
 * is gone is deleted before the new one comes, which may have the same name. */
static const struct merge {
    enum mirror_table table;
    const char *sql;
} merges[] = {
    {MIRROR_GONE_SESSIONS,
     "WITH gone AS (DELETE FROM sessions s USING gone_sessions g WHERE s.namespace = g.namespace "
     "AND s.id = g.id RETURNING s.namespace, s.id) "
     "DELETE FROM events e USING gone WHERE e.namespace = gone.namespace AND e.session_id = "
     "gone.id"},
    {MIRROR_NEW_SESSIONS,
     "DELETE FROM events e USING new_sessions n, sessions s WHERE s.namespace = n.namespace AND "
     "s.id = n.id AND s.object_id <> n.object_id AND e.namespace = s.namespace AND e.session_id = "
     "s.id"},
    {MIRROR_GONE_EVENTS,
     "DELETE FROM events e USING gone_events g WHERE e.namespace = g.namespace AND e.session_id = "
     "g.session_id AND e.seq > g.after_seq AND e.seq < g.before_seq"},
    {MIRROR_GONE_ITEMS,
     "DELETE FROM items i USING gone_items g WHERE i.namespace = g.namespace AND i.key = g.key"},
    {MIRROR_GONE_AGENTS,
     "DELETE FROM agents a USING gone_agents g WHERE a.namespace = g.namespace AND a.id = g.id"},
    {MIRROR_GONE_TASKS,
     "DELETE FROM tasks t USING gone_tasks g WHERE t.namespace = g.namespace AND t.id = g.id"},
};

static bool has_namespaces(const struct mirror_batch *batch)
{
    return mirror_batch_count(batch, MIRROR_GONE_NAMESPACES) > 0 ||
           mirror_batch_count(batch, MIRROR_NEW_NAMESPACES) > 0;
}

/* Whether merging @batch reads the staging @table. */
static bool is_needed(const struct mirror_batch *batch, enum mirror_table table)
{
    return table == MIRROR_GONE_NAMESPACES || table == MIRROR_NEW_NAMESPACES
               ? has_namespaces(batch)
               : mirror_batch_count(batch, table) > 0;
}

/* What the batch before in the same transaction left there is removed. */
static enum status stage(struct postgres_connection *connection, struct mirror_batch *batch,
                         struct mirror_written *written, struct error *error)
{
    enum status status = STATUS_OK;

    for (size_t i = 0; i < MIRROR_TABLES && status == STATUS_OK; i++) {
        bool has_rows = mirror_batch_count(batch, (enum mirror_table)i) > 0;

        if (written->is_staged[i]) {
            status = postgres_run(connection, stagings[i].clear, NULL, NULL, error);
        } else if (connection->is_pooled && is_needed(batch, (enum mirror_table)i)) {
            status = make_staging(connection, i, error);
        }
        if (status == STATUS_OK && has_rows) {
            status = postgres_copy(connection, stagings[i].copy,
                                   mirror_batch_data(batch, (enum mirror_table)i), error);
        }
        written->is_staged[i] = has_rows;
    }
    return status;
}

static enum status merge_all(struct postgres_connection *connection,
                             const struct mirror_batch *batch, struct error *error)
{
    enum status status = STATUS_OK;

    if (has_namespaces(batch)) {
        status = drop_namespaces(connection, error);
    }
    for (size_t i = 0; i < sizeof merges / sizeof merges[0] && status == STATUS_OK; i++) {
        if (mirror_batch_count(batch, merges[i].table) > 0) {
            status = postgres_run(connection, merges[i].sql, NULL, NULL, error);
        }
    }
    for (enum mirror_table table = 0; table < MIRROR_LAYOUTS && status == STATUS_OK; table++) {
        if (mirror_batch_count(batch, table) > 0) {
            status = postgres_run(connection, mirror_upsert_sql(table), NULL, NULL, error);
        }
        if (table == MIRROR_NEW_TASKS && postgres_connection_lacks_right(connection, status)) {
            (void)error_prefix(error, "if table \"tasks\" has no column \"parent\", its owner has "
                                      "to run: " MIRROR_ADD_PARENT);
        }
    }
    return status;
}

enum status mirror_tables_merge(struct postgres_connection *connection, struct mirror_batch *batch,
                                struct mirror_written *written, struct error *error)
{
    enum status status = stage(connection, batch, written, error);

    if (status == STATUS_OK) {
        status = merge_all(connection, batch, error);
    }
    written->sessions += mirror_batch_count(batch, MIRROR_NEW_SESSIONS) +
                         mirror_batch_count(batch, MIRROR_GONE_SESSIONS);
    written->events += mirror_batch_count(batch, MIRROR_NEW_EVENTS) +
                       mirror_batch_count(batch, MIRROR_GONE_EVENTS);
    written->items +=
        mirror_batch_count(batch, MIRROR_NEW_ITEMS) + mirror_batch_count(batch, MIRROR_GONE_ITEMS);
    written->tasks +=
        mirror_batch_count(batch, MIRROR_NEW_TASKS) + mirror_batch_count(batch, MIRROR_GONE_TASKS);
    mirror_batch_clear(batch);
    return status;
}
