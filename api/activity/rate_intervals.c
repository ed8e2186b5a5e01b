#include "api/activity/rate_intervals.h"

#include "base/core/wire.h"

#define SLOTS (RATE_INTERVALS + 1)

const unsigned rate_bounds_ms[RATE_BOUNDS] = {1, 2, 5, 10, 25, 50, 100, 250, 500, 1000, 2500, 5000};

unsigned rate_bucket(uint64_t nanoseconds)
{
    unsigned bucket = 0;

    while (bucket < RATE_BOUNDS && nanoseconds > rate_bounds_ms[bucket] * UINT64_C(1000000)) {
        bucket++;
    }
    return RATE_FIRST_BUCKET + bucket;
}

/* --- One node's history --- */

struct rate_interval *rate_history_interval(struct rate_history *history, uint64_t time_ms)
{
    uint64_t number = time_ms / RATE_INTERVAL_MS;

    while (history->n_intervals > 0 && history->intervals[history->newest].number > number) {
        history->newest = (history->newest + SLOTS - 1) % SLOTS;
        history->n_intervals--;
    }
    if (history->n_intervals == 0 || history->intervals[history->newest].number < number) {
        history->newest = (history->newest + 1) % SLOTS;
        history->n_intervals += history->n_intervals < SLOTS ? 1 : 0;
        history->intervals[history->newest] = (struct rate_interval){.number = number};
    }
    return &history->intervals[history->newest];
}

void rate_history_report(const struct rate_history *history, unsigned limit, struct buffer *report)
{
    for (unsigned n = limit < history->n_intervals ? limit + 1 : history->n_intervals; n > 0; n--) {
        rate_interval_encode(&history->intervals[(history->newest + SLOTS + 1 - n) % SLOTS],
                             report);
    }
}

/* --- Encoding and decoding reports --- */

void rate_interval_encode(const struct rate_interval *interval, struct buffer *buffer)
{
    wire_put_varint(buffer, interval->number);
    for (unsigned i = 0; i < RATE_COUNTS; i++) {
        wire_put_varint(buffer, interval->counts[i]);
    }
    wire_put_varint(buffer, interval->term);
    wire_put_u8(buffer, interval->is_leader ? 1 : 0);
    wire_put_short_bytes(buffer, slice_of_string(interval->leader));
}

bool rate_interval_next(struct slice *bytes, struct rate_interval *interval)
{
    struct wire_reader reader = wire_reader_of(*bytes);
    struct rate_interval next = {.number = wire_get_varint(&reader)};
    struct slice leader;
    uint8_t is_leader;

    for (unsigned i = 0; i < RATE_COUNTS; i++) {
        next.counts[i] = wire_get_varint(&reader);
    }
    next.term = wire_get_varint(&reader);
    is_leader = wire_get_u8(&reader);
    leader = wire_get_short_bytes(&reader);
    if (reader.failed || is_leader > 1 || leader.size > LIMIT_NAME_BYTES) {
        return false;
    }
    next.is_leader = is_leader == 1;
    if (leader.size > 0) {
        memcpy(next.leader, leader.data, leader.size);
    }
    if (strlen(next.leader) != leader.size) {
        return false;
    }
    *interval = next;
    *bytes = reader.rest;
    return true;
}

/* --- Summing the reports of all nodes --- */

void rate_sum_init(struct rate_sum *sum, struct slice own, unsigned limit)
{
    struct rate_interval interval;
    uint64_t running = 0;

    CHECK(limit <= RATE_INTERVALS);
    while (rate_interval_next(&own, &interval)) {
        running = interval.number;
    }
    sum->n_intervals = running < limit ? (unsigned)running : limit;
    sum->first = sum->n_intervals;
    for (unsigned i = 0; i < sum->n_intervals; i++) {
        sum->intervals[i] = (struct rate_interval){.number = running - sum->n_intervals + i};
    }
}

static uint64_t ended_tasks(const struct rate_interval *interval)
{
    return interval->counts[RATE_TASKS_SUCCEEDED] + interval->counts[RATE_TASKS_FAILED];
}

/* True if the task counts and leader in @interval should replace those in @other. All nodes count
 * the same tasks, so one node's counts are used: preferably the leader's, because the others may
 * have been lagging or partitioned. */
static bool knows_better(const struct rate_interval *interval, const struct rate_interval *other)
{
    if ((interval->leader[0] == '\0') != (other->leader[0] == '\0')) {
        return interval->leader[0] != '\0';
    }
    if (interval->term != other->term) {
        return interval->term > other->term;
    }
    if (interval->is_leader != other->is_leader) {
        return interval->is_leader;
    }
    return ended_tasks(interval) > ended_tasks(other);
}

static void add_interval(struct rate_interval *total, const struct rate_interval *interval)
{
    for (unsigned i = 0; i < RATE_REQUEST_COUNTS; i++) {
        total->counts[i] += interval->counts[i];
    }
    if (knows_better(interval, total)) {
        total->counts[RATE_TASKS_SUCCEEDED] = interval->counts[RATE_TASKS_SUCCEEDED];
        total->counts[RATE_TASKS_FAILED] = interval->counts[RATE_TASKS_FAILED];
        total->term = interval->term;
        total->is_leader = interval->is_leader;
        memcpy(total->leader, interval->leader, sizeof total->leader);
    }
}

static bool is_valid(struct slice report)
{
    struct rate_interval interval;
    unsigned n_intervals = 0;

    while (rate_interval_next(&report, &interval)) {
        n_intervals++;
    }
    return report.size == 0 && n_intervals > 0 && n_intervals <= SLOTS;
}

bool rate_sum_add(struct rate_sum *sum, struct slice report)
{
    struct rate_interval interval;

    if (!is_valid(report)) {
        return false;
    }
    while (sum->n_intervals > 0 && rate_interval_next(&report, &interval)) {
        uint64_t oldest = sum->intervals[0].number;

        if (interval.number < oldest) {
            sum->first = 0;
        } else if (interval.number - oldest < sum->n_intervals) {
            unsigned i = (unsigned)(interval.number - oldest);

            sum->first = i < sum->first ? i : sum->first;
            add_interval(&sum->intervals[i], &interval);
        }
    }
    return true;
}
