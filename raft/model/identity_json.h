/* The text of the file DIR/identity: a JSON object.
 *
 * From feature level 5, it also has "level", "requires_token", "current_members" and "checksum":
 * XXH3-64, in hex, of the compact JSON of the other members, with sorted names. Pure. */
#ifndef HOLDFAST_RAFT_IDENTITY_JSON_H
#define HOLDFAST_RAFT_IDENTITY_JSON_H

#include "raft/model/identity.h"

#define IDENTITY_FORMAT 1

void identity_json_write(const struct identity *identity, const struct identity_cluster *cluster,
                         struct buffer *text);

/* STATUS_CORRUPT. STATUS_UNSUPPORTED: it has the later @format. Either may have changed @identity
 * and @cluster. */
MUST_USE enum status identity_json_read(struct slice text, struct identity *identity,
                                        struct identity_cluster *cluster, long long *format);

#endif
