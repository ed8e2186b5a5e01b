/* What a namespace may hold: exact, and nothing that frees space is ever refused. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include <cmocka.h>

#include "storage/nouns/idempotency.h"
#include "storage/schema/keys.h"
#include "storage/schema/old_levels.h"
#include "storage/schema/packing.h"
#include "storage/state/quota_check.h"
#include "tests/lib/base/deadline.h"
#include "tests/lib/storage/state_work.h"
#include "tests/lib/storage/task_fixture.h"

#define STEPS 5000

static void set_quotas(struct state_fixture *f, uint64_t max_bytes, uint64_t max_tasks)
{
    struct operation operation = {.kind = OPERATION_NAMESPACE_PATCH,
                                  .ns = {.name = slice_of_string("default"),
                                         .given_quotas = 1u << QUOTA_BYTES | 1u << QUOTA_TASKS,
                                         .quotas = {max_bytes, max_tasks}}};

    assert_int_equal(state_operate(f, &operation).first.outcome, OUTCOME_OK);
}

static void assert_refuses(struct state_answer answer, const char *quota, uint64_t used)
{
    assert_int_equal(answer.first.outcome, OUTCOME_QUOTA_EXCEEDED);
    assert_true(slice_equals_string(answer.first.text, quota));
    assert_int_equal(answer.first.number, used);
}

static struct state_answer operate(struct state_fixture *f, struct operation operation)
{
    return state_operate(f, &operation);
}

/* One after the other, in one command. */
static struct state_answer operate_together(struct state_fixture *f, struct operation *operations,
                                            unsigned n)
{
    return state_execute(f, &(struct command){.ns = slice_of_string("default"),
                                              .is_transaction = true,
                                              .n_operations = n,
                                              .operations = operations});
}

static struct state_answer create_task_in(struct state_fixture *f, const char *id)
{
    struct new_task task = task_new(id);
    struct operation operation = {.kind = OPERATION_TASKS_CREATE, .tasks = {1, &task}};

    return state_operate(f, &operation);
}

static enum outcome step_of(struct state_fixture *f, enum operation_kind kind, const char *id)
{
    return operate(f, (struct operation){.kind = kind, .task = {.id = slice_of_string(id)}})
        .first.outcome;
}

static void the_last_byte_fits_and_no_more(void **state)
{
    struct state_fixture *f = *state;

    set_quotas(f, 10, 0);
    assert_int_equal(operate(f, item_put("a", "1234")).first.outcome, OUTCOME_CREATED);
    assert_refuses(operate(f, item_put("b", "12345")), "max_bytes 10", 5);
    assert_int_equal(operate(f, item_put("b", "1234")).first.outcome, OUTCOME_CREATED);

    assert_refuses(operate(f, item_put("a", "12345")), "max_bytes 10", 10);
    assert_int_equal(state_counters(f).bytes, 10);
    assert_int_equal(operate(f, item_put("a", "4321")).first.outcome, OUTCOME_OK);
}

static void beyond_a_lowered_quota_things_can_only_shrink(void **state)
{
    struct state_fixture *f = *state;

    state_work_put_item(f, "a", "123456789");
    set_quotas(f, 5, 0);

    assert_refuses(operate(f, item_put("b", "1")), "max_bytes 5", 10);
    assert_int_equal(operate(f, item_put("a", "12345678")).first.outcome, OUTCOME_OK);
    assert_int_equal(operate(f, item_delete("a")).first.outcome, OUTCOME_NO_CONTENT);
    assert_int_equal(operate(f, item_put("b", "1")).first.outcome, OUTCOME_CREATED);
}

static void a_transaction_counts_as_a_whole(void **state)
{
    struct state_fixture *f = *state;
    struct operation exchange[] = {item_put("b", "1234"), item_delete("a")};

    set_quotas(f, 5, 0);
    state_work_put_item(f, "a", "1234");

    assert_refuses(operate_together(f, exchange, 1), "max_bytes 5", 5);
    assert_int_equal(operate_together(f, exchange, 2).first.outcome, OUTCOME_CREATED);
    assert_int_equal(state_counters(f).items, 1);
}

