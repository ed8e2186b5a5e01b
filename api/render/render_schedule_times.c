#include "api/render/render_schedule_times.h"

#include "api/render/render.h"
#include "base/core/limits.h"
#include "base/os/cron.h"

/* Get the schedule's next run time. If @row has none, because the schedule is paused or the
 * leader has not stored one yet, compute it from @now_ms. Returns the statuses of cron_next(). */
static enum status find_next(const struct schedule_row *row, uint64_t now_ms, uint64_t *next_ms)
{
    struct cron cron;
    enum status status;

    if (row->next_at_ms != 0) {
        *next_ms = row->next_at_ms;
        return row->next_at_ms == LIMIT_TIME_MS ? STATUS_END : STATUS_OK;
    }
    status = cron_parse(row->cron, row->id, &cron, NULL);
    return status == STATUS_OK ? cron_next(&cron, row->time_zone, now_ms, next_ms) : status;
}

static void append_lines(struct buffer *text, struct slice lines)
{
    const char *lead = "";

    while (lines.size > 0) {
        const uint8_t *end = memchr(lines.data, '\n', lines.size);
        size_t size = (size_t)(end - lines.data);

        render_member_text_or_null(text, lead, slice_of(lines.data, size));
        lines = slice_from(lines, size + 1);
        lead = ",";
    }
}

void render_schedule_times(struct buffer *text, const struct schedule_row *row, uint64_t now_ms)
{
    struct buffer warnings = BUFFER_EMPTY;
    uint64_t next_ms = 0;
    enum status status = find_next(row, now_ms, &next_ms);

    cron_find_warnings(row->cron, &warnings);
    if (status == STATUS_END) {
        buffer_append_string(&warnings, "this schedule will never create a task: no future date "
                                        "matches its day, month and year\n");
    } else if (status == STATUS_NOT_FOUND) {
        buffer_append_string(&warnings, "the time zone is unknown on this node: install or update "
                                        "the tzdata package on all nodes\n");
    }
    render_member_time_or_null(text, ",\"next_at\":", row->is_paused ? 0 : next_ms);
    render_member_time_or_null(text, ",\"last_at\":", row->last_at_ms);
    buffer_append_string(text, ",\"warnings\":[");
    append_lines(text, buffer_slice(&warnings));
    buffer_append_byte(text, ']');
    buffer_close(&warnings);
}
