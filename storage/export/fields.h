/* Table-driven writing and parsing of the JSON objects in an export. The same table is used to
 * write an object from a struct and to parse it into one, so the two cannot disagree. Private to
 * this folder. */
#ifndef HOLDFAST_STORAGE_EXPORT_FIELDS_H
#define HOLDFAST_STORAGE_EXPORT_FIELDS_H

#include <stddef.h>

#include "storage/export/line.h"

/* Must exceed the number of fields in any table. */
#define EXPORT_MEMBERS 56u

struct export_member {
    struct slice name;  /* Unquoted and unescaped. */
    struct slice value; /* Compact JSON. */
};

/* An object that is being parsed. */
struct export_object {
    struct export_parser *parser;
    struct export_refusal *refusal;
    char path[32]; /* Prefix for field names in error messages, like "task.". */
    struct export_member members[EXPORT_MEMBERS];
    size_t n_members;
};

/* A field's C type and its JSON representation. A null member is treated as omitted. */
enum export_form {
    FORM_TEXT,     /* struct slice, as a JSON string; an empty slice is null. */
    FORM_NUMBER,   /* uint64_t; 0 is written as null if the field's minimum is above 0. */
    FORM_TIME,     /* uint64_t milliseconds, as an RFC 3339 string; 0 is null. */
    FORM_BOOL,     /* bool, as true or false. */
    FORM_WORD,     /* An enum, as the matching string of @words. */
    FORM_JSON,     /* struct slice with any JSON value of up to @most bytes; empty is null. */
    FORM_DOCUMENT, /* Like FORM_JSON, but must be an object; defaults to {}. */
    FORM_METADATA, /* Like FORM_DOCUMENT, but checked against the metadata rules. */
    FORM_OBJECT,   /* A nested object, whose fields (@inside) are stored in the same struct. */
    FORM_OTHER     /* Written by @write, if set; parsed by the caller, or ignored. */
};

#define FIELD_IS_REQUIRED 1u
#define FIELD_IS_COMPUTED 2u /* An import computes the field, so the parser ignores its value. */
#define FIELD_IS_RARE     4u /* The field is not written when it is 0, false or empty. */

struct export_text_rule {
    bool (*is_valid)(struct slice text);
    const char *expected; /* Completes the error message "must be ...". */
};

/* One field of an object. A table of fields ends with {0}. */
struct export_field {
    const char *name;
    enum export_form form;
    unsigned flags;
    size_t offset;
    uint64_t least;
    uint64_t most;
    uint64_t otherwise; /* The default of a number, a word or a boolean. */
    const struct export_text_rule *rule;
    const char *const *words; /* For FORM_WORD: the enum's names, ending with NULL. */
    const struct export_field *inside;
    /* For FORM_OTHER: append the value, or append nothing and return false to omit the member. */
    bool (*write)(const void *base, struct buffer *text);
};

/* Initializers for table rows. The including file must define FIELD_BASE as the struct's type. */
/* clang-format off */
#define FIELD(field, its_form, member, ...) \
    {.name = (field), .form = (its_form), .offset = offsetof(FIELD_BASE, member), __VA_ARGS__}
#define FIELD_COUNT(field, member) FIELD(field, FORM_NUMBER, member, .flags = FIELD_IS_COMPUTED)
#define FIELD_OBJECT(field, table) {.name = (field), .form = FORM_OBJECT, .inside = (table)}
#define FIELD_OTHER(field, writer) {.name = (field), .form = FORM_OTHER, .write = (writer)}
#define FIELD_IGNORED(field)       FIELD_OTHER(field, NULL)
#define FIELD_KIND                 FIELD_IGNORED("kind")
/* clang-format on */

/* Append the JSON members for the struct @base, without braces. @text must hold the start of the
 * object already; a comma is inserted where needed. */
void export_fields_write(const struct export_field *fields, const void *base, struct buffer *text);
void export_write_object(const struct export_field *fields, const void *base, struct buffer *text);
void export_write_base64(struct slice bytes, struct buffer *text);

/* When a parsing function below returns false, it has stored the reason in object->refusal. */

/* Initialize @object by splitting the JSON object @text into its members. */
bool export_object_open(struct export_object *object, struct export_parser *parser,
                        struct slice text, struct export_refusal *refusal);
/* Like export_object_open(), for the nested object @value, which is member @name of @outer. */
bool export_object_enter(struct export_object *object, const struct export_object *outer,
                         const char *name, struct slice value);

/* Parse the members into @base, which must be zeroed. Rejects members that are not in @fields. */
bool export_fields_parse(const struct export_object *object, const struct export_field *fields,
                         void *base);

/* export_object_enter(), then export_fields_parse(). */
bool export_object_parse(const struct export_object *outer, const char *name, struct slice value,
                         const struct export_field *fields, void *base);

/* True if the member is present, even if it is null. */
bool export_object_has(const struct export_object *object, const char *name);
/* Return the member's JSON text; empty if the member is omitted or null. */
struct slice export_object_get(const struct export_object *object, const char *name);
/* Decode a string member or a base64 member. The result is empty if it is omitted or null. */
bool export_object_string(const struct export_object *object, const char *name,
                          struct slice *string);
bool export_object_base64(const struct export_object *object, const char *name,
                          struct slice *bytes);

/* Return an empty scratch buffer, which stays valid until the next line is parsed. */
struct buffer *export_object_buffer(const struct export_object *object);

/* Record a parse error for the member @name, or for the whole object if @name is "". Always returns
 * false. */
bool export_refuse(const struct export_object *object, const char *name, const char *format, ...)
    __attribute__((format(printf, 3, 4)));

#endif
