/* Encodes and decodes the file DIR/identity, which is a JSON object. No I/O.
 *
 * From feature level 5, the object also has "level", "requires_token", "current_members" and
 * "checksum". The checksum is the XXH3-64, in hex, of all other fields as compact JSON with sorted
 * keys. */
#ifndef HOLDFAST_RAFT_IDENTITY_JSON_H
#define HOLDFAST_RAFT_IDENTITY_JSON_H

#include "raft/model/identity.h"

#define IDENTITY_FORMAT 1

void identity_json_write(const struct identity *identity, const struct identity_cluster *cluster,
                         struct buffer *text);

/* Returns STATUS_CORRUPT if @text is invalid, or STATUS_UNSUPPORTED if its @format is newer than
 * IDENTITY_FORMAT. @identity and @cluster may be overwritten even on failure. */
MUST_USE enum status identity_json_read(struct slice text, struct identity *identity,
                                        struct identity_cluster *cluster, long long *format);

#endif
