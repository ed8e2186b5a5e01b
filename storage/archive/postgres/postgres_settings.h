/* The PostgreSQL settings that Holdfast's statements depend on. They override the defaults of the
 * role and the database. No I/O. */
#ifndef HOLDFAST_STORAGE_ARCHIVE_POSTGRES_SETTINGS_H
#define HOLDFAST_STORAGE_ARCHIVE_POSTGRES_SETTINGS_H

#include "base/core/buffer.h"
#include "storage/archive/postgres/postgres_connection.h"

/* Append the statements that apply the settings, and a NUL. The settings last for the session on a
 * direct connection, and for the current transaction on a pooled one. */
void postgres_settings_write(const struct postgres_connection *connection, struct buffer *sql);

#endif
