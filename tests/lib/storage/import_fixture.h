/* For tests of imports: a machine at feature level 3, and the steps of an import of the namespace
 * IMPORT_NAMESPACE. Records are given as the lines of an export, with ' in place of ". What a test
 * does not expect ends it. */
#ifndef HOLDFAST_TESTS_IMPORT_FIXTURE_H
#define HOLDFAST_TESTS_IMPORT_FIXTURE_H

#include "storage/schema/import/record.h"
#include "storage/schema/import/rows.h"
#include "tests/lib/storage/state.h"

#define IMPORT_NAMESPACE "shop"

/* Times in lines: STATE_START_MS is 2023-11-14T22:13:20Z. */
#define IMPORT_MINUTE_AGO "'2023-11-14T22:12:20Z'"
#define IMPORT_HOUR_AGO   "'2023-11-14T21:13:20Z'"
#define IMPORT_MONTH_AGO  "'2023-10-15T22:13:20Z'"
#define IMPORT_IN_MINUTE  "'2023-11-14T22:14:20Z'"
#define IMPORT_IN_MONTH   "'2023-12-14T22:13:20Z'"

struct import_fixture {
    struct state_fixture *state;
    struct state_answer answer; /* To the last command; borrows until the next one. */
    struct import_row row;      /* From the last answer that had one; borrows likewise. */
};

/* For cmocka. The teardown checks all counters, and the records of all tasks. */
int import_setup(void **state);
int import_teardown(void **state);

/* Execute @operation in the namespace, or in none if it is the cluster's. */
enum outcome import_run(struct import_fixture *f, struct operation operation);
/* The same with an idempotency key. */
enum outcome import_run_once(struct import_fixture *f, const char *key, struct operation operation);
/* One that has to succeed. */
void import_do(struct import_fixture *f, struct operation operation);

/* The name of @begin is filled in. */
enum outcome import_try_begin(struct import_fixture *f, struct import_begin_operation begin);
/* Begin with a file of another cluster, which has the revision 1000 and the present time. */
void import_begin(struct import_fixture *f, enum import_mode mode);

/* Send the next batch: encoded records, or lines that are separated by line feeds. */
enum outcome import_try_records(struct import_fixture *f, struct slice records);
enum outcome import_try_lines(struct import_fixture *f, const char *lines);
void import_lines(struct import_fixture *f, const char *lines);
void import_one(struct import_fixture *f, const struct import_record *record);
/* The next batch is refused for @field in its line @line, and leaves no record. */
void import_assert_refused(struct import_fixture *f, const char *lines, uint64_t line,
                           const char *field);
/* The last batch left out these lines, like "1 exists,3 quota". */
void import_assert_skipped(const struct import_fixture *f, const char *expected);

/* IMPORT_END or IMPORT_DISCARD. */
enum outcome import_step(struct import_fixture *f, enum operation_kind kind);
void import_end(struct import_fixture *f);
/* Begin, send one batch and end. */
void import_whole(struct import_fixture *f, enum import_mode mode, const char *lines);

/* Time goes by, and all that is due happens. */
void import_wait_ms(struct import_fixture *f, uint64_t ms);

/* Rows as they are stored. Their slices are not valid. */
struct namespace_row import_namespace(struct import_fixture *f);
struct namespace_counters import_counters(struct import_fixture *f);
struct session_row import_session_row(struct import_fixture *f, const char *id);
struct item_row import_item_row(struct import_fixture *f, const char *key);
struct task_row import_task_row(struct import_fixture *f, const char *id);

/* Append one event {"n":1} of the type "t" to @session, which it may create; @id may be "". */
enum outcome import_try_append(struct import_fixture *f, const char *session, const char *id);
/* The same without an id; gives its seq. */
uint64_t import_append(struct import_fixture *f, const char *session);
/* Request the erasure of @user_id; gives its id. */
uint64_t import_erase(struct import_fixture *f, const char *user_id);

#endif
