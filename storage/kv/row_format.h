/* Table-driven encoding of state records, most of which are the rows in rows.h. A table lists a
 * record's fields in the order in which they are written:
 *
 *   u8 version, the fields: text as u32 length and bytes, a number as u64, a bool or enum as u8
 *
 * To add a field, append it to the table with ROW_FIELD_SINCE() and the next version. Fields are
 * never changed or removed.
 *
 * A row is written in the lowest version that includes all its fields that are not 0, false or
 * empty. Fields that a version lacks are decoded as 0, false or empty. So a row's bytes do not
 * change until a newer field is used. During a rolling upgrade, old and new nodes therefore have
 * the same state, provided that only commands of a later feature level (feature.h) set the field.
 *
 * Pure functions, callable from any thread. */
#ifndef HOLDFAST_STORAGE_ROW_FORMAT_H
#define HOLDFAST_STORAGE_ROW_FORMAT_H

#include <stddef.h>

#include "base/core/buffer.h"
#include "base/core/error.h"

enum row_field_type { ROW_FIELD_TEXT, ROW_FIELD_NUMBER, ROW_FIELD_BOOL, ROW_FIELD_ENUM };

struct row_field {
    uint16_t offset; /* Offset in the row's struct. */
    uint8_t type;    /* enum row_field_type */
    uint8_t since;   /* The version that introduced the field. */
    uint8_t count;   /* For an enum, the number of values, which start at 0. */
};

struct row_format {
    const struct row_field *fields;
    size_t n_fields;
};

#define ROW_FIELD_SINCE(version, row, name)                                                        \
    {                                                                                              \
        .offset = offsetof(struct row, name), .since = (version),                                  \
        .type = _Generic(((struct row *)NULL)->name, struct slice                                  \
                         : ROW_FIELD_TEXT, uint64_t                                                \
                         : ROW_FIELD_NUMBER, bool                                                  \
                         : ROW_FIELD_BOOL)                                                         \
    }
#define ROW_ENUM_SINCE(version, row, name, values)                                                 \
    {                                                                                              \
        .offset = offsetof(struct row, name), .since = (version), .type = ROW_FIELD_ENUM,          \
        .count = (values)                                                                          \
    }
#define ROW_FIELD(row, name)        ROW_FIELD_SINCE(1, row, name)
#define ROW_ENUM(row, name, values) ROW_ENUM_SINCE(1, row, name, values)
#define ROW_FORMAT(fields)                                                                         \
    {                                                                                              \
        (fields), sizeof(fields) / sizeof((fields)[0])                                             \
    }

/* Append the encoded @row. */
void row_encode(const struct row_format *format, const void *row, struct buffer *buffer);

/* Returns STATUS_CORRUPT for malformed bytes, or STATUS_UNSUPPORTED for a newer version. In both
 * cases, the contents of @row are undefined. */
MUST_USE enum status row_decode(const struct row_format *format, struct slice bytes, void *row);

/* Define the two functions that ROW_CODEC() in rows.h declares, using the table name##_fields. */
#define DEFINE_ROW_CODEC(name)                                                                     \
    static const struct row_format name##_format = ROW_FORMAT(name##_fields);                      \
                                                                                                   \
    void name##_encode(const struct name *row, struct buffer *buffer)                              \
    {                                                                                              \
        row_encode(&name##_format, row, buffer);                                                   \
    }                                                                                              \
                                                                                                   \
    enum status name##_decode(struct slice bytes, struct name *row)                                \
    {                                                                                              \
        return row_decode(&name##_format, bytes, row);                                             \
    }

#endif
