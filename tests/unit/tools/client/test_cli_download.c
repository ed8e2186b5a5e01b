/* Downloads that break off: the file ends up as one whole answer, however many parts it took. */
#include <fcntl.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include <cmocka.h>

#include "base/os/clock.h"
#include "tests/lib/api/stub_server.h"
#include "tests/lib/base/patience.h"
#include "tests/lib/base/scratch.h"
#include "tests/lib/tools/stopped_clock.h"
#include "tools/client/cli_download.h"

#define TAG_A "ETag: \"a\"\r\n"
#define TAG_B "ETag: \"b\"\r\n"

struct fixture {
    struct stub_server *servers[4];
    struct stub_step script[2];
    unsigned n_servers;
    struct endpoints endpoints;
    struct download download;
    struct error error;
    unsigned progress;
    unsigned retries;
    uint64_t frozen_at_bytes;
    uint64_t attempt_ms;
    unsigned n_delayed;
    struct buffer taken;
};

static int setup(void **state)
{
    struct fixture *f = calloc(1, sizeof *f);

    assert_non_null(f);
    f->download = (struct download){.endpoints = &f->endpoints,
                                    .path = "/v1/snapshot?consistency=stale",
                                    .file = "the file",
                                    .fd = scratch_file(),
                                    .first_byte_ms = PATIENCE_MS,
                                    .standstill_ms = PATIENCE_MS,
                                    .refused_ms = PATIENCE_MS};
    *state = f;
    return 0;
}

static int teardown(void **state)
{
    struct fixture *f = *state;

    for (unsigned i = 0; i < f->n_servers; i++) {
        stub_server_close(f->servers[i]);
    }
    assert_int_equal(close(f->download.fd), 0);
    buffer_close(&f->taken);
    free(f);
    return 0;
}

static void serve(struct fixture *f, const struct stub_step *script)
{
    struct stub_server *server = stub_server_open(script);

    f->servers[f->n_servers++] = server;
    assert_int_equal(endpoints_add(&f->endpoints, stub_server_url(server), &f->error), STATUS_OK);
}

static enum cli_exit run(struct fixture *f)
{
    return download_run(&f->download, &f->error);
}

static void assert_file(struct fixture *f, const char *expected)
{
    char content[256] = "";

    assert_int_equal(pread(f->download.fd, content, sizeof content, 0), strlen(expected));
    assert_string_equal(content, expected);
    assert_int_equal(f->download.bytes, strlen(expected));
}

static void assert_asked(struct fixture *f, unsigned server, unsigned nth, const char *text,
                         bool is_there)
{
    const char *request = stub_server_request(f->servers[server], nth);

    if ((strstr(request, text) != NULL) != is_there) {
        fail_msg("request %u is %s", nth, request);
    }
}

static void on_progress(void *data, uint64_t done, uint64_t of)
{
    struct fixture *f = data;

    assert_true(of == 0 || done <= of);
    f->progress++;
}

static void one_answer_is_enough(void **state)
{
    static const struct stub_step script[] = {{STUB_ANSWER, 200, TAG_A, "all of it"}, STUB_LAST};
    struct fixture *f = *state;

    f->download.on_progress = on_progress;
    f->download.data = f;
    serve(f, script);
    assert_int_equal(run(f), CLI_OK);
    assert_file(f, "all of it");
    assert_int_equal(f->download.attempts, 1);
    assert_asked(f, 0, 0, "GET /v1/snapshot?consistency=stale HTTP/1.1", true);
    assert_asked(f, 0, 0, "Range:", false);
    assert_true(f->progress > 0);
}

static void what_broke_off_is_continued(void **state)
{
    static const struct stub_step script[] = {
        {STUB_CUT, 200, TAG_A, "012345678"}, /* Announces ten bytes. */
        {STUB_CLOSE, 0, NULL, NULL},
        {STUB_ANSWER, 206, TAG_A "Content-Range: bytes 9-9/10\r\n", "9"},
        STUB_LAST};
    struct fixture *f = *state;

    serve(f, script);
    assert_int_equal(run(f), CLI_OK);
    assert_file(f, "0123456789");
    assert_asked(f, 0, 1, "Range: bytes=9-", true);
    assert_asked(f, 0, 2, "Range: bytes=9-", true);
    assert_asked(f, 0, 2, "If-Range: \"a\"", true);
    assert_int_equal(f->download.kept_bytes, 9);
}

