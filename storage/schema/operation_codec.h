/* Encoding and decoding of operations for command.c. A "body" is the codec for one set of fields.
 *
 * Operation kinds with the same fields share a body. Encoding cannot fail. Decoding records the
 * first error and then reads zeros, so the caller checks for errors only once, at the end. Pure
 * functions, callable from any thread. */
#ifndef HOLDFAST_STORAGE_OPERATION_CODEC_H
#define HOLDFAST_STORAGE_OPERATION_CODEC_H

#include "base/core/wire.h"
#include "storage/schema/operation.h"

struct decoder {
    struct wire_reader reader;
    enum status status; /* Set with @refusal: STATUS_CORRUPT or STATUS_UNSUPPORTED. */
    /* The first validation error, or NULL. Truncated input sets only reader.failed. */
    const char *refusal;
};

/* Mark the input as invalid. Only the first error is recorded. */
void decoder_refuse(struct decoder *decoder, enum status status, const char *refusal);

/* Reject the input with STATUS_CORRUPT unless @fact is true. */
void decoder_require(struct decoder *decoder, bool fact, const char *refusal);

/* Read a u8 that must be below @limit. A larger value is rejected with STATUS_UNSUPPORTED: the
 * log and peer connections have checksums, so it must come from a newer version. */
unsigned decoder_get_known(struct decoder *decoder, unsigned limit, const char *refusal);

struct operation_body {
    void (*encode)(struct buffer *buffer, const struct operation *operation);
    /* The caller sets operation->kind before calling decode(). */
    void (*decode)(struct decoder *decoder, struct operation *operation);
    void (*close)(struct operation *operation); /* Frees what decode() allocated. May be NULL. */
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
/* Codecs defined in tasks/codec.c. */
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
/* Codecs defined in import/codec.c. */
extern const struct operation_body operation_body_import_begin;
extern const struct operation_body operation_body_import_batch;
extern const struct operation_body operation_body_import;

/* Encode and decode the preconditions, which any kind of operation may carry. */
void preconditions_encode(struct buffer *buffer, const struct preconditions *preconditions);
void preconditions_decode(struct decoder *decoder, struct preconditions *preconditions);

#endif
