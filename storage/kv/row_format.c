#include "storage/kv/row_format.h"

#include "base/core/wire.h"

/* Enum fields are accessed as unsigned. This enum only serves to check that the sizes match. */
enum any_enum { ANY_ENUM };
_Static_assert(sizeof(enum any_enum) == sizeof(unsigned), "an enum is as large as an unsigned");

static bool is_zero(const struct row_field *field, const void *place)
{
    switch ((enum row_field_type)field->type) {
    case ROW_FIELD_TEXT:
        return ((const struct slice *)place)->size == 0;
    case ROW_FIELD_NUMBER:
        return *(const uint64_t *)place == 0;
    case ROW_FIELD_BOOL:
        return !*(const bool *)place;
    case ROW_FIELD_ENUM:
        return *(const unsigned *)place == 0;
    }
    return false;
}

/* The lowest version that includes every nonzero, nonempty field of @row. */
static unsigned version_for(const struct row_format *format, const uint8_t *row)
{
    const struct row_field *field = &format->fields[format->n_fields - 1];

    while (field->since > 1 && is_zero(field, row + field->offset)) {
        field--;
    }
    return field->since;
}

static void put_field(const struct row_field *field, const void *place, struct buffer *buffer)
{
    switch ((enum row_field_type)field->type) {
    case ROW_FIELD_TEXT:
        wire_put_bytes(buffer, *(const struct slice *)place);
        return;
    case ROW_FIELD_NUMBER:
        wire_put_u64(buffer, *(const uint64_t *)place);
        return;
    case ROW_FIELD_BOOL:
        wire_put_u8(buffer, *(const bool *)place ? 1 : 0);
        return;
    case ROW_FIELD_ENUM:
        wire_put_u8(buffer, (uint8_t) * (const unsigned *)place);
        return;
    }
}

void row_encode(const struct row_format *format, const void *row, struct buffer *buffer)
{
    unsigned version = version_for(format, row);

    wire_put_u8(buffer, (uint8_t)version);
    for (size_t i = 0; i < format->n_fields && format->fields[i].since <= version; i++) {
        put_field(&format->fields[i], (const uint8_t *)row + format->fields[i].offset, buffer);
    }
}

/* Read a byte that must be below @count, and fail the reader otherwise. Being strict ensures
 * that each bool or enum value has only one valid encoding. */
static uint8_t get_below(struct wire_reader *reader, uint8_t count)
{
    uint8_t value = wire_get_u8(reader);

    if (value >= count) {
        reader->failed = true;
        return 0;
    }
    return value;
}

static void get_field(const struct row_field *field, struct wire_reader *reader, void *place)
{
    switch ((enum row_field_type)field->type) {
    case ROW_FIELD_TEXT:
        *(struct slice *)place = wire_get_bytes(reader);
        return;
    case ROW_FIELD_NUMBER:
        *(uint64_t *)place = wire_get_u64(reader);
        return;
    case ROW_FIELD_BOOL:
        *(bool *)place = get_below(reader, 2) == 1;
        return;
    case ROW_FIELD_ENUM:
        *(unsigned *)place = get_below(reader, field->count);
        return;
    }
}

enum status row_decode(const struct row_format *format, struct slice bytes, void *row)
{
    struct wire_reader reader = wire_reader_of(bytes);
    /* A failed reader yields 0 or empty, so it supplies the fields that @version lacks. */
    struct wire_reader zeros = {.failed = true};
    uint8_t version = wire_get_u8(&reader);

    if (version == 0) { /* Empty @bytes also read as version 0. */
        return STATUS_CORRUPT;
    }
    if (version > format->fields[format->n_fields - 1].since) {
        return STATUS_UNSUPPORTED;
    }
    for (size_t i = 0; i < format->n_fields; i++) {
        const struct row_field *field = &format->fields[i];

        get_field(field, field->since <= version ? &reader : &zeros,
                  (uint8_t *)row + field->offset);
    }
    return wire_done(&reader);
}
