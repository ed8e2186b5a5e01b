/* Collects a write's audited operations: those that delete a session, events, the items under a
 * prefix, all of a user's data, or a namespace that an import replaces. Call these functions only
 * from the request's thread. */
#ifndef HOLDFAST_API_DELETIONS_H
#define HOLDFAST_API_DELETIONS_H

#include "api/http/request.h"
#include "base/core/wire.h"
#include "storage/schema/command.h"

/* One audited deletion. It omits the ids of the calling user and of an erased user. */
struct deletion {
    struct slice action; /* The kind of deletion, for example "delete-session". */
    struct slice target; /* The target and the detail may be empty. */
    struct slice detail;
};

bool deletions_are_in(const struct command *command);

/* If @command deletes a session, set command->caller to the name of the request's token, or to
 * "anonymous". Later 410 responses for that session show the name. */
void deletions_sign(const struct request *request, struct command *command);

/* Append to request->deletions the deletions in the encoded @command that succeeded according to
 * its encoded @result. An empty @result means that the outcome is unknown: all are appended. */
void deletions_note(struct request *request, struct slice command, struct slice result);

/* Decode the next deletion; returns false at the end. Initialize @walk to request->deletions. */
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