static void unfinished_tasks_are_counted(void **state)
{
    struct state_fixture *f = *state;

    set_quotas(f, 0, 2);
    assert_int_equal(create_task_in(f, "t1").first.outcome, OUTCOME_CREATED);
    assert_int_equal(create_task_in(f, "t2").first.outcome, OUTCOME_CREATED);
    assert_refuses(create_task_in(f, "t3"), "max_tasks 2", 2);
    assert_int_equal(create_task_in(f, "t2").first.outcome, OUTCOME_OK); /* It is known. */

    assert_int_equal(step_of(f, OPERATION_TASK_CANCEL, "t1"), OUTCOME_OK);
    assert_int_equal(create_task_in(f, "t3").first.outcome, OUTCOME_CREATED);
    assert_int_equal(step_of(f, OPERATION_TASK_RETRY, "t1"), OUTCOME_QUOTA_EXCEEDED);
}

static void failed_tasks_are_retried_as_far_as_there_is_room(void **state)
{
    struct state_fixture *f = *state;
    struct operation retry = {.kind = OPERATION_AGENT_RETRY,
                              .agent = {.id = slice_of_string(TASK_AGENT)}};
    struct state_answer answer;
    struct retried_row retried;
    char id[8];

    for (unsigned i = 0; i < 3; i++) {
        (void)snprintf(id, sizeof id, "t%u", i);
        (void)create_task_in(f, id);
        assert_int_equal(
            operate(f, (struct operation){.kind = OPERATION_TASK_FAIL,
                                          .task = {.id = slice_of_string(id), .is_final = true}})
                .first.outcome,
            OUTCOME_OK);
    }
    set_quotas(f, 0, 2);

    answer = operate(f, retry);
    assert_int_equal(retried_row_decode(answer.first.row, &retried), STATUS_OK);
    assert_int_equal(retried.retried, 2);
    assert_true(retried.more);
    assert_refuses(operate(f, retry), "max_tasks 2", 2);
}

static void a_task_ends_whatever_its_result_takes(void **state)
{
    struct state_fixture *f = *state;
    struct operation complete = {
        .kind = OPERATION_TASK_COMPLETE,
        .task = {.id = slice_of_string("t1"), .value = slice_of_string("\"a long result\"")}};

    (void)create_task_in(f, "t1");
    set_quotas(f, 1, 0);

    assert_int_equal(operate(f, complete).first.outcome, OUTCOME_OK);
}

static void schedules_may_exceed_the_quotas(void **state)
{
    struct state_fixture *f = *state;
    struct new_task task = task_new("any");
    struct buffer encoded = BUFFER_EMPTY;
    struct operation put = {
        .kind = OPERATION_SCHEDULE_PUT,
        .schedule = {.id = slice_of_string("s"), .cron = slice_of_string("@every 1h")}};
    struct schedule_run run = {
        .id = put.schedule.id, .run_ms = f->now_ms, .next_ms = f->now_ms + 1000};

    new_task_encode(&task, &encoded);
    put.schedule.task = buffer_slice(&encoded);
    assert_int_equal(operate(f, put).first.outcome, OUTCOME_CREATED);
    (void)create_task_in(f, "t1");
    set_quotas(f, 1, 1);
    run.namespace_id = state_default_id(f);

    (void)operate(f, (struct operation){.kind = OPERATION_SCHEDULES_RUN, .runs = {1, &run}});
    assert_int_equal(state_counters(f).tasks_by_status[TASK_QUEUED], 2);
    buffer_close(&encoded);
}

static void a_repeated_request_has_its_first_answer(void **state)
{
    struct state_fixture *f = *state;
    struct operation operation = item_put("a", "1234");
    struct command command = {.ns = slice_of_string("default"),
                              .idempotency_key = slice_of_string("key"),
                              .n_operations = 1,
                              .operations = &operation};

    set_quotas(f, 5, 0);
    assert_int_equal(state_execute(f, &command).first.outcome, OUTCOME_CREATED);
    operation = item_put("a", "12345");
    set_quotas(f, 1, 0);

    assert_int_equal(state_execute(f, &command).first.outcome, OUTCOME_CREATED);
    assert_true(state_answer(f, 0).result.replayed);
}

