/* Results, which are also stored with idempotency keys, are read and written as they were. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include <cmocka.h>

#include "storage/schema/result.h"
#include "tests/lib/base/golden.h"

/* Read the sample, and write what was read. */
static void copy(struct slice sample, struct buffer *copied)
{
    struct operation_result operation;
    struct result result;

    assert_int_equal(result_decode(sample, &result), STATUS_OK);
    result_begin(copied, result.revision, result.failed_operation);
    while (result_next(&result.operations, &operation)) {
        result_add(copied, &operation);
    }
    result_finish(copied, result.n_operations);
    if (result.replayed) {
        result_set_replayed(copied);
    }
}

/* Each field has a value of its own: what is read and written again as the same bytes was read into
 * the right fields. */
static void check(const char *name, const struct operation_result *operations, uint32_t n,
                  bool is_replayed)
{
    struct buffer written = BUFFER_EMPTY;
    struct buffer copied = BUFFER_EMPTY;

    result_begin(&written, 1, 2);
    for (uint32_t i = 0; i < n; i++) {
        result_add(&written, &operations[i]);
    }
    result_finish(&written, n);
    if (is_replayed) {
        result_set_replayed(&written);
    }
    golden_check(name, buffer_slice(&written));

    copy(golden_sample(name), &copied);
    assert_true(slice_equals(buffer_slice(&copied), buffer_slice(&written)));
    buffer_close(&written);
    buffer_close(&copied);
}

static void result_of_each_outcome(void **state)
{
    static const char *const names[] = {
#define OUTCOME_NAME(number, name, status, problem) [OUTCOME_##name] = #name,
        OUTCOME_LIST(OUTCOME_NAME)};

    (void)state;
    for (unsigned i = 0; i < OUTCOMES; i++) {
        struct operation_result operation = {
            .outcome = (enum outcome)i, .etag = 3, .number = 4, .text = slice_of("/state", 6)};

        check(names[i], &operation, 1, false);
    }
}

static void result_with_each_kind_of_row(void **state)
{
    static const enum row_kind released = ROW_MAINTAINED;
    static const enum row_kind read = ROW_SESSION_STATE;
    static const enum row_kind of_tasks = ROW_RETRIED;
    static const enum row_kind of_owners = ROW_CLAIMED;
    static const enum row_kind of_schedules = ROW_SCHEDULE;
    static const enum row_kind of_erasures = ROW_ERASURE;
    static const enum row_kind of_tokens = ROW_TOKEN;
    static const enum row_kind of_issuers = ROW_ISSUER;
    static const enum row_kind of_bulk = ROW_BULK;
    struct operation_result operations[ROW_KINDS];

    (void)state;
    for (unsigned i = 0; i < ROW_KINDS; i++) {
        operations[i] = (struct operation_result){.outcome = OUTCOME_OK,
                                                  .row_kind = (enum row_kind)i,
                                                  .row = slice_of("row", i == ROW_NONE ? 0 : 3)};
    }
    check("rows", operations, released + 1, true);
    check("rows-read", &operations[released + 1], read - released, false);
    check("rows-tasks", &operations[read + 1], of_tasks - read, false);
    check("rows-owners", &operations[of_tasks + 1], of_owners - of_tasks, false);
    check("rows-schedules", &operations[of_owners + 1], of_schedules - of_owners, false);
    check("rows-erasures", &operations[of_schedules + 1], of_erasures - of_schedules, false);
    check("rows-tokens", &operations[of_erasures + 1], of_tokens - of_erasures, false);
    check("rows-issuers", &operations[of_tokens + 1], of_issuers - of_tokens, false);
    check("rows-bulk", &operations[of_issuers + 1], of_bulk - of_issuers, false);
    check("rows-imports", &operations[of_bulk + 1], ROW_IMPORT - of_bulk, false);
    check("rows-steps", &operations[ROW_STEP], ROW_KINDS - ROW_STEP, false);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(result_of_each_outcome),
        cmocka_unit_test(result_with_each_kind_of_row),
    };

    golden_open("results.txt");
    return cmocka_run_group_tests(tests, NULL, NULL) + golden_close();
}
