/* holdfast token, and the token that commands send. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include <cmocka.h>
#include <openssl/sha.h>

#include "base/text/hex.h"
#include "tests/lib/api/cli_fixture.h"
#include "tests/lib/base/scratch.h"
#include "tools/client/authorization.h"
#include "tools/commands/cli_catalog.h"

#define TOKEN "holdfast_00112233445566778899aabbccddeeff00112233445566778899aabbccddeeff"

#define ONE_SECRET  "{\"name\":\"web\",\"revision\":7,\"sha256\":[\"aa\"]}"
#define TWO_SECRETS "{\"name\":\"web\",\"revision\":8,\"sha256\":[\"bb\",\"aa\"]}"

/* The SHA-256 of what was printed, which is a token in a line of its own. */
static void hash_output(struct cli_fixture *f, char hex[2 * SHA256_DIGEST_LENGTH + 1])
{
    const char *token = cli_output(f);
    uint8_t hash[SHA256_DIGEST_LENGTH];

    assert_int_equal(strlen(token), strlen(TOKEN) + 1);
    assert_int_equal(strncmp(token, TOKEN_PREFIX, strlen(TOKEN_PREFIX)), 0);
    (void)SHA256((const uint8_t *)token, strlen(TOKEN), hash); /* Gives @hash. */
    hex_text(hash, sizeof hash, hex);
}

/* --- Managing them --- */

static void only_the_hash_of_a_new_token_is_sent(void **state)
{
    static const struct stub_step script[] = {{STUB_ANSWER, 201, JSON, ONE_SECRET}, STUB_LAST};
    struct cli_fixture *f = *state;
    struct stub_server *server = cli_serve(f, script);
    char hex[2 * SHA256_DIGEST_LENGTH + 1];
    char body[256];

    assert_int_equal(cli_call(f, "token", "create", "web", "write:shop,monitor", " backup ",
                              "--ttl", "1m", NULL),
                     CLI_OK);
    hash_output(f, hex);
    (void)snprintf(body, sizeof body,
                   "{\"sha256\":[\"%s\"],\"rights\":[\"write:shop\",\"monitor\",\"backup\"],"
                   "\"ttl_ms\":60000}",
                   hex);
    cli_assert_request(server, 0, "PUT /v1/tokens/web HTTP/1.1\r\n", body);
    assert_non_null(strstr(stub_server_request(server, 0), "\r\nIf-None-Match: *\r\n"));
    assert_null(strstr(stub_server_request(server, 0), TOKEN_PREFIX));
}

static void two_new_tokens_differ(void **state)
{
    static const struct stub_step script[] = {{STUB_ANSWER, 201, JSON, ONE_SECRET}, STUB_LAST};
    struct cli_fixture *f = *state;
    char first[sizeof TOKEN + 1];

    (void)cli_serve(f, script);
    assert_int_equal(cli_call(f, "token", "create", "a", "admin", NULL), CLI_OK);
    (void)snprintf(first, sizeof first, "%s", cli_output(f));
    assert_int_equal(cli_call(f, "token", "create", "b", "admin", NULL), CLI_OK);
    assert_string_not_equal(cli_output(f), first);
}

static void a_token_that_exists_is_not_replaced(void **state)
{
    static const struct stub_step script[] = {
        {STUB_ANSWER, 412, JSON, "{\"type\":\"/problems/precondition-failed\",\"status\":412}"},
        STUB_LAST};
    struct cli_fixture *f = *state;

    (void)cli_serve(f, script);
    assert_int_equal(cli_call(f, "token", "create", "web", "admin", NULL), CLI_CONFLICT);
    assert_non_null(strstr(f->cli.error.text, "token \"web\" already exists"));
    assert_string_equal(cli_output(f), "");
}