static void another_answer_begins_the_file_anew(void **state)
{
    static const struct stub_step script[] = {
        {STUB_CUT, 200, TAG_A, "a long first answer"},
        {STUB_CUT, 200, TAG_B, "second"}, /* It is not there any more. */
        {STUB_ANSWER, 206, TAG_B "Content-Range: bytes 6-6/7\r\n", "!"},
        STUB_LAST};
    struct fixture *f = *state;

    serve(f, script);
    assert_int_equal(run(f), CLI_OK);
    assert_file(f, "second!");
    assert_asked(f, 0, 2, "If-Range: \"b\"", true);
}

static void a_part_of_something_else_is_never_taken(void **state)
{
    static const struct stub_step script[] = {
        {STUB_CUT, 200, TAG_A, "012345678"},
        {STUB_ANSWER, 206, TAG_B "Content-Range: bytes 9-9/10\r\n", "9"},
        STUB_LAST};
    struct fixture *f = *state;

    serve(f, script);
    assert_int_equal(run(f), CLI_FAILURE);
    assert_string_equal(f->error.text, "the node did not send the requested range");
}

static void a_node_that_went_away_is_passed_over(void **state)
{
    static const struct stub_step broken[] = {
        {STUB_CUT, 200, TAG_A, "01234"}, {STUB_CLOSE, 0, NULL, NULL}, STUB_LAST};
    static const struct stub_step whole[] = {{STUB_ANSWER, 200, TAG_B, "another"}, STUB_LAST};
    struct fixture *f = *state;

    serve(f, broken);
    serve(f, whole);
    assert_int_equal(run(f), CLI_OK);
    assert_file(f, "another");
    assert_asked(f, 1, 0, "If-Range: \"a\"", true);
}

static void who_is_busy_is_asked_again(void **state)
{
    static const struct stub_step script[] = {
        {STUB_ANSWER, 503, NULL, "{}"}, {STUB_ANSWER, 200, TAG_A, "done"}, STUB_LAST};
    struct fixture *f = *state;

    serve(f, script);
    assert_int_equal(run(f), CLI_OK);
    assert_file(f, "done");
}

static void a_no_is_the_end(void **state)
{
    static const struct stub_step script[] = {{STUB_ANSWER, 507, NULL,
                                               "{\"type\":\"/problems/storage-full\",\"title\":\"A "
                                               "node is short of disk space\",\"status\":507,"
                                               "\"detail\":\"there is no room\"}"},
                                              STUB_LAST};
    struct fixture *f = *state;

    serve(f, script);
    assert_int_equal(run(f), CLI_FAILURE);
    assert_non_null(strstr(f->error.text, "there is no room"));
    assert_int_equal(f->download.attempts, 1);
}

static void a_standstill_is_the_end(void **state)
{
    static const struct stub_step script[] = {{STUB_SILENT, 0, NULL, NULL}, STUB_LAST};
    struct fixture *f = *state;

    f->download.first_byte_ms = 50;
    f->download.standstill_ms = 50;
    serve(f, script);
    assert_int_equal(run(f), CLI_UNAVAILABLE);
    assert_non_null(strstr(f->error.text, "no data was received"));
}

static void shorten_wait_once_asked(void *data, uint64_t done, uint64_t of)
{
    struct fixture *f = data;

    (void)done;
    (void)of;
    if (stub_server_count(f->servers[0]) > 0) {
        f->download.first_byte_ms = 1;
    }
}

static void the_wait_for_the_first_byte_lasts_while_the_node_is_alive(void **state)
{
    static const struct stub_step script[] = {{STUB_SILENT, 0, NULL, NULL},
                                              {STUB_ANSWER, 200, NULL, "{}"},
                                              {STUB_ANSWER, 200, NULL, "{}"},
                                              {STUB_ANSWER, 503, NULL, NULL},
                                              STUB_LAST};
    struct fixture *f = *state;

    f->download.waits_while_alive = true;
    f->download.on_progress = shorten_wait_once_asked;
    f->download.data = f;
    serve(f, script);
    assert_int_equal(run(f), CLI_UNAVAILABLE);
    assert_int_equal(f->download.attempts, 1);
    assert_true(stub_server_count(f->servers[0]) >= 4);
    assert_asked(f, 0, 3, "GET /livez ", true);
}

/* Once a server has its request, it stands still at once, while the others have all the time. */
static void freeze_first_server(void *data, uint64_t done, uint64_t of)
{
    struct fixture *f = data;
    const bool is_frozen = f->download.attempts == 1 && stub_server_count(f->servers[0]) > 0 &&
                           done == f->frozen_at_bytes;

    (void)of;
    f->download.first_byte_ms = is_frozen ? 1 : PATIENCE_MS;
    f->download.standstill_ms = is_frozen ? 1 : PATIENCE_MS;
}

