/* The kinds of export lines that hold an object of the namespace. Their fields are a released
 * format: fields may be added, but never removed, renamed or restricted. Private to this folder. */
#ifndef HOLDFAST_STORAGE_EXPORT_KINDS_H
#define HOLDFAST_STORAGE_EXPORT_KINDS_H

#include "storage/export/fields.h"

struct export_kind {
    const char *name;
    const struct export_field *fields; /* Offsets refer to struct import_record. */
    /* Parses the FORM_OTHER fields and does the checks that span several fields. May be NULL. */
    bool (*finish)(const struct export_object *object, struct import_record *record);
    /* Append the members whose JSON name depends on the value, such as "value_text" or
     * "value_base64". May be NULL. */
    void (*write_more)(const struct import_record *record, struct buffer *text);
};

/* kinds_sessions.c */
extern const struct export_kind export_kind_session;
extern const struct export_kind export_kind_event;
extern const struct export_kind export_kind_event_id;
extern const struct export_kind export_kind_deleted_session;
/* kinds_values.c */
extern const struct export_kind export_kind_item;
extern const struct export_kind export_kind_erasure;
extern const struct export_kind export_kind_answer;
/* kinds_tasks.c */
extern const struct export_kind export_kind_agent;
extern const struct export_kind export_kind_task;
extern const struct export_kind export_kind_step;
extern const struct export_kind export_kind_schedule;
/* Build the field tables for tasks and schedules. Must be called before they are used. */
void export_prepare_task_kinds(void);

/* line.c */
extern const struct export_text_rule export_rule_id;
extern const struct export_text_rule export_rule_label;

#define FIELD_ID(field, member)    FIELD(field, FORM_TEXT, member, .rule = &export_rule_id)
#define FIELD_LABEL(field, member) FIELD(field, FORM_TEXT, member, .rule = &export_rule_label)
#define FIELD_OWN_ID(field, member)                                                                \
    FIELD(field, FORM_TEXT, member, .rule = &export_rule_id, .flags = FIELD_IS_REQUIRED)
#define FIELD_DURATION(field, member)                                                              \
    FIELD(field, FORM_NUMBER, member, .least = 1, .most = LIMIT_TTL_MS)
#define FIELD_REPLACES                                                                             \
    FIELD("replaces", FORM_NUMBER, replaces, .most = INT64_MAX, .flags = FIELD_IS_RARE)

#endif