static void one_secret_replaces_the_other_in_two_steps(void **state)
{
    static const struct stub_step script[] = {{STUB_ANSWER, 200, JSON, ONE_SECRET},
                                              {STUB_ANSWER, 200, JSON, TWO_SECRETS},
                                              {STUB_ANSWER, 200, JSON, TWO_SECRETS},
                                              STUB_LAST};
    struct cli_fixture *f = *state;
    struct stub_server *server = cli_serve(f, script);
    char hex[2 * SHA256_DIGEST_LENGTH + 1];
    char body[128];

    assert_int_equal(cli_call(f, "token", "rotate", "web", NULL), CLI_OK);
    hash_output(f, hex);
    (void)snprintf(body, sizeof body, "{\"sha256\":[\"%s\",\"aa\"]}", hex);
    cli_assert_request(server, 1, "PATCH /v1/tokens/web HTTP/1.1\r\n", body);
    assert_non_null(strstr(stub_server_request(server, 1), "\r\nIf-Match: \"7\"\r\n"));

    assert_int_equal(cli_call(f, "token", "rotate", "web", NULL), CLI_CONFLICT);
    assert_int_equal(stub_server_count(server), 3); /* That one only looked. */
    assert_int_equal(cli_call(f, "token", "rotate", "web", "--finish", NULL), CLI_OK);
    cli_assert_request(server, 4, "PATCH /v1/tokens/web HTTP/1.1\r\n", "{\"sha256\":[\"bb\"]}");
    assert_int_equal(cli_call(f, "token", "rotate", "web", "--undo", NULL), CLI_OK);
    cli_assert_request(server, 6, "PATCH /v1/tokens/web HTTP/1.1\r\n", "{\"sha256\":[\"aa\"]}");
}

/* That entry may not exist yet. */
static void the_rights_without_a_token_are_put(void **state)
{
    static const struct stub_step script[] = {{STUB_ANSWER, 200, JSON, "{}"}, STUB_LAST};
    struct cli_fixture *f = *state;
    struct stub_server *server = cli_serve(f, script);

    assert_int_equal(cli_call(f, "token", "set", "anonymous", "None", NULL), CLI_OK);
    cli_assert_request(server, 0, "PUT /v1/tokens/anonymous HTTP/1.1\r\n", "{\"rights\":[]}");
    assert_int_equal(cli_call(f, "token", "set", "web", "admin", NULL), CLI_OK);
    cli_assert_request(server, 1, "PATCH /v1/tokens/web HTTP/1.1\r\n", "{\"rights\":[\"admin\"]}");
}

/* --- Sending one --- */

static void write_file(const char *path, const char *text)
{
    FILE *file = fopen(path, "w");

    assert_non_null(file);
    assert_true(fputs(text, file) >= 0);
    assert_int_equal(fclose(file), 0);
    assert_int_equal(chmod(path, 0600), 0);
}

/* As editors and shells leave it. */
static void a_token_from_a_file_is_sent_to_this_machine(void **state)
{
    static const char *const texts[] = {TOKEN, TOKEN "\n", "\xef\xbb\xbf\r\n  " TOKEN " \r\n\r\n"};
    static const struct stub_step script[] = {{STUB_ANSWER, 200, JSON, "{}"}, STUB_LAST};
    struct cli_fixture *f = *state;
    struct stub_server *server = cli_serve(f, script);
    char directory[SCRATCH_BYTES];
    char path[SCRATCH_BYTES + 8];

    scratch_directory(directory, "token");
    (void)snprintf(path, sizeof path, "%s/t", directory);
    for (size_t i = 0; i < sizeof texts / sizeof *texts; i++) {
        write_file(path, texts[i]);
        assert_int_equal(cli_call(f, "token", "show", "web", "--token-file", path, NULL), CLI_OK);
        assert_non_null(
            strstr(stub_server_request(server, i), "\r\nAuthorization: Bearer " TOKEN "\r\n"));
    }
    scratch_remove(directory);
}

/* @endpoint: NULL: none, and no @path either. */
static enum status parse(struct cli_options *options, const char *endpoint, const char *path,
                         struct error *error)
{
    char *argv[] = {(char *)"holdfast",
                    (char *)"status",
                    (char *)"-e",
                    (char *)(uintptr_t)endpoint,
                    path == NULL ? NULL : (char *)"--token-file",
                    (char *)(uintptr_t)path,
                    NULL};
    enum cli_action action;