static void pass_over_frozen(struct fixture *f, const struct stub_step *frozen, uint64_t bytes)
{
    static const struct stub_step whole[] = {{STUB_ANSWER, 200, TAG_B, "another"}, STUB_LAST};

    f->frozen_at_bytes = bytes;
    f->download.waits_while_alive = true;
    f->download.on_progress = freeze_first_server;
    f->download.data = f;
    serve(f, frozen);
    serve(f, whole);
    assert_int_equal(run(f), CLI_OK);
    assert_file(f, "another");
    assert_int_equal(f->download.attempts, 2);
}

static void a_frozen_node_is_passed_over(void **state)
{
    static const struct stub_step frozen[] = {{STUB_SILENT, 0, NULL, NULL}, STUB_LAST};

    pass_over_frozen(*state, frozen, 0);
}

static void a_node_that_freezes_while_it_sends_is_passed_over(void **state)
{
    static const struct stub_step frozen[] = {{STUB_STALL, 200, TAG_A, "01234"}, STUB_LAST};

    pass_over_frozen(*state, frozen, 5);
}

static void the_download_fails_when_every_node_is_frozen(void **state)
{
    static const struct stub_step frozen[] = {{STUB_SILENT, 0, NULL, NULL}, STUB_LAST};
    struct fixture *f = *state;

    f->download.waits_while_alive = true;
    f->download.first_byte_ms = 50;
    f->download.standstill_ms = 50;
    serve(f, frozen);
    serve(f, frozen);
    assert_int_equal(run(f), CLI_UNAVAILABLE);
    assert_int_equal(f->download.attempts, 2);
}

static void a_full_disk_is_told(void **state)
{
    static const struct stub_step script[] = {{STUB_ANSWER, 200, TAG_A, "all of it"}, STUB_LAST};
    struct fixture *f = *state;
    int full = open("/dev/full", O_RDWR);

    assert_true(full >= 0);
    assert_int_equal(dup2(full, f->download.fd), f->download.fd);
    assert_int_equal(close(full), 0);
    serve(f, script);
    assert_int_equal(run(f), CLI_FAILURE);
    assert_non_null(strstr(f->error.text, "could not"));
}

static enum status take(void *data, struct slice bytes, struct error *error)
{
    struct fixture *f = data;

    (void)error;
    buffer_append_slice(&f->taken, bytes);
    return STATUS_OK;
}

static void a_stream_gets_each_byte_once(void **state)
{
    static const struct stub_step script[] = {
        {STUB_CUT, 200, TAG_A, "012345678"},
        {STUB_ANSWER, 206, TAG_A "Content-Range: bytes 9-9/10\r\n", "9"},
        STUB_LAST};
    struct fixture *f = *state;

    f->download.take = take;
    f->download.data = f;
    serve(f, script);
    assert_int_equal(run(f), CLI_OK);
    assert_int_equal(f->taken.size, 10);
    assert_memory_equal(f->taken.data, "0123456789", 10);
}

static void a_stream_cannot_begin_again(void **state)
{
    static const struct stub_step script[] = {
        {STUB_CUT, 200, TAG_A, "012345678"}, {STUB_ANSWER, 200, TAG_B, "another"}, STUB_LAST};
    struct fixture *f = *state;

    f->download.take = take;
    f->download.data = f;
    serve(f, script);
    assert_int_equal(run(f), CLI_FAILURE);
    assert_non_null(strstr(f->error.text, "no longer has the rest"));
    assert_int_equal(f->taken.size, 9);
}

static void on_retry(void *data, const char *why)
{
    struct fixture *f = data;

    f->retries += strstr(why, "the cluster has no leader") != NULL;
}

static void nodes_without_a_leader_are_asked_for_a_while_only(void **state)
{
    static const struct stub_step script[] = {
        {STUB_ANSWER, 503, NULL, "{\"type\":\"/problems/no-leader\",\"title\":\"T\"}"}, STUB_LAST};
    const struct problem_subject subject = {.may_be_stale = true};
    struct fixture *f = *state;

    f->download.refused_ms = 300;
    f->download.on_retry = on_retry;
    f->download.data = f;
    f->download.subject = &subject;
    serve(f, script);
    stopped_clock_begin(0);
    assert_int_equal(run(f), CLI_UNAVAILABLE);
    stopped_clock_end();
    assert_non_null(strstr(f->error.text, "no leader"));
    assert_non_null(strstr(f->error.text, "--stale"));
    assert_true(f->retries > 0);
}

