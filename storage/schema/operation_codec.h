/* The bytes of operations: what command.c reads and writes, one body per form of fields.
 *
 * Several kinds of operation share a body where their fields are the same. Encoding cannot fail;
 * decoding notes the first thing that is wrong and then runs on over zeros, so that it is asked
 * once, at the end. Pure, any thread. */
#ifndef HOLDFAST_STORAGE_OPERATION_CODEC_H
#define HOLDFAST_STORAGE_OPERATION_CODEC_H

#include "base/core/wire.h"
#include "storage/schema/operation.h"

struct decoder {
    struct wire_reader reader;
    enum status status;  /* Why it was refused: STATUS_CORRUPT or STATUS_UNSUPPORTED. */
    const char *refusal; /* NULL: nothing but the size may be wrong. */
};

/* Refuse what is read; only the first refusal counts. */
void decoder_refuse(struct decoder *decoder, enum status status, const char *refusal);

/* Refuse it as damaged unless @fact holds. */
void decoder_require(struct decoder *decoder, bool fact, const char *refusal);

/* A number below @limit. All that are not known are those of a later program, as the log and the
 * connections between nodes have checksums: STATUS_UNSUPPORTED. */
unsigned decoder_get_known(struct decoder *decoder, unsigned limit, const char *refusal);

struct operation_body {
    void (*encode)(struct buffer *buffer, const struct operation *operation);
    void (*decode)(struct decoder *decoder, struct operation *operation); /* Its kind is set. */
    void (*close)(struct operation *operation); /* Release what decoding allocated; or NULL. */
};

extern const struct operation_body operation_body_item;
extern const struct operation_body operation_body_item_patch;
extern const struct operation_body operation_body_session;
extern const struct operation_body operation_body_session_patch;
extern const struct operation_body operation_body_append;
extern const struct operation_body operation_body_trim;
extern const struct operation_body operation_body_namespace;
extern const struct operation_body operation_body_member;
extern const struct operation_body operation_body_maintain;
extern const struct operation_body operation_body_feature;
extern const struct operation_body operation_body_erasure;
extern const struct operation_body operation_body_token;
extern const struct operation_body operation_body_issuer;
/* In tasks/codec.c: */
extern const struct operation_body operation_body_agent;
extern const struct operation_body operation_body_bulk;
extern const struct operation_body operation_body_instance;
extern const struct operation_body operation_body_leases;
extern const struct operation_body operation_body_poll;
extern const struct operation_body operation_body_tasks;
extern const struct operation_body operation_body_task;
extern const struct operation_body operation_body_step;
extern const struct operation_body operation_body_claim;
extern const struct operation_body operation_body_schedule;
extern const struct operation_body operation_body_runs;
/* In import/codec.c: */
extern const struct operation_body operation_body_import_begin;
extern const struct operation_body operation_body_import_batch;
extern const struct operation_body operation_body_import;

/* What any kind of operation may carry: If-Match, If-None-Match, an epoch. */
void preconditions_encode(struct buffer *buffer, const struct preconditions *preconditions);
void preconditions_decode(struct decoder *decoder, struct preconditions *preconditions);

#endif
