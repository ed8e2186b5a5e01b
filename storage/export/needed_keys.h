/* Determines which records a filtered export (export.h) reads, so that only those have to be
 * extracted from a backup. A record refers only to records whose key kind sorts later, so a single
 * pass in key order finds them all.
 *
 * Does no I/O. Not thread-safe. */
#ifndef HOLDFAST_STORAGE_EXPORT_NEEDED_KEYS_H
#define HOLDFAST_STORAGE_EXPORT_NEEDED_KEYS_H

#include "storage/export/export.h"
#include "storage/schema/keys.h"

struct needed_keys;

/* @options is borrowed until needed_keys_close(). */
struct needed_keys *needed_keys_open(const struct export_options *options);

/* Set @from to the key at which the scan should continue; all records before it can be skipped.
 * @from stays valid until needed_keys_close(). @last is the key last passed to needed_keys_offer(),
 * or empty. Returns false if no more records are needed. */
bool needed_keys_next(struct needed_keys *needed, struct slice last, struct slice *from);

/* Offer the next record in key order. If it is needed, add the keys that it refers to and return
 * STATUS_OK; otherwise return STATUS_NOT_FOUND. Decoding errors: STATUS_CORRUPT,
 * STATUS_UNSUPPORTED. */
MUST_USE enum status needed_keys_offer(struct needed_keys *needed, struct slice key,
                                       struct slice payload);

void needed_keys_close(struct needed_keys *needed);

#endif
