/* How the files of the console are served. tests/console tests what they do in a browser. */
#include <glob.h>
#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include "api/server/console_files.h"
#include "api/server/handlers.h"
#include "api/server/routes.h"
#include "tests/lib/api/client.h"
#include "tests/lib/api/server_fixture.h"

#define FOLDER    HOLDFAST_SOURCE "/api/console/"
#define MAX_BYTES ((size_t)200 * 1024)
#define POLICY                                                                                     \
    "Content-Security-Policy: default-src 'none'; script-src 'self'; style-src 'self'; "           \
    "img-src 'self' data:; connect-src 'self'; base-uri 'none'; form-action 'none'; "              \
    "frame-ancestors 'none'; require-trusted-types-for 'script'; trusted-types 'none'\r\n"

const struct route routes[] = {
    {.pattern = "/ui/{file...}", .get = {console_get, RIGHT_FREE}},
    {.pattern = "/ui", .get = {console_redirect, RIGHT_FREE}},
    {.pattern = "/", .get = {console_redirect, RIGHT_FREE}},
    {.pattern = NULL},
};

struct visit {
    struct server *server;
    int fd;
    struct answers answers;
};

static struct visit visit_open(bool is_console_off)
{
    struct server *server =
        server_start(&(struct server_options){.is_console_off = is_console_off});

    return (struct visit){.server = server, .fd = client_connect(server_port(server))};
}

static void visit_close(struct visit *visit)
{
    client_close(visit->fd, &visit->answers);
    server_stop(visit->server);
}

static unsigned get(struct visit *visit, const char *path)
{
    client_send(visit->fd, "GET ");
    client_send(visit->fd, path);
    client_send(visit->fd, " HTTP/1.1\r\n" HOST "\r\n");
    return client_answer(visit->fd, &visit->answers);
}

static unsigned get_file(struct visit *visit, const char *file)
{
    char path[128];

    (void)snprintf(path, sizeof path, "/ui/%s/%s", console_files_hash(), file);
    return get(visit, path);
}

static void assert_is_file(struct slice body, const char *path)
{
    static char text[MAX_BYTES];
    FILE *file = fopen(path, "re");

    assert_non_null(file);
    assert_int_equal(fread(text, 1, sizeof text, file), body.size);
    assert_memory_equal(text, body.data, body.size);
    assert_int_equal(fclose(file), 0);
}

static void the_root_and_ui_redirect_to_a_relative_target(void **state)
{
    struct visit visit = visit_open(false);

    (void)state;
    assert_int_equal(get(&visit, "/"), 302);
    assert_true(answers_head_has(&visit.answers, "Location: ui/\r\n"));
    assert_int_equal(get(&visit, "/ui"), 302);
    assert_true(answers_head_has(&visit.answers, "Location: ui/\r\n"));
    visit_close(&visit);
}

static void the_page_is_not_cached_and_names_its_files_below_the_hash(void **state)
{
    struct visit visit = visit_open(false);
    char script[64];

    (void)state;
    (void)snprintf(script, sizeof script, "src=\"%s/main.js\"", console_files_hash());
    assert_int_equal(get(&visit, "/ui/"), 200);
    assert_true(answers_head_has(&visit.answers, "Content-Type: text/html; charset=utf-8\r\n"));
    assert_true(answers_head_has(&visit.answers, "Cache-Control: no-store\r\n"));
    assert_true(answers_head_has(&visit.answers, POLICY));
    assert_false(answers_head_has(&visit.answers, "Strict-Transport-Security"));
    assert_true(answers_body_has(&visit.answers, script));
    assert_false(answers_body_has(&visit.answers, "@HASH@"));
    assert_int_equal(get(&visit, "/ui/index.html"), 200);
    visit_close(&visit);
}

static void files_have_their_type_and_are_cached_for_good(void **state)
{
    static const char *const types[][2] = {
        {"main.js", "Content-Type: text/javascript; charset=utf-8\r\n"},
        {"styles/base.css", "Content-Type: text/css; charset=utf-8\r\n"},
        {"icon.svg", "Content-Type: image/svg+xml\r\n"},
    };
    struct visit visit = visit_open(false);

    (void)state;
    for (size_t i = 0; i < sizeof types / sizeof *types; i++) {
        assert_int_equal(get_file(&visit, types[i][0]), 200);
        assert_true(answers_head_has(&visit.answers, types[i][1]));
        assert_true(answers_head_has(&visit.answers, POLICY));
        assert_true(answers_head_has(&visit.answers,
                                     "Cache-Control: public, max-age=31536000, immutable\r\n"));
        assert_false(answers_head_has(&visit.answers, "no-store"));
    }
    visit_close(&visit);
}

static void all_files_of_the_source_are_served_and_fit_the_limit(void **state)
{
    struct visit visit = visit_open(false);
    glob_t found;
    size_t total;

    (void)state;
    assert_int_equal(glob(FOLDER "{,*/}*.{js,css,svg}", GLOB_BRACE, NULL, &found), 0);
    assert_int_equal(get(&visit, "/ui/"), 200);
    total = visit.answers.body.size;
    for (size_t i = 0; i < found.gl_pathc; i++) {
        assert_int_equal(get_file(&visit, found.gl_pathv[i] + strlen(FOLDER)), 200);
        assert_is_file(visit.answers.body, found.gl_pathv[i]);
        total += visit.answers.body.size;
    }
    assert_in_range(total, 1, MAX_BYTES);
    globfree(&found);
    visit_close(&visit);
}

static void a_file_of_another_version_is_not_found_and_not_cached(void **state)
{
    struct visit visit = visit_open(false);

    (void)state;
    assert_int_equal(get(&visit, "/ui/0123456789abcdef/main.js"), 404);
    assert_true(answers_head_has(&visit.answers, "Cache-Control: no-store\r\n"));
    assert_int_equal(get(&visit, "/ui/main.js"), 404);
    assert_int_equal(get_file(&visit, ""), 404);
    assert_int_equal(get_file(&visit, "none.js"), 404);
    assert_int_equal(get_file(&visit, "index.html"), 404);
    visit_close(&visit);
}

static void nothing_is_served_if_the_console_is_off(void **state)
{
    struct visit visit = visit_open(true);

    (void)state;
    assert_int_equal(get(&visit, "/"), 404);
    assert_int_equal(get(&visit, "/ui"), 404);
    assert_int_equal(get(&visit, "/ui/"), 404);
    assert_true(answers_body_has(&visit.answers, "--console off"));
    assert_int_equal(get_file(&visit, "main.js"), 404);
    visit_close(&visit);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup(the_root_and_ui_redirect_to_a_relative_target, server_reset),
        cmocka_unit_test_setup(the_page_is_not_cached_and_names_its_files_below_the_hash,
                               server_reset),
        cmocka_unit_test_setup(files_have_their_type_and_are_cached_for_good, server_reset),
        cmocka_unit_test_setup(all_files_of_the_source_are_served_and_fit_the_limit, server_reset),
        cmocka_unit_test_setup(a_file_of_another_version_is_not_found_and_not_cached, server_reset),
        cmocka_unit_test_setup(nothing_is_served_if_the_console_is_off, server_reset),
    };

    (void)signal(SIGPIPE, SIG_IGN);
    return cmocka_run_group_tests(tests, NULL, NULL);
}
