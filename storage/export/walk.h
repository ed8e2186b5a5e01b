/* The state of an export in progress, shared by export*.c. Private to this folder. */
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
    struct buffer text; /* Complete lines not yet passed to options->write. */
    uint64_t lines;
    EVP_MD_CTX *digest; /* Running SHA-256 of the lines written so far. */
    bool has_write_failed;
};

/* export.c */

/* Append the line for @record. Fails only if options->write fails. */
MUST_USE enum status export_walk_add(struct export_walk *walk, const struct import_record *record);

/* Call @take with each record whose key begins with @prefix, in the order of keys. */
typedef enum status (*export_take_cb)(void *data, struct slice key, struct slice payload);
MUST_USE enum status export_walk_records(struct view *view, struct key prefix, export_take_cb take,
                                         void *data);

/* export_answers.c */

/* Append the stored responses, without the results that describe deleted data. */
MUST_USE enum status export_walk_answers(struct export_walk *walk);

/* export_sessions.c */

/* Append the sessions selected by the options, with their events and event ids. */
MUST_USE enum status export_walk_sessions(struct export_walk *walk);

#endif
