/* What the parts of export_namespace() share: the file that is being written. Private to this
 * folder. */
#ifndef HOLDFAST_STORAGE_EXPORT_WALK_H
#define HOLDFAST_STORAGE_EXPORT_WALK_H

#include <openssl/evp.h>

#include "storage/export/export.h"
#include "storage/export/line.h"
#include "storage/schema/keys.h"

struct export_walk {
    struct view *view;
    const struct export_options *options;
    uint64_t namespace_id;
    struct buffer text; /* Whole lines that were not passed on yet. */
    uint64_t lines;
    EVP_MD_CTX *digest; /* Of what was passed on. */
    bool has_write_failed;
};

/* export.c */

/* Add the line of @record. Statuses: those of options->write. */
MUST_USE enum status export_walk_add(struct export_walk *walk, const struct import_record *record);

/* Call @take with each record whose key begins with @prefix, in the order of keys. */
typedef enum status (*export_take_cb)(void *data, struct slice key, struct slice payload);
MUST_USE enum status export_walk_records(struct view *view, struct key prefix, export_take_cb take,
                                         void *data);

/* export_sessions.c */

/* Add the sessions that the options ask for, with their events and the ids of events. */
MUST_USE enum status export_walk_sessions(struct export_walk *walk);

#endif
