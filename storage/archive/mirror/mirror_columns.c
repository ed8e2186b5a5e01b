#include "storage/archive/mirror/mirror_columns.h"

#include <pthread.h>

#include "base/core/check.h"
#include "storage/schema/tasks/new_task.h"

#define AT(member) .offset = offsetof(struct mirror_record, member)

static const char *const session_statuses[SESSION_STATUSES] = {"active", "paused", "closed"};
static const char *const write_policies[] = {"any", "owner"};

static const struct mirror_column namespaces[] = {
    {"name", COLUMN_NAME, AT(space.name)},
    {"namespace_id", COLUMN_NUMBER, AT(space.id)},
    {"revision", COLUMN_NUMBER, AT(space.revision)},
    {"metadata", COLUMN_OBJECT, AT(space.metadata)},
    {"created_at", COLUMN_TIME, AT(space.created_at_ms)},
    {"raw", COLUMN_RAW, .offset = 0},
};

static const struct mirror_column sessions[] = {
    {"namespace", COLUMN_NAME, AT(ns.name)},
    {"id", COLUMN_NAME, AT(session.id)},
    {"namespace_id", COLUMN_NUMBER, AT(ns.id)},
    {"object_id", COLUMN_NUMBER, AT(session.object_id)},
    {"agent_id", COLUMN_TEXT_OR_NULL, AT(session.agent_id)},
    {"user_id", COLUMN_TEXT_OR_NULL, AT(session.user_id)},
    {"status", COLUMN_WORD, AT(session.status), .words = session_statuses},
    {"metadata", COLUMN_OBJECT, AT(session.metadata)},
    {"state", COLUMN_OBJECT, AT(session.state)},
    {"ttl_ms", COLUMN_NUMBER_OR_NULL, AT(session.ttl_ms)},
    {"sliding", COLUMN_BOOL, AT(session.sliding)},
    {"write_policy", COLUMN_WORD, AT(session.write_policy), .words = write_policies},
    {"revision", COLUMN_NUMBER, AT(session.revision)},
    {"updated_revision", COLUMN_NUMBER, AT(session.updated_revision)},
    {"first_seq", COLUMN_NUMBER_OR_NULL, AT(session.first_seq)},
    {"last_seq", COLUMN_NUMBER, AT(session.last_seq)},
    {"event_count", COLUMN_NUMBER, AT(session.event_count)},
    {"event_bytes", COLUMN_NUMBER, AT(session.event_bytes)},
    {"epoch", COLUMN_NUMBER, AT(session.epoch)},
    {"created_at", COLUMN_TIME, AT(session.created_at_ms)},
    {"updated_at", COLUMN_TIME, AT(session.updated_at_ms)},
    {"expires_at", COLUMN_TIME_OR_NULL, AT(session.expires_at_ms)},
    {"raw", COLUMN_RAW, .offset = 0},
};

static const struct mirror_column events[] = {
    {"namespace", COLUMN_NAME, AT(ns.name)},   {"session_id", COLUMN_NAME, AT(session.id)},
    {"seq", COLUMN_NUMBER, AT(event.seq)},     {"object_id", COLUMN_NUMBER, AT(session.object_id)},
    {"id", COLUMN_TEXT_OR_NULL, AT(event.id)}, {"type", COLUMN_TEXT, AT(event.type)},
    {"data", COLUMN_OBJECT, AT(event.data)},   {"created_at", COLUMN_TIME, AT(event.created_at_ms)},
    {"raw", COLUMN_RAW, .offset = 0},
};

static const struct mirror_column items[] = {
    {"namespace", COLUMN_NAME, AT(ns.name)},
    {"key", COLUMN_NAME, AT(item.key)},
    {"namespace_id", COLUMN_NUMBER, AT(ns.id)},
    {"revision", COLUMN_NUMBER, AT(item.revision)},
    {"content_type", COLUMN_TEXT, AT(item.content_type)},
    {"size_bytes", COLUMN_NUMBER, AT(item.size_bytes)},
    {"user_id", COLUMN_TEXT_OR_NULL, AT(item.user_id)},
    {"ttl_ms", COLUMN_NUMBER_OR_NULL, AT(item.ttl_ms)},
    {"doc", COLUMN_JSON, AT(item.value)},
    {"value", COLUMN_BYTES, AT(bytes)},
    {"created_at", COLUMN_TIME, AT(item.created_at_ms)},
    {"updated_at", COLUMN_TIME, AT(item.updated_at_ms)},
    {"expires_at", COLUMN_TIME_OR_NULL, AT(item.expires_at_ms)},
    {"raw", COLUMN_RAW, .offset = 0},
};

