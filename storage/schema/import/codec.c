/* Encoding and decoding of the import operations; see operation_codec.h. */
#include "base/text/grammar.h"
#include "storage/schema/import/record.h"
#include "storage/schema/operation_codec.h"

#define FLAG_PAUSED      1u
#define FLAG_WITH_ERASED 2u
#define FLAG_FOREIGN     4u
#define FLAG_READ_ONLY   8u
#define BEGIN_FLAGS      16u /* Exclusive upper bound of the combined flags. */

_Static_assert(QUOTAS == 4, "another quota needs a flag of IMPORT_BEGIN");

static void put_begin(struct buffer *buffer, const struct operation *operation)
{
    const struct import_begin_operation *begin = &operation->import_begin;

    wire_put_bytes(buffer, begin->name);
    wire_put_u8(buffer, (uint8_t)begin->mode);
    wire_put_u8(buffer, (uint8_t)((begin->is_paused ? FLAG_PAUSED : 0) |
                                  (begin->with_erased ? FLAG_WITH_ERASED : 0) |
                                  (begin->is_foreign ? FLAG_FOREIGN : 0) |
                                  (begin->is_read_only ? FLAG_READ_ONLY : 0)));
    wire_put_u64(buffer, begin->revision);
    wire_put_u64(buffer, begin->time_ms);
    wire_put_bytes(buffer, begin->metadata);
    for (unsigned i = 0; i < QUOTAS; i++) {
        wire_put_u64(buffer, begin->quotas[i]);
    }
}

static void get_begin(struct decoder *decoder, struct operation *operation)
{
    struct import_begin_operation *begin = &operation->import_begin;
    unsigned flags;

    begin->name = wire_get_bytes(&decoder->reader);
    decoder_require(decoder, grammar_is_namespace(begin->name), "invalid namespace name");
    begin->mode =
        (enum import_mode)decoder_get_known(decoder, IMPORT_MODES, "unknown mode of an import");
    flags = decoder_get_known(decoder, BEGIN_FLAGS, "unknown flags of an import");
    begin->is_paused = (flags & FLAG_PAUSED) != 0;
    begin->with_erased = (flags & FLAG_WITH_ERASED) != 0;
    begin->is_foreign = (flags & FLAG_FOREIGN) != 0;
    begin->is_read_only = (flags & FLAG_READ_ONLY) != 0;
    begin->revision = wire_get_u64(&decoder->reader);
    begin->time_ms = wire_get_u64(&decoder->reader);
    begin->metadata = wire_get_bytes(&decoder->reader);
    for (unsigned i = 0; i < QUOTAS; i++) {
        begin->quotas[i] = wire_get_u64(&decoder->reader);
    }
}

static void put_import(struct buffer *buffer, const struct operation *operation)
{
    wire_put_u64(buffer, operation->import.id);
}

static void get_import(struct decoder *decoder, struct operation *operation)
{
    operation->import.id = wire_get_u64(&decoder->reader);
}

static void put_batch(struct buffer *buffer, const struct operation *operation)
{
    put_import(buffer, operation);
    wire_put_u64(buffer, operation->import.batch);
    wire_put_bytes(buffer, operation->import.records);
}

static void get_batch(struct decoder *decoder, struct operation *operation)
{
    struct import_record record;
    struct slice walk;

    get_import(decoder, operation);
    operation->import.batch = wire_get_u64(&decoder->reader);
    operation->import.records = wire_get_bytes(&decoder->reader);
    walk = operation->import.records;
    for (unsigned n = 0; walk.size > 0 && !decoder->reader.failed; n++) {
        enum status status = import_record_decode(&walk, &record);

        if (status != STATUS_OK) {
            decoder_refuse(decoder, status, "invalid record of an import");
        }
        decoder_require(decoder, n < LIMIT_IMPORT_RECORDS, "too many records of an import");
    }
}

const struct operation_body operation_body_import_begin = {put_begin, get_begin, NULL};
const struct operation_body operation_body_import_batch = {put_batch, get_batch, NULL};
const struct operation_body operation_body_import = {put_import, get_import, NULL};
