/* A cursor lists the locations (ctid) of the rows, so each table is read once. Repeating a DELETE
 * with a LIMIT would instead scan past all rows that the transaction has already deleted. The
 * locations are stable, because every writer must first lock the mirror's position row. */
#include "storage/archive/mirror/mirror_delete.h"

#include <stdio.h>

#include "base/core/buffer.h"
#include "storage/archive/postgres/postgres_statement.h"

#define SQL_BYTES 160 /* Large enough for every statement in this file. */

static enum status delete_rows(struct postgres_connection *connection, const char *table,
                               const PGresult *rows, struct error *error)
{
    struct postgres_params params = {.n = 0};
    struct buffer locations = BUFFER_EMPTY;
    char sql[SQL_BYTES];
    enum status status;

    for (int i = 0; i < PQntuples(rows); i++) {
        buffer_append_format(&locations, "%s%s", i == 0 ? "" : " ", PQgetvalue(rows, i, 0));
    }
    buffer_append_byte(&locations, 0);
    postgres_params_text(&params, (const char *)locations.data);
    (void)snprintf(sql, sizeof sql,
                   "DELETE FROM %s WHERE ctid = ANY (ARRAY(SELECT "
                   "unnest(string_to_array($1, ' '))::tid))",
                   table);
    status = postgres_run(connection, sql, &params, NULL, error);
    buffer_close(&locations);
    return status;
}

/* Delete the cursor's next batch of rows. Returns STATUS_END if no rows are left. */
static enum status delete_next(struct postgres_connection *connection, const char *table,
                               struct error *error)
{
    PGresult *rows = NULL;
    char sql[SQL_BYTES];
    enum status status;

    (void)snprintf(sql, sizeof sql, "FETCH %d FROM to_delete", MIRROR_DELETE_ROWS);
    status = postgres_run(connection, sql, NULL, &rows, error);
    if (status != STATUS_OK) {
        return status;
    }
    status = PQntuples(rows) == 0 ? STATUS_END : delete_rows(connection, table, rows, error);
    PQclear(rows);
    return status;
}

static enum status delete_from(struct postgres_connection *connection, const char *table,
                               const char *ns, struct error *error)
{
    struct postgres_params params = {.n = 0};
    char sql[SQL_BYTES];
    enum status status;

    if (ns != NULL) {
        postgres_params_text(&params, ns);
    }
    (void)snprintf(sql, sizeof sql,
                   "DECLARE to_delete NO SCROLL CURSOR FOR SELECT ctid::text FROM %s%s", table,
                   ns == NULL ? "" : " WHERE namespace = $1");
    status = postgres_run(connection, sql, &params, NULL, error);
    while (status == STATUS_OK) {
        status = delete_next(connection, table, error);
    }
    return status == STATUS_END ? postgres_run(connection, "CLOSE to_delete", NULL, NULL, error)
                                : status;
}

enum status mirror_delete_contents(struct postgres_connection *connection, const char *ns,
                                   struct error *error)
{
    static const char *const tables[] = {"events", "sessions", "items", "tasks", "agents"};
    enum status status = STATUS_OK;

    for (size_t i = 0; i < sizeof tables / sizeof tables[0] && status == STATUS_OK; i++) {
        status = delete_from(connection, tables[i], ns, error);
    }
    return status;
}
