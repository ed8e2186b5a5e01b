#include "api/activity/recorder.h"

#include <inttypes.h>
#include <uv.h>

#include "base/core/check.h"
#include "base/os/clock.h"
#include "base/text/hex.h"
#include "base/text/percent.h"

#define NS_PER_MS     1000000U
#define MEMBER_DIGITS 8U

/* Request numbers count up from a random start, so threads and restarts need no coordination. */
void recorder_init(struct recorder *recorder, struct activity *activity, uint64_t slow_ms)
{
    *recorder = (struct recorder){
        .activity = activity,
        .counters = activity_add_thread(activity),
        .slow_ms = slow_ms,
    };
    CHECK(uv_random(NULL, NULL, &recorder->next_number, sizeof recorder->next_number, 0, NULL) ==
          0);
}

void recorder_name(struct recorder *recorder, uint64_t member_id, struct request *request)
{
    _Static_assert(sizeof request->id == MEMBER_DIGITS + HEX_NUMBER_BYTES,
                   "an id is the member's digits and a number");

    hex_number(member_id, request->id);
    hex_number(recorder->next_number++, request->id + MEMBER_DIGITS);
}

/* --- Records --- */

struct request_record recorder_describe(const struct request *request,
                                        const struct response *response)
{
    struct request_record record = {.at_ms = clock_wall_ms(), .status = response->status};

    record.texts[RECORD_ID] = slice_of_string(request->id);
    record.texts[RECORD_TOKEN] = request_token_name(request);
    record.texts[RECORD_METHOD] = slice_of_string(method_name(request->method));
    if (request->route != NULL) {
        record.texts[RECORD_ROUTE] = slice_of_string(request->route);
        record.texts[RECORD_NAMESPACE] = request->ns;
    }
    return record;
}

void recorder_append_fields(struct buffer *line, const struct request_record *record)
{
    static const char *const names[RECORD_TEXTS] = {"id",        "token",  "method", "route",
                                                    "namespace", "action", "target", "detail"};

    for (unsigned i = 0; i < RECORD_TEXTS; i++) {
        if (record->texts[i].size > 0 || i == RECORD_TOKEN) {
            buffer_append_format(line, " %s=%s", names[i], record->texts[i].size > 0 ? "" : "-");
            /* Escape client input, so it cannot end the field or inject terminal codes. */
            percent_encode(record->texts[i], PERCENT_UNRESERVED "/(){}:@", line);
        }
    }
    buffer_append_format(line, " status=%" PRIu64, record->status);
}

void recorder_add_fields(struct log_fields *fields, const struct request_record *record,
                         const struct traceparent *trace)
{
    static const char *const names[RECORD_TEXTS] = {
        "http.request.id", "user.name", "http.request.method", "route", "namespace", "event.action",
        "target",          "detail"};

    for (unsigned i = 0; i < RECORD_TEXTS; i++) {
        log_fields_add_text(fields, names[i], record->texts[i]);
    }
    log_fields_add_number(fields, "status", record->status);
    traceparent_add_fields(trace, fields);
}

/* --- Slow requests --- */

static uint64_t clamp(uint64_t value, uint64_t low, uint64_t high)
{
    value = value < high ? value : high;
    return value > low ? value : low;
}

/* Split @served_ms, the time that the node took to respond, into waiting for the leader, waiting
 * for the commit, and execution, which is the remainder. */
static void divide_time(const struct recorder *recorder, const struct request_waits *waits,
                        uint64_t served_ms, uint64_t waits_ms[RECORD_WAITS])
{
    uint64_t committed_ms = clamp(waits->committed_ms, waits->submitted_ms, UINT64_MAX);
    uint64_t led_ms =
        clamp(activity_leaderless_at_ms(recorder->activity), waits->submitted_ms, committed_ms);

    waits_ms[WAIT_LEADER] =
        clamp(waits->confirmation_ms + led_ms - waits->submitted_ms, 0, served_ms);
    waits_ms[WAIT_COMMIT] = clamp(committed_ms - led_ms, 0, served_ms - waits_ms[WAIT_LEADER]);
    waits_ms[WAIT_EXECUTION] = served_ms - waits_ms[WAIT_LEADER] - waits_ms[WAIT_COMMIT];
    waits_ms[WAIT_CLIENT] = waits->client_ms;
}