    return cli_options_parse(cli_catalog,
                             endpoint == NULL ? 2
                             : path == NULL   ? 4
                                              : 6,
                             argv, options, &action, error);
}

/* All users of a machine see the arguments of its processes. */
static void a_token_is_no_argument(void **state)
{
    struct cli_options options;
    struct error error;

    (void)state;
    assert_int_equal(parse(&options, "localhost", TOKEN, &error), STATUS_INVALID);
    assert_non_null(strstr(error.text, "put it in a file or in HOLDFAST_TOKEN"));
    assert_null(strstr(error.text, TOKEN));
}

static void a_token_never_travels_in_the_clear(void **state)
{
    struct cli_options options;
    struct error error;
    char directory[SCRATCH_BYTES];
    char path[SCRATCH_BYTES + 8];

    (void)state;
    scratch_directory(directory, "token");
    (void)snprintf(path, sizeof path, "%s/t", directory);
    write_file(path, TOKEN);
    assert_int_equal(parse(&options, "http://h.invalid", path, &error), STATUS_INVALID);
    assert_non_null(strstr(error.text, "http://h.invalid:7080"));
    assert_non_null(strstr(error.text, "https://"));
    assert_int_equal(parse(&options, "https://h.invalid,localhost,[::1]", path, &error), STATUS_OK);
    write_file(path, "holdfast_0011\n");
    assert_int_equal(parse(&options, "localhost", path, &error), STATUS_INVALID);
    scratch_remove(directory);

    /* One of the environment may be for another cluster. */
    assert_int_equal(setenv("HOLDFAST_TOKEN", "\"" TOKEN "\"", 1), 0);
    assert_int_equal(parse(&options, "http://127.0.0.1.h.invalid,localhost", NULL, &error),
                     STATUS_OK);
    assert_int_equal(unsetenv("HOLDFAST_TOKEN"), 0);
    assert_null(authorization_for(&options.endpoints, &options.endpoints.list[0]));
    assert_string_equal(authorization_for(&options.endpoints, &options.endpoints.list[1]),
                        "Bearer " TOKEN);
}

static void a_data_directory_leads_to_the_socket_of_its_node(void **state)
{
    struct cli_options options;
    struct error error;
    char directory[SCRATCH_BYTES];
    char path[SCRATCH_BYTES + 16];

    (void)state;
    scratch_directory(directory, "socket");
    assert_int_equal(parse(&options, directory, NULL, &error), STATUS_INVALID);
    assert_non_null(strstr(error.text, "api.sock"));

    (void)snprintf(path, sizeof path, "%s/api.sock", directory);
    write_file(path, "");
    assert_int_equal(parse(&options, directory, NULL, &error), STATUS_OK);
    assert_string_equal(options.endpoints.socket_path, path);
    assert_int_equal(options.endpoints.count, 1);
    assert_int_equal(parse(&options, "http://localhost:7080/", NULL, &error), STATUS_OK);
    assert_null(options.endpoints.socket_path);

    assert_int_equal(setenv("HOLDFAST_ENDPOINTS", directory, 1), 0);
    assert_int_equal(parse(&options, NULL, NULL, &error), STATUS_OK);
    assert_string_equal(options.endpoints.socket_path, path);
    assert_int_equal(parse(&options, "http://localhost:7080/", NULL, &error), STATUS_OK);
    assert_null(options.endpoints.socket_path);
    assert_int_equal(unsetenv("HOLDFAST_ENDPOINTS"), 0);
    scratch_remove(directory);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, cli_setup, cli_teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(only_the_hash_of_a_new_token_is_sent),
        TEST(two_new_tokens_differ),
        TEST(a_token_that_exists_is_not_replaced),
        TEST(one_secret_replaces_the_other_in_two_steps),
        TEST(the_rights_without_a_token_are_put),
        TEST(a_token_from_a_file_is_sent_to_this_machine),
        TEST(a_token_is_no_argument),
        TEST(a_token_never_travels_in_the_clear),
        TEST(a_data_directory_leads_to_the_socket_of_its_node),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
