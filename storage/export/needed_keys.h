/* The records that a filtered export (export.h) reads, so that only those have to be taken from a
 * backup. A record leads only to records of a later kind, so one pass in key order finds them all.
 *
 * Pure. One thread. */
#ifndef HOLDFAST_STORAGE_EXPORT_NEEDED_KEYS_H
#define HOLDFAST_STORAGE_EXPORT_NEEDED_KEYS_H

#include "storage/export/export.h"
#include "storage/schema/keys.h"

struct needed_keys;

/* @options is borrowed until needed_keys_close(). */
struct needed_keys *needed_keys_open(const struct export_options *options);

/* Records before @from are not needed. @last is the key that was offered last, or empty. @from is
 * valid until needed_keys_close(). False: nothing more is needed. */
bool needed_keys_next(struct needed_keys *needed, struct slice last, struct slice *from);

/* Offer the next record in key order. STATUS_OK: it is needed, and the keys that it leads to are
 * added. STATUS_NOT_FOUND: it is not needed. STATUS_CORRUPT, STATUS_UNSUPPORTED. */
MUST_USE enum status needed_keys_offer(struct needed_keys *needed, struct slice key,
                                       struct slice payload);

void needed_keys_close(struct needed_keys *needed);

#endif