/* It creates tasks, ends them, and starts them over. */
static void random_work_keeps_to_the_quota(void **state)
{
    struct state_fixture *f = *state;
    uint64_t random = test_seed();
    bool was_full = false;

    set_quotas(f, 0, 2);
    for (unsigned i = 0; i < STEPS; i++) {
        struct namespace_counters counters;

        state_work(f, &random, 1);
        counters = state_counters(f);
        assert_true(counters.tasks_by_status[TASK_QUEUED] <= 2);
        was_full = was_full || counters.tasks_by_status[TASK_QUEUED] == 2;
    }
    assert_true(was_full);
}

/* --- Answers that are kept for idempotency keys --- */

static void raise_level(struct state_fixture *f, uint8_t level)
{
    (void)operate(f, (struct operation){.kind = OPERATION_FEATURE_RAISE, .feature_level = level});
}

static void limit_answers(struct state_fixture *f, uint64_t bytes)
{
    struct operation operation = {.kind = OPERATION_NAMESPACE_PATCH,
                                  .ns = {.name = slice_of_string("default"),
                                         .given_quotas = 1u << QUOTA_ANSWER_BYTES,
                                         .quotas[QUOTA_ANSWER_BYTES] = bytes}};

    assert_int_equal(state_operate(f, &operation).first.outcome, OUTCOME_OK);
}

static struct state_answer with_key_in(struct state_fixture *f, const char *ns, const char *key,
                                       struct operation operation)
{
    return state_execute(f, &(struct command){.ns = slice_of_string(ns),
                                              .idempotency_key = slice_of_string(key),
                                              .n_operations = 1,
                                              .operations = &operation});
}

static enum outcome with_key(struct state_fixture *f, const char *key, struct operation operation)
{
    return with_key_in(f, "default", key, operation).first.outcome;
}

static void the_last_answer_fits_and_no_more(void **state)
{
    struct state_fixture *f = *state;
    struct buffer packed = BUFFER_EMPTY;
    uint64_t one;

    raise_level(f, FEATURE_LEVEL_COUNTED_ANSWERS);
    assert_int_equal(with_key(f, "k1", item_put("a", "1")), OUTCOME_CREATED);
    packing_pack(buffer_slice(&f->results[0]), &packed);
    one = quota_answer_bytes(slice_of_string("k1"), packed.size);
    buffer_close(&packed);
    assert_int_equal(state_counters(f).answer_bytes, one);

    limit_answers(f, 2 * one - 1);
    assert_int_equal(with_key(f, "k2", item_put("b", "1")), OUTCOME_QUOTA_EXCEEDED);
    assert_int_equal(state_counters(f).items, 1);
    limit_answers(f, 2 * one);
    assert_int_equal(with_key(f, "k2", item_put("b", "1")), OUTCOME_CREATED);
    assert_int_equal(state_counters(f).answer_bytes, 2 * one);
}

static void repetitions_deletes_and_ends_of_tasks_need_no_room_for_answers(void **state)
{
    struct state_fixture *f = *state;
    struct operation get = {.kind = OPERATION_ITEM_GET, .item.key = slice_of_string("a")};
    struct operation cancel = {.kind = OPERATION_TASK_CANCEL, .task.id = slice_of_string("t1")};

    raise_level(f, FEATURE_LEVEL_COUNTED_ANSWERS);
    assert_int_equal(with_key(f, "k1", item_put("a", "1")), OUTCOME_CREATED);
    (void)create_task_in(f, "t1");
    limit_answers(f, 1);

    assert_int_equal(with_key(f, "k2", get), OUTCOME_QUOTA_EXCEEDED);
    assert_int_equal(with_key(f, "k1", item_put("a", "1")), OUTCOME_CREATED);
    assert_int_equal(with_key(f, "k3", item_delete("a")), OUTCOME_NO_CONTENT);
    assert_int_equal(with_key(f, "k4", cancel), OUTCOME_OK);
}

static unsigned count_polled_tasks(struct state_answer answer)
{
    struct polled polled;
    unsigned n = 0;

    assert_int_equal(answer.first.outcome, OUTCOME_OK);
    while (polled_next(&answer.first.row, &polled)) {
        n += polled.kind == POLLED_TASK ? 1 : 0;
    }
    return n;
}

