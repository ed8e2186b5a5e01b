#include "api/render/render_imports.h"

#include <inttypes.h>

#include "api/http/problem.h"
#include "api/render/render.h"

void render_import(struct buffer *text, const struct import_row *row)
{
    struct slice walk = row->last_skipped;
    struct import_skipped skipped;
    const char *separator = "";

    buffer_append_format(text, "{\"id\":\"%" PRIu64 "\",\"mode\":\"%s\",\"status\":\"%s\"", row->id,
                         import_mode_name(row->mode), import_status_name(row->status));
    render_member_number(text, ",\"next_batch\":", row->next_batch);
    render_member_number(text, ",\"imported\":", row->imported);
    render_member_number(text, ",\"skipped\":", row->skipped);
    buffer_append_string(text, ",\"last_skipped\":[");
    while (import_skipped_next(&walk, &skipped)) {
        buffer_append_format(text, "%s{\"line\":%" PRIu32 ",\"reason\":\"%s\"}", separator,
                             skipped.line, import_skip_name(skipped.reason));
        separator = ",";
    }
    render_member_time_or_null(text, "],\"started_at\":", row->started_at_ms);
    render_member_time_or_null(text, ",\"updated_at\":", row->updated_at_ms);
    buffer_append_byte(text, '}');
}

/* Add "field" and "line" to a problem document. The field is the first word of the error text. */
static void render_place(const struct operation_result *operation, struct response *response)
{
    struct slice text = operation->text;
    const uint8_t *blank = text.size == 0 ? NULL : memchr(text.data, ' ', text.size);
    struct buffer field = BUFFER_EMPTY;

    buffer_append_string(&field, operation->number == 0 ? "/header/" : "");
    buffer_append_slice(&field,
                        blank == NULL ? text : slice_of(text.data, (size_t)(blank - text.data)));
    problem_text(response, "field", buffer_slice(&field));
    if (operation->number != 0) {
        problem_number(response, "line", operation->number);
    }
    buffer_close(&field);
}

bool render_import_refusal(const struct operation_result *operation, struct response *response)
{
    const char *text = (const char *)operation->text.data;
    int size = (int)operation->text.size;

    switch (operation->outcome) {
    case OUTCOME_IMPORT_CONFLICT:
        problem_begin(response, PROBLEM_IMPORT_CONFLICT, "%.*s", size, text);
        break;
    case OUTCOME_ERASED_SINCE:
        problem_begin(response, PROBLEM_ERASED_SINCE,
                      "the import would restore users who were erased after the file was created; "
                      "the erasures are %.*s%s",
                      size, text,
                      operation->number > LIMIT_IMPORT_NAMED_ERASURES ? " and others" : "");
        problem_number(response, "erasures", operation->number);
        break;
    case OUTCOME_INVALID_RECORD:
        problem_begin(response, PROBLEM_INVALID_FIELD, "%.*s", size, text);
        render_place(operation, response);
        break;
    case OUTCOME_OLD_CURSOR:
        problem_begin(
            response, PROBLEM_INVALID_FIELD,
            "the namespace was imported after this cursor was issued; start again without it");
        problem_text(response, "field", slice_of_string("/cursor"));
        break;
    default:
        return false;
    }
    problem_end(response);
    return true;
}
