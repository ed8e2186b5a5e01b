/* The operations of a write that are audited: those that delete a session, events, the items below
 * a prefix, all data of a user, or a namespace that an import replaces. The thread of the request.
 */
#ifndef HOLDFAST_API_DELETIONS_H
#define HOLDFAST_API_DELETIONS_H

#include "api/http/request.h"
#include "base/core/wire.h"
#include "storage/schema/command.h"

/* No part of it is the id of an end user. */
struct deletion {
    struct slice action; /* "delete-session", ... */
    struct slice target; /* May be empty, as the detail. */
    struct slice detail;
};

bool deletions_are_in(const struct command *command);

/* If @command deletes a session, name the request's token in it, for the session's 410. */
void deletions_sign(const struct request *request, struct command *command);

/* Append to request->deletions those of the encoded @command that were executed, by its encoded
 * @result. If that is empty, the outcome is unknown, and all are appended. */
void deletions_note(struct request *request, struct slice command, struct slice result);

/* The next one; false after the last. @walk starts as request->deletions. */
static inline bool deletions_next(struct slice *walk, struct deletion *deletion)
{
    struct wire_reader reader = wire_reader_of(*walk);

    deletion->action = wire_get_short_bytes(&reader);
    deletion->target = wire_get_short_bytes(&reader);
    deletion->detail = wire_get_short_bytes(&reader);
    *walk = reader.rest;
    return !reader.failed;
}

#endif
