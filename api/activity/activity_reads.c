/* GET /v1/cluster/rates and GET /v1/requests: collects a report from each member, and renders
 * them as JSON. A member whose report is absent or invalid is listed as missing. */
#include <stdlib.h>

#include "api/access/recheck.h"
#include "api/activity/activity.h"
#include "api/activity/handlers.h"
#include "api/http/problem.h"
#include "api/input/params.h"
#include "api/render/render.h"
#include "api/thread/context.h"
#include "base/core/memory.h"

/* The most records that one node can report: an audit report combines two lists. */
#define MOST_RECORDS ((size_t)2 * ACTIVITY_RECORDS)

struct collection {
    struct member_survey survey;
    struct request *request;
    bool has_report[SURVEY_MEMBERS];
};

struct listed {
    struct request_record record;
    const char *node;
    size_t position; /* Index across all reports; breaks ties when sorting by time. */
};

/* Append @lead, then @value as a JSON string, or null if empty. Invalid UTF-8 is replaced. */
static void render_text(struct buffer *text, const char *lead, struct slice value)
{
    buffer_append_string(text, lead);
    if (value.size == 0) {
        buffer_append_string(text, "null");
    } else {
        problem_append_text(text, value);
    }
}

/* --- Rates --- */

static void render_interval(struct buffer *text, const struct rate_interval *interval)
{
    render_member_time_or_null(text, "{\"at\":", interval->number * RATE_INTERVAL_MS);
    render_member_number(text, ",\"reads\":", interval->counts[RATE_READS]);
    render_member_number(text, ",\"writes\":", interval->counts[RATE_WRITES]);
    render_member_number(text, ",\"errors\":", interval->counts[RATE_ERRORS]);
    for (unsigned i = 0; i <= RATE_BOUNDS; i++) {
        render_member_number(text, i == 0 ? ",\"response_times\":[" : ",",
                             interval->counts[RATE_FIRST_BUCKET + i]);
    }
    render_member_number(text, "],\"tasks_succeeded\":", interval->counts[RATE_TASKS_SUCCEEDED]);
    render_member_number(text, ",\"tasks_failed\":", interval->counts[RATE_TASKS_FAILED]);
    render_text(text, ",\"leader\":", slice_of_string(interval->leader));
    buffer_append_byte(text, '}');
}

static void render_rates(struct buffer *text, struct collection *collection)
{
    const struct member_survey *survey = &collection->survey;
    struct rate_sum *sum = memory_new(sizeof *sum);

    rate_sum_init(sum, buffer_slice(&survey->members[0].report), survey->question.limit);
    for (unsigned i = 0; i < survey->n_members; i++) {
        collection->has_report[i] = rate_sum_add(sum, buffer_slice(&survey->members[i].report));
    }
    render_member_number(text, "{\"step_ms\":", RATE_INTERVAL_MS);
    for (unsigned i = 0; i < RATE_BOUNDS; i++) {
        render_member_number(text, i == 0 ? ",\"bounds_ms\":[" : ",", rate_bounds_ms[i]);
    }
    buffer_append_string(text, "],\"steps\":[");
    for (unsigned i = sum->first; i < sum->n_intervals; i++) {
        buffer_append_string(text, i == sum->first ? "" : ",");
        render_interval(text, &sum->intervals[i]);
    }
    buffer_append_byte(text, ']');
    free(sum);
}

/* --- Slow and audited requests --- */

/* Append the records of @member to @list. If the report is invalid, returns false and leaves
 * *@n_listed unchanged. */
static bool list_report(const struct survey_member *member, struct listed *list, size_t *n_listed)
{
    struct slice report = buffer_slice(&member->report);
    size_t n = *n_listed;

    if (report.size == 0 || report.data[0] != ACTIVITY_RECORDS_VERSION) {
        return false;
    }
    report = slice_from(report, 1);
    for (; n - *n_listed < MOST_RECORDS && request_record_next(&report, &list[n].record); n++) {
        list[n].node = member->name;
        list[n].position = n;
    }
    if (report.size > 0) {
        return false;
    }
    *n_listed = n;
    return true;
}

static int compare_newest_first(const void *left, const void *right)
{
    const struct listed *a = left;
    const struct listed *b = right;

    if (a->record.at_ms != b->record.at_ms) {
        return a->record.at_ms > b->record.at_ms ? -1 : 1;
    }
    return (a->position < b->position) - (a->position > b->position);
}