static const struct mirror_column agents[] = {
    {"namespace", COLUMN_NAME, AT(ns.name)},
    {"id", COLUMN_NAME, AT(agent.id)},
    {"namespace_id", COLUMN_NUMBER, AT(ns.id)},
    {"metadata", COLUMN_OBJECT, AT(agent.metadata)},
    {"max_running", COLUMN_NUMBER_OR_NULL, AT(agent.max_running)},
    {"paused_until", COLUMN_TIME_OR_NULL, AT(agent.paused_until_ms)},
    {"revision", COLUMN_NUMBER, AT(agent.revision)},
    {"created_at", COLUMN_TIME, AT(agent.created_at_ms)},
    {"raw", COLUMN_RAW, .offset = 0},
};

static const struct mirror_column tasks[] = {
    {"namespace", COLUMN_NAME, AT(ns.name)},
    {"id", COLUMN_NAME, AT(task.id)},
    {"namespace_id", COLUMN_NUMBER, AT(ns.id)},
    {"agent_id", COLUMN_TEXT, AT(task.agent_id)},
    {"type", COLUMN_TEXT_OR_NULL, AT(task.type)},
    {"session_id", COLUMN_TEXT_OR_NULL, AT(task.session_id)},
    {"user_id", COLUMN_TEXT_OR_NULL, AT(task.user_id)},
    {"lane", COLUMN_TEXT_OR_NULL, AT(task.lane)},
    {"parallel", COLUMN_NUMBER, AT(task.parallel)},
    {"blocks", COLUMN_TEXT_OR_NULL, AT(task.blocks)},
    {"priority", COLUMN_NUMBER, AT(task.priority)},
    {"status", COLUMN_WORD, AT(task.status), .words = task_statuses},
    {"attempt", COLUMN_NUMBER, AT(task.attempt)},
    {"max_attempts", COLUMN_NUMBER, AT(task.max_attempts)},
    {"epoch", COLUMN_NUMBER, AT(task.epoch)},
    {"holder", COLUMN_TEXT_OR_NULL, AT(task.holder)},
    {"error_type", COLUMN_TEXT_OR_NULL, AT(task.error_type)},
    {"error_message", COLUMN_MESSAGE, AT(task.error_message)},
    {"run_at", COLUMN_TIME, AT(task.run_at_ms)},
    {"created_at", COLUMN_TIME, AT(task.created_at_ms)},
    {"started_at", COLUMN_TIME_OR_NULL, AT(task.started_at_ms)},
    {"ended_at", COLUMN_TIME_OR_NULL, AT(task.ended_at_ms)},
    {"revision", COLUMN_NUMBER, AT(task.revision)},
    {"payload", COLUMN_JSON, AT(values.payload)},
    {"progress", COLUMN_JSON, AT(values.progress)},
    {"result", COLUMN_JSON, AT(values.result)},
    {"raw", COLUMN_RAW, .offset = 0},
    {"parent", COLUMN_TEXT_OR_NULL, AT(task.parent)}, /* See write_task_upsert(). */
};

#define COLUMNS(list) #list, (list), sizeof(list) / sizeof *(list)

const struct mirror_layout mirror_layouts[MIRROR_LAYOUTS] = {
    [MIRROR_NEW_NAMESPACES] = {COLUMNS(namespaces), 1},
    [MIRROR_NEW_SESSIONS] = {COLUMNS(sessions), 2},
    [MIRROR_NEW_EVENTS] = {COLUMNS(events), 3},
    [MIRROR_NEW_ITEMS] = {COLUMNS(items), 2},
    [MIRROR_NEW_AGENTS] = {COLUMNS(agents), 2},
    [MIRROR_NEW_TASKS] = {COLUMNS(tasks), 2},
};

static struct buffer creates[MIRROR_LAYOUTS];
static struct buffer upserts[MIRROR_LAYOUTS];
static pthread_once_t statements_once = PTHREAD_ONCE_INIT;

static void append_key(const struct mirror_layout *layout, struct buffer *sql)
{
    for (size_t i = 0; i < layout->n_keys; i++) {
        buffer_append_format(sql, "%s%s", i == 0 ? "(" : ", ", layout->columns[i].name);
    }
    buffer_append_byte(sql, ')');
}