/* --- Nodes that are lost while they write the file --- */

static void delay_attempt(void *data, uint64_t done, uint64_t of)
{
    struct fixture *f = data;

    (void)done;
    (void)of;
    if (f->n_delayed < f->download.attempts) {
        f->n_delayed++;
        clock_sleep_ms(f->attempt_ms);
    }
}

/* Each attempt takes @attempt_ms of a stopped clock. Three of the four nodes, or all, do @step. */
static enum cli_exit run_slowly(struct fixture *f, uint64_t attempt_ms, struct stub_step step,
                                bool has_healthy_node)
{
    static const struct stub_step whole[] = {{STUB_ANSWER, 200, TAG_A, "whole"}, STUB_LAST};
    enum cli_exit code;

    f->script[0] = step;
    f->script[1] = (struct stub_step)STUB_LAST;
    for (unsigned i = 0; i < 3; i++) {
        serve(f, f->script);
    }
    serve(f, has_healthy_node ? whole : f->script);
    f->attempt_ms = attempt_ms;
    f->download.refused_ms = 15000;
    f->download.waits_while_alive = true;
    f->download.on_progress = delay_attempt;
    f->download.data = f;
    stopped_clock_begin(0);
    code = run(f);
    stopped_clock_end();
    return code;
}

static void the_time_in_which_a_lost_node_worked_does_not_count(void **state)
{
    struct fixture *f = *state;

    assert_int_equal(run_slowly(f, 7501, (struct stub_step){.conduct = STUB_CLOSE}, true), CLI_OK);
    assert_file(f, "whole");
}

static void the_time_of_a_shorter_attempt_counts(void **state)
{
    struct fixture *f = *state;

    assert_int_equal(run_slowly(f, 7500, (struct stub_step){.conduct = STUB_CLOSE}, true),
                     CLI_UNAVAILABLE);
}

static void a_proxy_may_report_the_loss(void **state)
{
    struct fixture *f = *state;

    assert_int_equal(run_slowly(f, 20000, (struct stub_step){.status = 502}, true), CLI_OK);
    assert_file(f, "whole");
}

static void a_late_refusal_is_the_end(void **state)
{
    struct fixture *f = *state;

    assert_int_equal(run_slowly(f, 20000, (struct stub_step){.status = 403}, true), CLI_FAILURE);
    assert_int_equal(f->download.attempts, 1);
}

static void the_download_fails_when_every_request_is_cut(void **state)
{
    struct fixture *f = *state;

    assert_int_equal(run_slowly(f, 16000, (struct stub_step){.conduct = STUB_CLOSE}, false),
                     CLI_UNAVAILABLE);
    assert_int_equal(f->download.attempts, 5);
}

/* --- A full backup in place of a snapshot --- */

#define LOCATION "Content-Location: /v1/archives/n1:0-7-ab/content\r\n"

static void on_fallback(void *data, const char *why)
{
    struct fixture *f = data;

    assert_true(why[0] != '\0');
    f->retries++;
}

static void accept_backup(struct fixture *f)
{
    f->download.path = "/v1/snapshot?max_age_ms=5";
    f->download.fallback_path = "/v1/snapshot";
    f->download.on_fallback = on_fallback;
    f->download.data = f;
}

static void a_backup_is_resumed_at_its_location_after_five_refusals(void **state)
{
    static const struct stub_step script[] = {
        {STUB_CUT, 200, TAG_A LOCATION, "012345678"},
        {STUB_ANSWER, 503, NULL, "{}"},
        {STUB_ANSWER, 503, NULL, "{}"},
        {STUB_ANSWER, 503, NULL, "{}"},
        {STUB_ANSWER, 503, NULL, "{}"},
        {STUB_ANSWER, 503, NULL, "{}"},
        {STUB_ANSWER, 206, TAG_A "Content-Range: bytes 9-9/10\r\n", "9"},
        STUB_LAST};
    struct fixture *f = *state;

    accept_backup(f);
    serve(f, script);
    stopped_clock_begin(0);
    assert_int_equal(run(f), CLI_OK);
    stopped_clock_end();
    assert_file(f, "0123456789");
    assert_asked(f, 0, 6, "GET /v1/archives/n1:0-7-ab/content ", true);
    assert_int_equal(f->retries, 0);
}