/* A task that the worker does not hold comes again with each poll. */
static void polls_store_no_payloads_beyond_the_quota(void **state)
{
    struct state_fixture *f = *state;
    struct operation enter = {.kind = OPERATION_INSTANCE_REGISTER,
                              .instance = {.agent_id = slice_of_string(TASK_AGENT),
                                           .id = slice_of_string("i"),
                                           .ttl_ms = TASK_LEASE_MS,
                                           .metadata = slice_of_string("{}")}};
    struct operation poll = {
        .kind = OPERATION_POLL,
        .poll = {.agent_id = enter.instance.agent_id, .instance_id = enter.instance.id, .take = 1}};
    struct task_operation unknown = {.id = slice_of_string("unknown"), .epoch = 1};
    struct instance_row instance;

    raise_level(f, FEATURE_LEVEL_COUNTED_ANSWERS);
    (void)create_task_in(f, "t1");
    assert_int_equal(instance_row_decode(operate(f, enter).first.row, &instance), STATUS_OK);
    poll.poll.epoch = instance.epoch;
    assert_int_equal(count_polled_tasks(with_key_in(f, "default", "k1", poll)), 1);
    limit_answers(f, 1);

    poll.poll.take = 0;
    assert_int_equal(with_key(f, "k2", poll), OUTCOME_QUOTA_EXCEEDED);
    poll.poll.n_done = 1;
    poll.poll.done = &unknown;
    assert_int_equal(count_polled_tasks(with_key_in(f, "default", "k3", poll)), 0);
    assert_int_equal(count_polled_tasks(operate(f, poll)), 1); /* Without a key, nothing is kept. */
}

/* Answers of both levels expire, or are replaced before they were removed. */
static void no_answer_counts_a_day_after_the_last_key(void **state)
{
    struct state_fixture *f = *state;
    struct operation other = {.kind = OPERATION_NAMESPACE_PUT, .ns.name = slice_of_string("other")};
    uint64_t one;

    raise_level(f, FEATURE_LEVEL_COUNTED_ANSWERS - 1);
    (void)with_key(f, "k1", item_put("a", "1"));
    (void)with_key(f, "k2", item_put("a", "1"));
    assert_int_equal(state_counters(f).answer_bytes, 0);
    raise_level(f, FEATURE_LEVEL_COUNTED_ANSWERS);
    (void)with_key(f, "k3", item_put("a", "1"));
    one = state_counters(f).answer_bytes;
    assert_true(one > 0);
    (void)with_key(f, "k4", item_put("a", "1"));
    (void)with_key_in(f, "", "k5", other);
    (void)with_key_in(f, "other", "k6", item_put("a", "1"));

    f->now_ms += LIMIT_IDEMPOTENCY_MS;
    (void)with_key(f, "k1", item_put("a", "1"));
    (void)with_key(f, "k3", item_put("a", "1"));
    other.kind = OPERATION_NAMESPACE_DELETE;
    assert_int_equal(operate(f, other).first.outcome, OUTCOME_NO_CONTENT);
    (void)state_maintain(f, LIMIT_MAINTENANCE_RECORDS);
    assert_int_equal(state_counters(f).answer_bytes, 2 * one);

    f->now_ms += LIMIT_IDEMPOTENCY_MS;
    (void)state_maintain(f, 1);
    assert_int_equal(state_counters(f).answer_bytes, 0);
    assert_int_equal(state_count(f, KEY_IDEMPOTENCY), 0);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, state_setup, state_teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(the_last_byte_fits_and_no_more),
        TEST(beyond_a_lowered_quota_things_can_only_shrink),
        TEST(a_transaction_counts_as_a_whole),
        TEST(unfinished_tasks_are_counted),
        TEST(failed_tasks_are_retried_as_far_as_there_is_room),
        TEST(a_task_ends_whatever_its_result_takes),
        TEST(schedules_may_exceed_the_quotas),
        TEST(a_repeated_request_has_its_first_answer),
        TEST(random_work_keeps_to_the_quota),
        TEST(the_last_answer_fits_and_no_more),
        TEST(repetitions_deletes_and_ends_of_tasks_need_no_room_for_answers),
        TEST(polls_store_no_payloads_beyond_the_quota),
        TEST(no_answer_counts_a_day_after_the_last_key),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
