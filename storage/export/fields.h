/* The members of a JSON object in an export, described by a table. One table is used to write an
 * object from a struct and to parse it into one, so the two cannot disagree. Private to this
 * folder.
 */
#ifndef HOLDFAST_STORAGE_EXPORT_FIELDS_H
#define HOLDFAST_STORAGE_EXPORT_FIELDS_H

#include <stddef.h>

#include "storage/export/line.h"

/* More than any object has fields. */
#define EXPORT_MEMBERS 56u

struct export_member {
    struct slice name;  /* Decoded. */
    struct slice value; /* Compact JSON. */
};

/* An object that is being parsed. */
struct export_object {
    struct export_parser *parser;
    struct export_refusal *refusal;
    char path[32]; /* What the names of its fields begin with in a refusal, like "task.". */
    struct export_member members[EXPORT_MEMBERS];
    size_t n_members;
};

/* What is in the struct, and what is in the line. A member that is null counts as left out. */
enum export_form {
    FORM_TEXT,     /* struct slice; a string. Empty: null. */
    FORM_NUMBER,   /* uint64_t. 0 is null if the least value is above it. */
    FORM_TIME,     /* uint64_t milliseconds; RFC 3339. 0: null. */
    FORM_BOOL,     /* bool */
    FORM_WORD,     /* An enum; one of its words. */
    FORM_JSON,     /* struct slice of at most @most bytes; any value. Empty: null. */
    FORM_DOCUMENT, /* The same for an object. Left out: {}. */
    FORM_METADATA, /* The same, by the rules of metadata. */
    FORM_OBJECT,   /* An object with the fields @inside, which are in the same struct. */
    FORM_OTHER     /* Written by @write, if there is one; parsed by the caller, or ignored. */
};

#define FIELD_IS_REQUIRED 1u
#define FIELD_IS_COMPUTED 2u /* An import computes it: any value is accepted, and ignored. */
#define FIELD_IS_RARE     4u /* Not written when it is 0, false or empty. */

struct export_text_rule {
    bool (*is_valid)(struct slice text);
    const char *expected; /* Completes "must be". */
};

/* A table ends with {0}. */
struct export_field {
    const char *name;
    enum export_form form;
    unsigned flags;
    size_t offset;
    uint64_t least;
    uint64_t most;
    uint64_t otherwise; /* The default of a number, a word or a boolean. */
    const struct export_text_rule *rule;
    const char *const *words; /* Ends with NULL. */
    const struct export_field *inside;
    /* Of FORM_OTHER: append the value. False, with nothing appended: the member is left out. */
    bool (*write)(const void *base, struct buffer *text);
};

/* The rows of tables. The file with the table defines FIELD_BASE as the type of its struct. */
/* clang-format off */
#define FIELD(field, its_form, member, ...) \
    {.name = (field), .form = (its_form), .offset = offsetof(FIELD_BASE, member), __VA_ARGS__}
#define FIELD_COUNT(field, member) FIELD(field, FORM_NUMBER, member, .flags = FIELD_IS_COMPUTED)
#define FIELD_OBJECT(field, table) {.name = (field), .form = FORM_OBJECT, .inside = (table)}
#define FIELD_OTHER(field, writer) {.name = (field), .form = FORM_OTHER, .write = (writer)}
#define FIELD_IGNORED(field)       FIELD_OTHER(field, NULL)
#define FIELD_KIND                 FIELD_IGNORED("kind")
/* clang-format on */

/* Append the members, each with a comma before it unless it follows the opening brace. */
void export_fields_write(const struct export_field *fields, const void *base, struct buffer *text);
void export_write_object(const struct export_field *fields, const void *base, struct buffer *text);
void export_write_base64(struct slice bytes, struct buffer *text);

/* All functions below that return false have filled in the refusal. */

/* Split @text into its members. */
bool export_object_open(struct export_object *object, struct export_parser *parser,
                        struct slice text, struct export_refusal *refusal);
/* The same for @value, which belongs to the member @name of @outer. */
bool export_object_enter(struct export_object *object, const struct export_object *outer,
                         const char *name, struct slice value);

/* Set the fields of the zeroed @base. A member that is not in @fields is refused. */
bool export_fields_parse(const struct export_object *object, const struct export_field *fields,
                         void *base);

/* export_object_enter(), then export_fields_parse(). */
bool export_object_parse(const struct export_object *outer, const char *name, struct slice value,
                         const struct export_field *fields, void *base);

/* Is the member there, even as null? */
bool export_object_has(const struct export_object *object, const char *name);
/* Its JSON text; empty if it is left out or null. */
struct slice export_object_get(const struct export_object *object, const char *name);
/* The bytes of a string, or of the base64 in it; empty if it is left out or null. */
bool export_object_string(const struct export_object *object, const char *name,
                          struct slice *string);
bool export_object_base64(const struct export_object *object, const char *name,
                          struct slice *bytes);

/* An empty buffer, whose content stays until the next line. */
struct buffer *export_object_buffer(const struct export_object *object);

/* Refuse the member @name, or with "" the object. Returns false. */
bool export_refuse(const struct export_object *object, const char *name, const char *format, ...)
    __attribute__((format(printf, 3, 4)));

#endif
