/* Writes that are too large for a command, and commands that are too much work for one entry. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "storage/schema/old_levels.h"
#include "storage/state/execution.h"
#include "tests/lib/api/api_fixture.h"
#include "tests/lib/storage/state.h"

#define COMMANDS 7u

/* --- The work of an entry --- */

static void raise_level(struct state_fixture *f, uint8_t level)
{
    struct operation raise = {.kind = OPERATION_FEATURE_RAISE, .feature_level = level};

    assert_true(outcome_is_success(state_operate(f, &raise).first.outcome));
}

/* The item "a" is an object of @size bytes. */
static void put_large_item(struct state_fixture *f, size_t size)
{
    struct buffer text = BUFFER_EMPTY;
    struct operation put = item_put("a", "");

    buffer_append_format(&text, "{\"a\":\"%*s\"}", (int)(size - strlen("{\"a\":\"\"}")), "");
    put.item.value = buffer_slice(&text);
    assert_true(outcome_is_success(state_operate(f, &put).first.outcome));
    buffer_close(&text);
}

/* One entry with COMMANDS commands of @n times @operation each, and one that makes a namespace.
 * Gives the number of commands that were not deferred. */
static unsigned execute_many(struct state_fixture *f, struct operation operation, uint32_t n)
{
    struct operation operations[] = {operation, operation};
    struct operation last = {.kind = OPERATION_NAMESPACE_PUT, .ns.name = slice_of_string("other")};
    struct command commands[COMMANDS + 1] = {[COMMANDS] = {.n_operations = 1, .operations = &last}};
    unsigned n_executed = 0;

    for (unsigned i = 0; i < COMMANDS; i++) {
        commands[i] = (struct command){
            .ns = slice_of_string("default"), .n_operations = n, .operations = operations};
    }
    state_make_entry(f, commands, COMMANDS + 1);
    state_execute_entry(f);
    for (unsigned i = 0; i < COMMANDS; i++) {
        n_executed += state_answer(f, i).first.outcome == OUTCOME_DEFERRED ? 0 : 1;
    }
    assert_true(outcome_is_success(state_answer(f, COMMANDS).first.outcome));
    return n_executed;
}

static struct operation on_item(enum operation_kind kind, const char *value)
{
    struct operation operation = item_put("a", value);

    operation.kind = kind;
    return operation;
}

static void commands_are_deferred_one_byte_beyond_the_work_of_an_entry(void **state)
{
    const size_t size = (EXECUTION_WORK_BYTES / 4 - EXECUTION_CHANGE_BYTES) / 2;
    struct state_fixture *f = *state;
    size_t row_bytes;
    uint64_t revision;

    raise_level(f, FEATURE_LEVEL_WORK_LIMIT);
    put_large_item(f, size);
    row_bytes = state_answer(f, 0).first.row.size;
    put_large_item(f, size - row_bytes / 2 + 1);
    revision = state_answer(f, 0).result.revision;

    assert_int_equal(execute_many(f, on_item(OPERATION_ITEM_PATCH, "{}"), 1), 4);
    assert_int_equal(state_answer(f, COMMANDS).result.revision, revision + 4 + 1);
    put_large_item(f, size - (row_bytes + 1) / 2);
    assert_int_equal(execute_many(f, on_item(OPERATION_ITEM_PATCH, "{}"), 1), 5);
}

static void what_is_read_and_what_is_undone_counts_too(void **state)
{
    struct state_fixture *f = *state;

    raise_level(f, FEATURE_LEVEL_WORK_LIMIT);
    put_large_item(f, LIMIT_ITEM_BYTES);

    assert_int_equal(execute_many(f, on_item(OPERATION_ITEM_GET, ""), 2), 4);
    assert_int_equal(state_answer(f, 0).first.outcome, OUTCOME_TOO_LARGE);
}

static void nothing_is_deferred_at_the_level_before(void **state)
{
    struct state_fixture *f = *state;

    raise_level(f, FEATURE_LEVEL_WORK_LIMIT - 1);
    put_large_item(f, LIMIT_ITEM_BYTES);

    assert_int_equal(execute_many(f, on_item(OPERATION_ITEM_PATCH, "{}"), 1), COMMANDS);
}

/* --- Through the API --- */

static void a_deferred_write_is_sent_again(void **state)
{
    struct api_fixture *f = *state;

    f->node->n_deferrals = 3;
    (void)api_expect(f, "POST", NS "/items/n?add=1", "", NULL, 201, NULL);

    assert_int_equal(f->node->n_submissions, 4);
    assert_string_equal(reply_body(api_expect(f, "GET", NS "/items/n", "", NULL, 200, NULL)), "1");
}

/* A transaction that creates @n_operations times 256 tasks. */
static struct buffer creations(unsigned n_operations)
{
    struct buffer body = BUFFER_EMPTY;

    for (unsigned i = 0; i < n_operations; i++) {
        buffer_append_string(&body, i == 0 ? "{\"ops\":[" : ",");
        buffer_append_string(&body, "{\"method\":\"POST\",\"path\":\"tasks\",\"body\":{\"tasks\":");
        for (unsigned k = 0; k < LIMIT_CREATED_TASKS; k++) {
            buffer_append_format(&body, "%c{\"agent_id\":\"a\"}", k == 0 ? '[' : ',');
        }
        buffer_append_string(&body, "]}}");
    }
    buffer_append(&body, "]}", sizeof "]}");
    return body;
}

static void a_transaction_that_fits_no_command_is_too_large(void **state)
{
    struct api_fixture *f = *state;
    struct buffer body = creations(200);

    (void)api_expect(f, "POST", NS "/transactions", "", (const char *)body.data, 413,
                     "split it into smaller requests");
    assert_int_equal(f->node->n_submissions, 0);
    buffer_close(&body);

    body = creations(40);
    (void)api_expect(f, "POST", NS "/transactions", "", (const char *)body.data, 200, NULL);
    buffer_close(&body);
}

static void values_that_no_command_holds_are_refused_by_their_field(void **state)
{
    struct api_fixture *f = *state;

    (void)api_expect(f, "POST", NS "/tasks", "",
                     "{\"tasks\":[{\"agent_id\":\"a\",\"run_at\":\"9999-12-31T23:59:59.999Z\"}]}",
                     201, NULL);
    api_refuses(f, "POST", NS "/tasks", "",
                "{\"tasks\":[{\"agent_id\":\"a\",\"run_at\":\"9999-12-31T23:00:00-01:00\"}]}",
                "invalid-field", "/tasks/0/run_at");
    api_refuses(f, "PATCH", "/v1/issuers/a", "", "{\"audience\":\"\\ud83d\"}", "invalid-field",
                "/audience");
}

#define STATE_TEST(name) cmocka_unit_test_setup_teardown(name, state_setup, state_teardown)
#define API_TEST(name)   cmocka_unit_test_setup_teardown(name, api_setup, api_teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        STATE_TEST(commands_are_deferred_one_byte_beyond_the_work_of_an_entry),
        STATE_TEST(what_is_read_and_what_is_undone_counts_too),
        STATE_TEST(nothing_is_deferred_at_the_level_before),
        API_TEST(a_deferred_write_is_sent_again),
        API_TEST(a_transaction_that_fits_no_command_is_too_large),
        API_TEST(values_that_no_command_holds_are_refused_by_their_field),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
