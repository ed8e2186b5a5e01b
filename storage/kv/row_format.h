/* How a record of the state becomes bytes: a table of its fields, in the order in which they are
 * written. Most are rows that programs see (rows.h).
 *
 *   u8 version, the fields: text as u32 length and bytes, a number as u64, a bool or enum as u8
 *
 * To add a field, put it at the end of the table with ROW_FIELD_SINCE() and the next version.
 * Fields never change or go.
 *
 * A row is written in the first version that has all of its fields that are not 0, false or empty,
 * and what a version does not have is read as that. So rows stay as they are, to the byte, until a
 * later field is used: while a cluster is upgraded, old and new programs have the same state, as
 * long as only commands of a later feature level (feature.h) set the field.
 *
 * Pure, any thread. */
#ifndef HOLDFAST_STORAGE_ROW_FORMAT_H
#define HOLDFAST_STORAGE_ROW_FORMAT_H

#include <stddef.h>

#include "base/core/buffer.h"
#include "base/core/error.h"

enum row_field_type { ROW_FIELD_TEXT, ROW_FIELD_NUMBER, ROW_FIELD_BOOL, ROW_FIELD_ENUM };

struct row_field {
    uint16_t offset; /* In the struct. */
    uint8_t type;    /* enum row_field_type */
    uint8_t since;   /* The version that brought it. */
    uint8_t count;   /* Of an enum: how many values it has, from 0 on. */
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

/* STATUS_CORRUPT, STATUS_UNSUPPORTED: a later version; @row then holds nothing of use. */
MUST_USE enum status row_decode(const struct row_format *format, struct slice bytes, void *row);

/* The two functions that ROW_CODEC() of rows.h declares, for the fields name##_fields. */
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
