#include "api/activity/rate_steps.h"

#include "base/core/wire.h"

#define SLOTS (RATE_STEPS + 1)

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

struct rate_step *rate_history_step(struct rate_history *history, uint64_t time_ms)
{
    uint64_t number = time_ms / RATE_STEP_MS;

    while (history->n_steps > 0 && history->steps[history->newest].number > number) {
        history->newest = (history->newest + SLOTS - 1) % SLOTS;
        history->n_steps--;
    }
    if (history->n_steps == 0 || history->steps[history->newest].number < number) {
        history->newest = (history->newest + 1) % SLOTS;
        history->n_steps += history->n_steps < SLOTS ? 1 : 0;
        history->steps[history->newest] = (struct rate_step){.number = number};
    }
    return &history->steps[history->newest];
}

void rate_history_report(const struct rate_history *history, unsigned limit, struct buffer *report)
{
    for (unsigned n = limit < history->n_steps ? limit + 1 : history->n_steps; n > 0; n--) {
        rate_step_encode(&history->steps[(history->newest + SLOTS + 1 - n) % SLOTS], report);
    }
}

/* --- Encoding and decoding reports --- */

void rate_step_encode(const struct rate_step *step, struct buffer *buffer)
{
    wire_put_varint(buffer, step->number);
    for (unsigned i = 0; i < RATE_COUNTS; i++) {
        wire_put_varint(buffer, step->counts[i]);
    }
    wire_put_varint(buffer, step->term);
    wire_put_u8(buffer, step->is_leader ? 1 : 0);
    wire_put_short_bytes(buffer, slice_of_string(step->leader));
}

bool rate_step_next(struct slice *bytes, struct rate_step *step)
{
    struct wire_reader reader = wire_reader_of(*bytes);
    struct rate_step next = {.number = wire_get_varint(&reader)};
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
    *step = next;
    *bytes = reader.rest;
    return true;
}

/* --- Summing the reports of all nodes --- */

void rate_sum_init(struct rate_sum *sum, struct slice own, unsigned limit)
{
    struct rate_step step;
    uint64_t running = 0;

    CHECK(limit <= RATE_STEPS);
    while (rate_step_next(&own, &step)) {
        running = step.number;
    }
    sum->n_steps = running < limit ? (unsigned)running : limit;
    sum->first = sum->n_steps;
    for (unsigned i = 0; i < sum->n_steps; i++) {
        sum->steps[i] = (struct rate_step){.number = running - sum->n_steps + i};
    }
}

static uint64_t ended_tasks(const struct rate_step *step)
{
    return step->counts[RATE_TASKS_SUCCEEDED] + step->counts[RATE_TASKS_FAILED];
}

/* True if the task counts and leader in @step should replace those in @other. All nodes count
 * the same tasks, so one node's counts are used: preferably the leader's, because the others may
 * have been lagging or partitioned. */
static bool knows_better(const struct rate_step *step, const struct rate_step *other)
{
    if ((step->leader[0] == '\0') != (other->leader[0] == '\0')) {
        return step->leader[0] != '\0';
    }
    if (step->term != other->term) {
        return step->term > other->term;
    }
    if (step->is_leader != other->is_leader) {
        return step->is_leader;
    }
    return ended_tasks(step) > ended_tasks(other);
}

static void add_step(struct rate_step *total, const struct rate_step *step)
{
    for (unsigned i = 0; i < RATE_REQUEST_COUNTS; i++) {
        total->counts[i] += step->counts[i];
    }
    if (knows_better(step, total)) {
        total->counts[RATE_TASKS_SUCCEEDED] = step->counts[RATE_TASKS_SUCCEEDED];
        total->counts[RATE_TASKS_FAILED] = step->counts[RATE_TASKS_FAILED];
        total->term = step->term;
        total->is_leader = step->is_leader;
        memcpy(total->leader, step->leader, sizeof total->leader);
    }
}

static bool is_valid(struct slice report)
{
    struct rate_step step;
    unsigned n_steps = 0;

    while (rate_step_next(&report, &step)) {
        n_steps++;
    }
    return report.size == 0 && n_steps > 0 && n_steps <= SLOTS;
}

bool rate_sum_add(struct rate_sum *sum, struct slice report)
{
    struct rate_step step;

    if (!is_valid(report)) {
        return false;
    }
    while (sum->n_steps > 0 && rate_step_next(&report, &step)) {
        uint64_t oldest = sum->steps[0].number;

        if (step.number < oldest) {
            sum->first = 0;
        } else if (step.number - oldest < sum->n_steps) {
            unsigned i = (unsigned)(step.number - oldest);

            sum->first = i < sum->first ? i : sum->first;
            add_step(&sum->steps[i], &step);
        }
    }
    return true;
}
