/* The rules of an export that one line cannot show: the order of lines, names that occur twice,
 * the limits of a session's log and a task's steps, and the end line. A file that passes is not
 * refused halfway by the cluster. One thread. */
#ifndef HOLDFAST_TOOLS_EXPORT_CHECK_H
#define HOLDFAST_TOOLS_EXPORT_CHECK_H

#include "tools/tenant/export_lines.h"
#include "tools/tenant/name_set.h"
#include "tools/tenant/step_counts.h"
#include "tools/tenant/user_set.h"

/* Zero it, and set the first two members. */
struct export_check {
    bool may_be_edited; /* A wrong or missing end line is accepted. */
    struct name_set names;
    /* What was found. */
    bool is_edited;
    unsigned level;           /* The feature level that its records require. */
    uint64_t stray_step_line; /* The first step that does not follow its task; 0: none. */
    uint64_t counts[IMPORT_KINDS];
    struct user_set users;
    /* Private. */
    uint64_t last_number;
    bool has_end;
    enum import_kind kind; /* Of the last record; 0: there was none. */
    struct buffer name;
    struct buffer session_id;
    struct buffer task_id;
    struct step_counts steps; /* Only if it may be edited. */
    uint64_t seq;
    uint64_t log_events;
    uint64_t log_bytes;
};

/* Parse @text into @line. STATUS_INVALID names the line and the field, here and below. */
MUST_USE enum status export_check_parse(struct export_parser *parser,
                                        const struct export_text *text, struct export_line *line,
                                        struct error *error);

/* The next line, which @lines is passing on. Also the statuses of work_file.h. */
MUST_USE enum status export_check_line(struct export_check *check, const struct export_lines *lines,
                                       uint64_t number, const struct export_line *line,
                                       struct error *error);
MUST_USE enum status export_check_finish(struct export_check *check, struct error *error);

void export_check_close(struct export_check *check);

#endif