static void six_refusals_end_the_wait_for_a_backup(void **state)
{
    static const struct stub_step script[] = {{STUB_CUT, 200, TAG_A LOCATION, "012345678"},
                                              {STUB_ANSWER, 503, NULL, "{}"},
                                              {STUB_ANSWER, 503, NULL, "{}"},
                                              {STUB_ANSWER, 503, NULL, "{}"},
                                              {STUB_ANSWER, 503, NULL, "{}"},
                                              {STUB_ANSWER, 503, NULL, "{}"},
                                              {STUB_ANSWER, 503, NULL, "{}"},
                                              {STUB_ANSWER, 200, TAG_B, "new"},
                                              STUB_LAST};
    struct fixture *f = *state;

    accept_backup(f);
    serve(f, script);
    stopped_clock_begin(0);
    assert_int_equal(run(f), CLI_OK);
    stopped_clock_end();
    assert_file(f, "new");
    assert_asked(f, 0, 7, "GET /v1/snapshot ", true);
    assert_asked(f, 0, 7, "Range:", false);
    assert_int_equal(f->retries, 1);
}

static void the_snapshot_is_tried_only_once(void **state)
{
    static const struct stub_step script[] = {{STUB_ANSWER, 500, NULL, "{}"}, STUB_LAST};
    struct fixture *f = *state;

    accept_backup(f);
    serve(f, script);
    assert_int_equal(run(f), CLI_FAILURE);
    assert_int_equal(f->download.attempts, 2);
}

static void a_location_outside_the_archives_is_ignored(void **state)
{
    static const struct stub_step script[] = {
        {STUB_CUT, 200, TAG_A "Content-Location: /v1/archives/../tokens\r\n", "012345678"},
        {STUB_ANSWER, 206, TAG_A "Content-Range: bytes 9-9/10\r\n", "9"},
        STUB_LAST};
    struct fixture *f = *state;

    accept_backup(f);
    serve(f, script);
    assert_int_equal(run(f), CLI_OK);
    assert_asked(f, 0, 1, "GET /v1/snapshot?max_age_ms=5 ", true);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(one_answer_is_enough, setup, teardown),
        cmocka_unit_test_setup_teardown(what_broke_off_is_continued, setup, teardown),
        cmocka_unit_test_setup_teardown(another_answer_begins_the_file_anew, setup, teardown),
        cmocka_unit_test_setup_teardown(a_part_of_something_else_is_never_taken, setup, teardown),
        cmocka_unit_test_setup_teardown(a_node_that_went_away_is_passed_over, setup, teardown),
        cmocka_unit_test_setup_teardown(who_is_busy_is_asked_again, setup, teardown),
        cmocka_unit_test_setup_teardown(a_no_is_the_end, setup, teardown),
        cmocka_unit_test_setup_teardown(a_standstill_is_the_end, setup, teardown),
        cmocka_unit_test_setup_teardown(the_wait_for_the_first_byte_lasts_while_the_node_is_alive,
                                        setup, teardown),
        cmocka_unit_test_setup_teardown(a_frozen_node_is_passed_over, setup, teardown),
        cmocka_unit_test_setup_teardown(a_node_that_freezes_while_it_sends_is_passed_over, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(the_download_fails_when_every_node_is_frozen, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(a_full_disk_is_told, setup, teardown),
        cmocka_unit_test_setup_teardown(a_stream_gets_each_byte_once, setup, teardown),
        cmocka_unit_test_setup_teardown(a_stream_cannot_begin_again, setup, teardown),
        cmocka_unit_test_setup_teardown(nodes_without_a_leader_are_asked_for_a_while_only, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(the_time_in_which_a_lost_node_worked_does_not_count, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(the_time_of_a_shorter_attempt_counts, setup, teardown),
        cmocka_unit_test_setup_teardown(a_proxy_may_report_the_loss, setup, teardown),
        cmocka_unit_test_setup_teardown(a_late_refusal_is_the_end, setup, teardown),
        cmocka_unit_test_setup_teardown(the_download_fails_when_every_request_is_cut, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(a_backup_is_resumed_at_its_location_after_five_refusals,
                                        setup, teardown),
        cmocka_unit_test_setup_teardown(six_refusals_end_the_wait_for_a_backup, setup, teardown),
        cmocka_unit_test_setup_teardown(the_snapshot_is_tried_only_once, setup, teardown),
        cmocka_unit_test_setup_teardown(a_location_outside_the_archives_is_ignored, setup,
                                        teardown),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
