/* The fields with which a task is created, in one table.
 *
 * Requests, responses, schedules, "replace", exports and imports follow this table. The stored
 * formats list their fields themselves, because their order never changes. storage/tasks/README.md
 * says how to add a field. Pure, any thread. */
#ifndef HOLDFAST_STORAGE_TASKS_NEW_TASK_H
#define HOLDFAST_STORAGE_TASKS_NEW_TASK_H

#include "storage/schema/operation_codec.h"
#include "storage/schema/tasks/rows.h"

enum task_form {
    /* A struct slice, which is empty for null: */
    TASK_FORM_ID,
    TASK_FORM_LABEL,
    TASK_FORM_JSON, /* Of at most @most bytes. */
    /* An enum: */
    TASK_FORM_WORD,
    /* A uint64_t. 0 is null if @least is above it: */
    TASK_FORM_NUMBER,
    TASK_FORM_DURATION,
    TASK_FORM_DELAY, /* A duration for which a negative number means 0. */
    TASK_FORM_TIME
};

enum task_field_flag {
    TASK_IS_REQUIRED = 1,
    TASK_IS_SEGMENT = 2,  /* It becomes part of a path, so it cannot be "." or "..". */
    TASK_IS_REPLACED = 4, /* A task that stands in for a new one takes this value from it. */
    TASK_IN_SCHEDULE = 8  /* The task of a schedule has it. */
};

struct task_field {
    const char *name;
    enum task_form form;
    unsigned flags;
    size_t offset;     /* In struct new_task. */
    bool is_in_row;    /* A stored task keeps it unchanged, */
    size_t row_offset; /* at this place in struct task_row. */
    uint64_t least;
    uint64_t most;
    uint64_t otherwise;       /* The default of a number. */
    const char *const *words; /* Ends with NULL. The first is the default. */
    const char *not_below;    /* An earlier field that a request must not set to a larger number. */
    unsigned level;           /* The feature level that a value other than null requires. */
    unsigned shown_level;     /* The feature level from which a task's row shows it. */
};

#define TASK_MAX_FIELDS 24

/* Ends with {0}. */
extern const struct task_field task_fields[TASK_MAX_FIELDS + 1];

/* By enum task_status. Ends with NULL. */
extern const char *const task_statuses[TASK_STATUSES + 1];

/* Is @value neither empty nor 0? */
bool task_field_is_set(const struct task_field *field, const void *value);

/* Copy to @row the fields that have all of @flags. */
void new_task_copy(const struct new_task *task, unsigned flags, struct task_row *row);

/* The name of a field that a child cannot have, or NULL. In a lane, a child could wait for an
 * ancestor that waits for it. */
const char *task_child_conflict(struct slice parent, struct slice blocks, struct slice lane);

/* Are the table's fields in @row within their limits? */
bool task_row_has_valid_fields(const struct task_row *row);

/* Read what new_task_encode() wrote. */
void new_task_get(struct decoder *decoder, struct new_task *task);

#endif
