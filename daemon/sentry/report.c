#include "daemon/sentry/report.h"

#include <stdlib.h>
#include <string.h>

#include <jansson.h>

#include "base/core/check.h"
#include "base/text/timestamp.h"
#include "base/text/uuid.h"
#include "daemon/sentry/line.h"

void report_init(struct report *report, bool is_fatal, const char *subject, const char *message,
                 const char *backtrace)
{
    memset(report, 0, sizeof *report);
    report->is_fatal = is_fatal;
    report->count = 1;
    line_copy(report->version, sizeof report->version, HOLDFAST_VERSION);
    line_copy(report->subject, sizeof report->subject, subject);
    line_copy(report->message, sizeof report->message, message);
    line_copy(report->backtrace, sizeof report->backtrace, backtrace == NULL ? "" : backtrace);
}

void report_make_id(char id[REPORT_ID_BYTES + 1])
{
    char uuid[UUID_TEXT_BYTES + 1];
    size_t used = 0;

    uuid_make(uuid);
    for (size_t i = 0; i < sizeof uuid; i++) {
        if (uuid[i] != '-') {
            id[used++] = uuid[i];
        }
    }
}

bool report_has_same_cause(const struct report *a, const struct report *b)
{
    return strcmp(a->subject, b->subject) == 0 && strcmp(a->message, b->message) == 0;
}

/* Returns JSON text, for free(). */
static char *make_event(const struct report *report, const char *node, const char *environment,
                        uint64_t now_ms)
{
    char time[TIMESTAMP_BYTES];
    json_t *event;
    char *text;

    timestamp_format(report->time_ms == 0 ? now_ms : report->time_ms, time);
    event = json_pack("{s:s, s:s, s:s, s:s, s:s, s:s, s:s+, s:s, s:{s:s}, s:[s, s], s:{s:s}, "
                      "s:{s:I, s:s*}, s:{s:s, s:s}}",
                      "event_id", report->id, "timestamp", time, "platform", "native", "level",
                      report->is_fatal ? "fatal" : "error", "logger", report->subject,
                      "server_name", node, "release", "holdfast@", report->version, "environment",
                      environment, "logentry", "formatted", report->message, "fingerprint",
                      report->subject, report->message, "tags", "node", node, "extra", "count",
                      (json_int_t)report->count, "backtrace",
                      report->backtrace[0] == '\0' ? NULL : report->backtrace, "sdk", "name",
                      "holdfast", "version", HOLDFAST_VERSION);
    CHECK(event != NULL);
    text = json_dumps(event, JSON_COMPACT);
    CHECK(text != NULL);
    json_decref(event);
    return text;
}

void report_write_envelope(const struct report *report, const char *node, const char *environment,
                           uint64_t now_ms, struct buffer *envelope)
{
    char *event = make_event(report, node, environment, now_ms);
    char now[TIMESTAMP_BYTES];

    timestamp_format(now_ms, now);
    buffer_append_format(envelope,
                         "{\"event_id\":\"%s\",\"sent_at\":\"%s\"}\n"
                         "{\"type\":\"event\",\"length\":%zu}\n%s\n",
                         report->id, now, strlen(event), event);
    free(event);
}
