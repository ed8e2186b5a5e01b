/* Shared by feed.c (threads and queues) and feed_source.c (choosing and reading backups). */
#ifndef HOLDFAST_STORAGE_ARCHIVE_FEED_PRIVATE_H
#define HOLDFAST_STORAGE_ARCHIVE_FEED_PRIVATE_H

#include "storage/archive/feed/feed.h"

/* The functions below run on the feed's thread. feed_is_stopped() may run on any thread. */

/* Produce all items of @feed. */
MUST_USE enum status feed_produce(struct feed *feed, const struct feeds_options *options,
                                  const struct feed_request *request, struct error *error);

bool feed_is_stopped(void *feed);
void feed_set_backup(struct feed *feed, const struct feed_backup *backup);
/* Queue a copy of @bytes, waiting for room. Returns STATUS_CANCELED if the feed was stopped. */
MUST_USE enum status feed_put(void *feed, struct slice bytes, struct error *error);

/* Record or look up a damaged full backup. A node's feeds share a list of the last few. */
void feed_note_damage(struct feed *feed, const char *directory);
bool feed_knows_damage(struct feed *feed, const char *directory);

#endif