static void render_listed(struct buffer *text, const struct listed *listed, unsigned topic)
{
    const struct request_record *record = &listed->record;

    render_text(text, "{\"id\":", record->texts[RECORD_ID]);
    render_text(text, ",\"node\":", slice_of_string(listed->node));
    render_member_time_or_null(text, ",\"at\":", record->at_ms);
    render_text(text, ",\"token\":", record->texts[RECORD_TOKEN]);
    render_text(text, ",\"method\":", record->texts[RECORD_METHOD]);
    render_text(text, ",\"route\":", record->texts[RECORD_ROUTE]);
    render_text(text, ",\"namespace\":", record->texts[RECORD_NAMESPACE]);
    render_member_number(text, ",\"status\":", record->status);
    if (topic == TOPIC_AUDIT) {
        render_text(text, ",\"action\":", record->texts[RECORD_ACTION]);
        render_text(text, ",\"target\":", record->texts[RECORD_TARGET]);
        render_text(text, ",\"detail\":", record->texts[RECORD_DETAIL]);
        buffer_append_byte(text, '}');
        return;
    }
    render_member_number(text, ",\"duration_ms\":", request_record_duration_ms(record));
    render_member_number(text, ",\"waits\":{\"leader_ms\":", record->waits_ms[WAIT_LEADER]);
    render_member_number(text, ",\"commit_ms\":", record->waits_ms[WAIT_COMMIT]);
    render_member_number(text, ",\"execution_ms\":", record->waits_ms[WAIT_EXECUTION]);
    render_member_number(text, ",\"client_ms\":", record->waits_ms[WAIT_CLIENT]);
    buffer_append_string(text, "}}");
}

static void render_requests(struct buffer *text, struct collection *collection)
{
    const struct member_survey *survey = &collection->survey;
    struct listed *list = memory_new(survey->n_members * MOST_RECORDS * sizeof *list);
    size_t n_listed = 0;

    for (unsigned i = 0; i < survey->n_members; i++) {
        collection->has_report[i] = list_report(&survey->members[i], list, &n_listed);
    }
    qsort(list, n_listed, sizeof *list, compare_newest_first);
    buffer_append_string(text, "{\"items\":[");
    for (size_t i = 0; i < n_listed; i++) {
        buffer_append_string(text, i == 0 ? "" : ",");
        render_listed(text, &list[i], survey->question.topic);
    }
    buffer_append_byte(text, ']');
    free(list);
}

/* --- Collecting the members' reports --- */

static void render_missing(struct buffer *text, const struct collection *collection)
{
    const char *separator = "";

    buffer_append_string(text, ",\"missing\":[");
    for (unsigned i = 0; i < collection->survey.n_members; i++) {
        if (!collection->has_report[i]) {
            buffer_append_string(text, separator);
            problem_append_text(text, slice_of_string(collection->survey.members[i].name));
            separator = ",";
        }
    }
    buffer_append_string(text, "]}");
}

static void on_survey(struct message *message)
{
    struct collection *collection = CONTAINER_OF(message, struct collection, survey.base.message);
    struct request *request = collection->request;
    struct response response = {.status = 200, .is_of_read = true};

    request->thread->outstanding--;
    if (collection->survey.question.topic == TOPIC_RATES) {
        render_rates(&response.body, collection);
    } else {
        render_requests(&response.body, collection);
    }
    render_missing(&response.body, collection);
    for (unsigned i = 0; i < collection->survey.n_members; i++) {
        buffer_close(&collection->survey.members[i].report);
    }
    free(collection);
    request_respond(request, &response);
}

static void collect(struct request *request, enum activity_topic topic, uint32_t limit)
{
    struct api_thread *thread = request->thread;
    struct collection *collection = memory_new_zeroed(1, sizeof *collection);

    collection->request = request;
    collection->survey.question = (struct survey_question){.topic = (uint8_t)topic, .limit = limit};
    collection->survey.base.message.deliver = on_survey;
    collection->survey.base.home = &thread->mailbox;
    if (node_survey(thread->node, &collection->survey) != STATUS_OK) {
        free(collection);
        request_fail(request, PROBLEM_OVERLOADED,
                     "too many requests are waiting for the other members, or the node is shutting "
                     "down");
        return;
    }
    request->is_survey = true;
    thread->outstanding++;
}

void rates_get(struct request *request)
{
    static const char *const names[] = {"steps", NULL};
    uint64_t intervals = RATE_INTERVALS;
    struct input input;
    bool is_given;

    input_init(&input, request);
    if (input_allow(&input, names) == STATUS_OK &&
        param_number(&input, "steps", 1, RATE_INTERVALS, &intervals, &is_given) == STATUS_OK) {
        collect(request, TOPIC_RATES, (uint32_t)intervals);
    } else {
        input_answer_refusal(&input);
    }
    input_close(&input);
}

static void list_requests(struct request *request)
{
    static const char *const names[] = {"kind", NULL};
    struct slice kind = slice_of_string("");

    if (!request_allows_parameters(request, names)) {
        return;
    }
    (void)request_parameter(request, "kind", &kind); /* A missing kind is rejected below. */
    if (slice_equals_string(kind, "slow")) {
        collect(request, TOPIC_SLOW, 0);
    } else if (slice_equals_string(kind, "audit")) {
        collect(request, TOPIC_AUDIT, 0);
    } else {
        request_fail_field(request, PROBLEM_INVALID_FIELD, "kind", "kind must be slow or audit");
    }
}

/* An operator needs these lists most when there is no leader, so a failed wait does not refuse. */
void requests_list(struct request *request)
{
    recheck_wait(request, list_requests, list_requests);
}
