#include "storage/archive/postgres/postgres_settings.h"

static const struct setting {
    const char *assignment;
    int since_version; /* The oldest PQserverVersion() that supports the setting. */
    bool needs_session;
} settings[] = {
    {"lock_timeout = '10s'", 0, false},
    {"statement_timeout = '60s'", 0, false},
    {"idle_in_transaction_session_timeout = '30s'", 0, false},
    {"transaction_timeout = 0", 170000, false},
    {"synchronous_commit = on", 0, false},
    {"default_transaction_isolation = 'read committed'", 0, true},
    {"idle_session_timeout = 0", 140000, true},
    {"tcp_keepalives_idle = 30", 0, true},
    {"tcp_keepalives_interval = 10", 0, true},
    {"tcp_keepalives_count = 3", 0, true},
};

void postgres_settings_write(const struct postgres_connection *connection, struct buffer *sql)
{
    const char *set = connection->is_pooled ? "SET LOCAL" : "SET";
    const char *const *more = connection->schema->settings;

    /* Search only our schema, so that no other table is mistaken for ours. The schema's name needs
     * no escaping. */
    buffer_append_format(sql, "%s search_path = \"%s\"", set, connection->url->schema);
    for (size_t i = 0; i < sizeof settings / sizeof settings[0]; i++) {
        if (PQserverVersion(connection->pg) >= settings[i].since_version &&
            !(connection->is_pooled && settings[i].needs_session)) {
            buffer_append_format(sql, "; %s %s", set, settings[i].assignment);
        }
    }
    for (; more != NULL && *more != NULL; more++) {
        buffer_append_format(sql, "; %s %s", set, *more);
    }
    buffer_append_byte(sql, 0);
}