static void log_slow(const struct request_record *record, const struct traceparent *trace)
{
    static const char *const names[RECORD_WAITS] = {"leader_ms", "commit_ms", "execution_ms",
                                                    "client_ms"};
    uint64_t duration_ms = request_record_duration_ms(record);
    struct buffer text = BUFFER_EMPTY;
    struct log_fields fields = {0};

    recorder_append_fields(&text, record);
    recorder_add_fields(&fields, record, trace);
    buffer_append_format(&text, " duration_ms=%" PRIu64, duration_ms);
    log_fields_add_number(&fields, "duration_ms", duration_ms);
    for (unsigned i = 0; i < RECORD_WAITS; i++) {
        buffer_append_format(&text, " %s=%" PRIu64, names[i], record->waits_ms[i]);
        log_fields_add_number(&fields, names[i], record->waits_ms[i]);
    }
    log_write_with_fields(LOG_INFO, "http", &fields, "slow request%.*s", (int)text.size,
                          (const char *)text.data);
    buffer_close(&text);
}

static void keep_if_slow(struct recorder *recorder, const struct request_record *record,
                         const struct traceparent *trace, uint64_t now_ms)
{
    if (request_record_duration_ms(record) <= recorder->slow_ms) {
        return;
    }
    activity_keep(recorder->activity, ACTIVITY_SLOW, record);
    if (log_limit_allows(&recorder->log_limit, now_ms)) {
        log_slow(record, trace);
    }
}

void recorder_sent(struct recorder *recorder, struct unsent_record *unsent, uint64_t now_ms)
{
    struct slice encoded = buffer_slice(&unsent->encoded);
    struct request_record record;

    if (encoded.size == 0) {
        return;
    }
    CHECK(request_record_next(&encoded, &record));
    record.waits_ms[WAIT_CLIENT] += now_ms > unsent->answered_ms ? now_ms - unsent->answered_ms : 0;
    keep_if_slow(recorder, &record, &unsent->trace, now_ms);
    buffer_close(&unsent->encoded);
}

void recorder_log_omitted(struct recorder *recorder)
{
    if (recorder->log_limit.held_back > 0) {
        log_info("http", "more slow requests were not logged count=%u",
                 recorder->log_limit.held_back);
        recorder->log_limit.held_back = 0;
    }
}

static void check_time(struct recorder *recorder, const struct request *request,
                       const struct response *response, uint64_t now_ns,
                       struct unsent_record *unsent)
{
    uint64_t served_ms = (now_ns - request->started_ns) / NS_PER_MS;
    bool is_large = response->body.size > RECORDER_LARGE_BYTES;
    struct request_record record;
    struct traceparent trace;

    if (!is_large && served_ms + request->waits.client_ms <= recorder->slow_ms) {
        return;
    }
    record = recorder_describe(request, response);
    trace = traceparent_of(request);
    divide_time(recorder, &request->waits, served_ms, record.waits_ms);
    if (!is_large) {
        keep_if_slow(recorder, &record, &trace, now_ns / NS_PER_MS);
        return;
    }
    recorder_sent(recorder, unsent, now_ns / NS_PER_MS);
    request_record_encode(&record, &unsent->encoded);
    unsent->answered_ms = now_ns / NS_PER_MS;
    unsent->trace = trace;
}

/* --- Rates --- */

/* Only API requests are counted, not health probes, metrics or the console's files. */
static bool is_counted(const struct request *request)
{
    return request->route != NULL && strncmp(request->route, "/v1/", strlen("/v1/")) == 0 &&
           request->method != METHOD_OPTIONS;
}

/* True for GET and HEAD, and for any request that needs only the right to read. */
static bool is_read(const struct request *request)
{
    return request->method == METHOD_GET || request->method == METHOD_HEAD ||
           request->right == RIGHT_READ;
}

void recorder_answered(struct recorder *recorder, const struct request *request,
                       const struct response *response, uint64_t now_ns,
                       struct unsent_record *unsent)
{
    /* A 429 is delayed on purpose, so its response time is not recorded. */
    bool is_timed = !request->is_long_poll && !request->is_survey && response->source == NULL &&
                    response->status != 429;

    if (is_counted(request)) {
        activity_count(recorder->counters, is_read(request) ? RATE_READS : RATE_WRITES);
        if (response->status >= 500) {
            activity_count(recorder->counters, RATE_ERRORS);
        }
        if (is_timed) {
            activity_count(recorder->counters, rate_bucket(now_ns - request->started_ns));
        }
    }
    if (is_timed) {
        check_time(recorder, request, response, now_ns, unsent);
    }
    recorder_audit(recorder, request, response);
}
