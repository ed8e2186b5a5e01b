/* The settings for Sentry: the forms of a DSN, and what is refused. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "daemon/settings/dsn.h"
#include "daemon/settings/options.h"

#define KEY "5ecre7"

static struct options options;
static struct error error;

static enum status parse(const char *flag, const char *value)
{
    const char *argv[] = {"holdfastd", "--name=n1", flag, value, NULL};
    enum options_action action;

    options_close(&options);
    return options_parse(value == NULL ? 3 : 4, (char **)argv, &options, &action, &error);
}

static int teardown(void **state)
{
    (void)state;
    options_close(&options);
    return unsetenv("HOLDFAST_SENTRY_DSN");
}

static void a_dsn_works_as_people_paste_it(void **state)
{
    static const char *const cases[][2] = {
        {"https://" KEY "@o1.ingest.example/42", "https://o1.ingest.example:443/api/42/envelope/"},
        {" \"http://" KEY "@host/1\" \r\n", "http://host:80/api/1/envelope/"},
        {"' HTTPS://" KEY "@host:9000/1/ '", "https://host:9000/api/1/envelope/"},
        {"http://" KEY ":@[::1]:8000/a/b/7", "http://[::1]:8000/a/b/api/7/envelope/"},
        {"http://" KEY "@[::1]/sentry/7/?timeout=3", "http://[::1]:80/sentry/api/7/envelope/"},
    };
    struct dsn dsn;

    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        assert_int_equal(parse("--sentry-dsn", cases[i][0]), STATUS_OK);
        assert_int_equal(dsn_parse(options.sentry_dsn, &dsn, NULL), STATUS_OK);
        assert_string_equal(dsn.url, cases[i][1]);
        assert_string_equal(dsn.auth, "Sentry sentry_version=7, sentry_key=" KEY);
    }
    assert_int_equal(dsn_parse("https://a:b@host/1", &dsn, NULL), STATUS_OK);
    assert_string_equal(dsn.auth, "Sentry sentry_version=7, sentry_key=a, sentry_secret=b");
}

static void a_malformed_dsn_is_refused_with_its_cause_and_without_its_key(void **state)
{
    static const char *const cases[][2] = {
        {KEY "@host/1", "must start with https://"},
        {"ftp://" KEY "@host/1", "must start with https://"},
        {"https://" KEY ".host/1", "the key is missing"},
        {"https://:" KEY "@host/1", "the key is missing"},
        {"https://" KEY " x@host/1", "the key contains"},
        {"https://a:" KEY ",x@host/1", "the key contains"},
        {"https://" KEY "@/1", "the host is missing"},
        {"https://" KEY "@[::1% x]/1", "the host contains"},
        {"https://" KEY "@host", "the project ID is missing"},
        {"https://" KEY "@host/", "the project ID is missing"},
        {"https://" KEY "@host/project", "is not a number"},
        {"https://" KEY "@host/a b/1", "the path contains"},
        {"https://" KEY "@host:65536/1", "port"},
        {"https://" KEY "@[::x]/1", "IPv6"},
    };

    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        assert_int_equal(parse("--sentry-dsn", cases[i][0]), STATUS_INVALID);
        assert_non_null(strstr(error.text, "--sentry-dsn: the DSN is not valid: "));
        assert_non_null(strstr(error.text, cases[i][1]));
        assert_null(strstr(error.text, KEY));
    }
}

static void a_dsn_has_a_maximum_length(void **state)
{
    char text[DSN_MAX_BYTES + 2];
    int digits = (int)(DSN_MAX_BYTES - strlen("http://k@h/"));

    (void)state;
    (void)snprintf(text, sizeof text, "http://k@h/%0*d", digits, 1);
    assert_int_equal(parse("--sentry-dsn", text), STATUS_OK);
    (void)snprintf(text, sizeof text, "http://k@h/%0*d", digits + 1, 1);
    assert_int_equal(parse("--sentry-dsn", text), STATUS_INVALID);
    assert_non_null(strstr(error.text, "longer than 1024 bytes"));
}

static void a_dsn_in_the_wrong_place_is_not_shown(void **state)
{
    static const char *const arguments[] = {"--sentry-dns=https://" KEY "@host/1",
                                            "https://" KEY "@host/1",
                                            "--sentry-environment=https://" KEY "@host/1"};

    (void)state;
    for (size_t i = 0; i < sizeof arguments / sizeof arguments[0]; i++) {
        assert_int_equal(parse(arguments[i], NULL), STATUS_INVALID);
        assert_null(strstr(error.text, KEY));
    }
}

static void an_empty_flag_overrides_the_variable(void **state)
{
    (void)state;
    assert_int_equal(setenv("HOLDFAST_SENTRY_DSN", "https://" KEY "@host/1", 1), 0);
    assert_int_equal(parse("--zone", "a"), STATUS_OK);
    assert_non_null(options.sentry_dsn);
    assert_string_equal(options.sentry_environment, "production");

    assert_int_equal(parse("--sentry-dsn", ""), STATUS_OK);
    assert_null(options.sentry_dsn);
    assert_int_equal(parse("--sentry-dsn", "\"\""), STATUS_OK);
    assert_null(options.sentry_dsn);
}

static void the_environment_follows_the_rules_of_sentry(void **state)
{
    static const char *const wrong[] = {"a b", "a/b", "None", "\xff"};
    char name[66];

    (void)state;
    for (size_t i = 0; i < sizeof wrong / sizeof wrong[0]; i++) {
        assert_int_equal(parse("--sentry-environment", wrong[i]), STATUS_INVALID);
        assert_non_null(strstr(error.text, "--sentry-environment: "));
    }
    (void)snprintf(name, sizeof name, "%064d", 1);
    assert_int_equal(parse("--sentry-environment", name), STATUS_OK);
    (void)snprintf(name, sizeof name, "%065d", 1);
    assert_int_equal(parse("--sentry-environment", name), STATUS_INVALID);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_teardown(a_dsn_works_as_people_paste_it, teardown),
        cmocka_unit_test_teardown(a_malformed_dsn_is_refused_with_its_cause_and_without_its_key,
                                  teardown),
        cmocka_unit_test_teardown(a_dsn_has_a_maximum_length, teardown),
        cmocka_unit_test_teardown(a_dsn_in_the_wrong_place_is_not_shown, teardown),
        cmocka_unit_test_teardown(an_empty_flag_overrides_the_variable, teardown),
        cmocka_unit_test_teardown(the_environment_follows_the_rules_of_sentry, teardown),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