static void append_definitions(const struct mirror_layout *layout, struct buffer *sql)
{
    static const char *const types[] = {[COLUMN_NAME] = "text COLLATE \"C\" NOT NULL",
                                        [COLUMN_TEXT] = "text NOT NULL",
                                        [COLUMN_TEXT_OR_NULL] = "text",
                                        [COLUMN_MESSAGE] = "text",
                                        [COLUMN_WORD] = "text NOT NULL",
                                        [COLUMN_NUMBER] = "bigint NOT NULL",
                                        [COLUMN_NUMBER_OR_NULL] = "bigint",
                                        [COLUMN_TIME] = "timestamptz NOT NULL",
                                        [COLUMN_TIME_OR_NULL] = "timestamptz",
                                        [COLUMN_BOOL] = "boolean NOT NULL",
                                        [COLUMN_BYTES] = "bytea",
                                        [COLUMN_JSON] = "jsonb",
                                        [COLUMN_OBJECT] = "jsonb",
                                        [COLUMN_RAW] = "text"};

    for (size_t i = 0; i < layout->n_columns; i++) {
        buffer_append_format(sql, "%s%s %s", i == 0 ? "" : ", ", layout->columns[i].name,
                             types[layout->columns[i].type]);
    }
}

static void write_create(const struct mirror_layout *layout, struct buffer *sql)
{
    buffer_append_format(sql, "CREATE TABLE %s (", layout->name);
    append_definitions(layout, sql);
    buffer_append_string(sql, ", PRIMARY KEY ");
    append_key(layout, sql);
    buffer_append_byte(sql, ')');
}

static void write_upsert(const struct mirror_layout *layout, struct buffer *sql)
{
    buffer_append_format(sql, "INSERT INTO %s SELECT", layout->name);
    for (size_t i = 0; i < layout->n_columns; i++) {
        buffer_append_format(sql, "%s %s", i == 0 ? "" : ",", layout->columns[i].name);
    }
    buffer_append_format(sql, " FROM new_%s ON CONFLICT ", layout->name);
    append_key(layout, sql);
    if (layout->columns == events) { /* Events are immutable. */
        buffer_append_string(sql, " DO NOTHING");
        return;
    }
    for (size_t i = layout->n_keys; i < layout->n_columns; i++) {
        buffer_append_format(sql, "%s %s = excluded.%s",
                             i == layout->n_keys ? " DO UPDATE SET" : ",", layout->columns[i].name,
                             layout->columns[i].name);
    }
}

/* Write an upsert for tasks that adds the column "parent" only with the first child task. New and
 * old mirrors so have the same tables, and only the tables' owner may add a column. */
static void write_task_upsert(const struct mirror_layout *without_parent, struct buffer *sql)
{
    buffer_append_string(sql,
                         "DO $$ BEGIN IF NOT EXISTS (SELECT FROM pg_attribute WHERE attrelid = "
                         "'tasks'::regclass AND attname = 'parent') THEN "
                         "IF NOT EXISTS (SELECT FROM new_tasks WHERE parent IS NOT NULL) THEN ");
    write_upsert(without_parent, sql);
    buffer_append_string(sql, "; RETURN; END IF; " MIRROR_ADD_PARENT "; END IF; ");
    write_upsert(&mirror_layouts[MIRROR_NEW_TASKS], sql);
    buffer_append_string(sql, "; END $$");
}

static void write_statements(void)
{
    for (size_t i = 0; i < MIRROR_LAYOUTS; i++) {
        struct mirror_layout created = mirror_layouts[i];

        if (i == MIRROR_NEW_TASKS) {
            created.n_columns--;
            write_task_upsert(&created, &upserts[i]);
        } else {
            write_upsert(&created, &upserts[i]);
        }
        buffer_append_byte(&upserts[i], 0);
        write_create(&created, &creates[i]);
        buffer_append_byte(&creates[i], 0);
    }
}

void mirror_append_columns(enum mirror_table table, struct buffer *sql)
{
    append_definitions(&mirror_layouts[table], sql);
}

const char *mirror_create_sql(enum mirror_table table)
{
    CHECK(pthread_once(&statements_once, write_statements) == 0);
    return (const char *)creates[table].data;
}

const char *mirror_upsert_sql(enum mirror_table table)
{
    CHECK(pthread_once(&statements_once, write_statements) == 0);
    return (const char *)upserts[table].data;
}
