/* Shared by feed.c (threads and queues) and feed_source.c (choosing and reading backups). */
#ifndef HOLDFAST_STORAGE_ARCHIVE_FEED_PRIVATE_H
#define HOLDFAST_STORAGE_ARCHIVE_FEED_PRIVATE_H

#include "storage/archive/feed/feed.h"

/* All of these run on the feed's thread. */

/* Produce all items of @feed. */
MUST_USE enum status feed_produce(struct feed *feed, const struct feeds_options *options,
                                  const struct feed_request *request, struct error *error);

bool feed_is_stopped(void *feed);
void feed_set_backup(struct feed *feed, const struct feed_backup *backup);
/* Queue a copy of @bytes when there is room. STATUS_CANCELED: the feed was stopped. */
MUST_USE enum status feed_put(void *feed, struct slice bytes, struct error *error);

/* The feeds of a node remember the last few full backups in which they found damage. */
void feed_note_damage(struct feed *feed, const char *directory);
bool feed_knows_damage(struct feed *feed, const char *directory);

#endif
