/* Which certificate clients get, while its files change. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include <arpa/inet.h>
#include <cmocka.h>
#include <netinet/in.h>

#include "api/keys/certificates.h"
#include "api/keys/server_names.h"
#include "base/net/certificate.h"
#include "base/os/clock.h"
#include "tests/lib/base/patience.h"
#include "tests/lib/base/scratch.h"
#include "tests/lib/base/test_authority.h"
#include "tests/lib/base/test_certificate.h"

#define DAY_S      86400
#define LOOK_MS    5
#define PATH_BYTES (SCRATCH_BYTES + 32)

struct fixture {
    char directory[SCRATCH_BYTES];
    char certificate[PATH_BYTES];
    char key[PATH_BYTES];
    struct authority_file *authority;
    struct buffer ca;
    const char *names;
    struct certificates *certificates;
};

static int64_t now_s(void)
{
    return (int64_t)(clock_wall_ms() / 1000);
}

static int setup(void **state)
{
    struct fixture *f = calloc(1, sizeof *f);

    *state = f;
    scratch_directory(f->directory, "certificates");
    (void)snprintf(f->certificate, sizeof f->certificate, "%s/cert.pem", f->directory);
    (void)snprintf(f->key, sizeof f->key, "%s/key.pem", f->directory);
    f->authority = test_authority_open(&f->ca);
    return 0;
}

static int teardown(void **state)
{
    struct fixture *f = *state;

    certificates_close(f->certificates);
    authority_file_close(f->authority);
    buffer_close(&f->ca);
    scratch_remove(f->directory);
    free(f);
    return 0;
}

static enum status try_open(struct fixture *f, struct authority_file *authority, bool has_files,
                            struct error *error)
{
    const struct certificates_options options = {.certificate_file =
                                                     has_files ? f->certificate : NULL,
                                                 .key_file = has_files ? f->key : NULL,
                                                 .look_ms = LOOK_MS,
                                                 .authority = authority,
                                                 .names = f->names,
                                                 .advertised = "n1.example.invalid:7080"};

    return certificates_open(&options, &f->certificates, error);
}

/* Does a client that asks for @asked, and has reached 10.0.0.1, get one that is for @name? */
static bool is_for(struct fixture *f, const char *asked, const char *name)
{
    const struct sockaddr_in reached = {.sin_family = AF_INET,
                                        .sin_addr = {.s_addr = inet_addr("10.0.0.1")}};
    struct certificate *certificate =
        certificates_choose(f->certificates, asked, (const struct sockaddr *)&reached);
    bool is_so = certificate != NULL && certificate_is_for(certificate, name);

    certificate_release(certificate);
    return is_so;
}

static void await(struct fixture *f, const char *asked, bool expected)
{
    struct patience patience = patience_start();

    while (is_for(f, asked, asked) != expected) {
        assert_true(patience_is_left(&patience, 0));
        clock_sleep_ms(1);
    }
}

static void await_warning(struct fixture *f, bool expected, char text[ERROR_MAX_TEXT])
{
    struct patience patience = patience_start();

    while (certificates_warn(f->certificates, CERTIFICATES_WARNING_UNUSABLE, now_s(), text) !=
           expected) {
        assert_true(patience_is_left(&patience, 0));
        clock_sleep_ms(1);
    }
}

static void the_authority_signs_for_any_name_and_address(void **state)
{
    struct fixture *f = *state;

    assert_int_equal(try_open(f, f->authority, false, NULL), STATUS_OK);
    assert_true(certificates_are_there(f->certificates));

    assert_true(is_for(f, "", "10.0.0.1"));
    assert_true(is_for(f, "", "n1.example.invalid"));
    assert_true(is_for(f, "balancer.invalid", "balancer.invalid"));
    assert_true(is_for(f, "Balancer.Invalid", "balancer.invalid"));
    assert_true(is_for(f, "balancer.invalid", "10.0.0.1"));
    assert_true(is_for(f, "fd00::7", "fd00::7"));
    assert_false(is_for(f, "balancer.invalid", "other.invalid"));
}

static void only_names_get_into_a_certificate(void **state)
{
    static const char *const others[] = {
        "*.invalid",       "a b.invalid",      "a..invalid",    "a.invalid\n",
        "a,DNS:b.invalid", "\xc3\xa4.invalid", "10.0.0.7%eth0", "a/b",
    };
    struct fixture *f = *state;
    char longest[260];

    assert_int_equal(try_open(f, f->authority, false, NULL), STATUS_OK);
    for (size_t i = 0; i < sizeof others / sizeof others[0]; i++) {
        assert_false(is_for(f, others[i], others[i]));
        assert_false(is_for(f, others[i], "b.invalid"));
        assert_true(is_for(f, others[i], "10.0.0.1"));
    }
    memset(longest, 'a', sizeof longest);
    longest[sizeof longest - 1] = '\0';
    assert_true(is_for(f, longest, "10.0.0.1"));
}

static void a_certificate_is_signed_once_for_each_name(void **state)
{
    const struct sockaddr_in reached = {.sin_family = AF_INET,
                                        .sin_addr = {.s_addr = inet_addr("10.0.0.1")}};
    struct fixture *f = *state;
    struct certificate *made[3];

    assert_int_equal(try_open(f, f->authority, false, NULL), STATUS_OK);
    for (unsigned i = 0; i < 2; i++) {
        made[i] =
            certificates_choose(f->certificates, "a.invalid", (const struct sockaddr *)&reached);
    }
    assert_ptr_equal(made[0], made[1]);
    for (unsigned i = 0; i < 100; i++) {
        char name[32];

        (void)snprintf(name, sizeof name, "n%u.invalid", i);
        assert_true(is_for(f, name, name));
    }
    made[2] = certificates_choose(f->certificates, "a.invalid", (const struct sockaddr *)&reached);
    assert_ptr_not_equal(made[0], made[2]); /* There is room for some only. */
    for (unsigned i = 0; i < 3; i++) {
        certificate_release(made[i]);
    }
}

static void a_new_authority_signs_for_new_clients(void **state)
{
    const struct sockaddr_in reached = {.sin_family = AF_INET,
                                        .sin_addr = {.s_addr = inet_addr("10.0.0.1")}};
    struct fixture *f = *state;
    struct authority *authorities[] = {authority_new(), authority_new()};
    struct authority_file *file = NULL;
    struct certificate *made[2];
    char path[PATH_BYTES];

    (void)snprintf(path, sizeof path, "%s/authority.pem", f->directory);
    for (unsigned i = 0; i < 2; i++) {
        assert_int_equal(authority_file_store(path, authorities[i], NULL), STATUS_OK);
        if (file == NULL) {
            assert_int_equal(authority_file_open(path, &file, NULL), STATUS_OK);
            assert_int_equal(try_open(f, file, false, NULL), STATUS_OK);
        }
        authority_file_look(file);
        made[i] =
            certificates_choose(f->certificates, "a.invalid", (const struct sockaddr *)&reached);
    }

    assert_ptr_not_equal(made[0], made[1]);
    for (unsigned i = 0; i < 2; i++) {
        certificate_release(made[i]);
        authority_release(authorities[i]);
    }
    certificates_close(f->certificates);
    f->certificates = NULL;
    authority_file_close(file);
}

static void who_asks_for_a_name_in_the_file_gets_it(void **state)
{
    struct fixture *f = *state;

    test_certificate_write(f->certificate, f->key, "shop.invalid", now_s() + 90 * DAY_S);
    assert_int_equal(try_open(f, f->authority, true, NULL), STATUS_OK);

    assert_true(is_for(f, "shop.invalid", "shop.invalid"));
    assert_false(is_for(f, "shop.invalid", "10.0.0.1")); /* As the authority's would be. */
    assert_true(is_for(f, "other.invalid", "other.invalid"));
    assert_true(is_for(f, "", "10.0.0.1"));
}

static void a_client_that_sends_no_name_finds_all_that_it_may_have_used(void **state)
{
    static const char *const names[] = {"203.0.113.7", "holdfast",  "fd00::7", "10.0.0.1",
                                        "localhost",   "127.0.0.1", "::1"};
    struct fixture *f = *state;

    f->names = "203.0.113.7, Holdfast [fd00::7]";
    assert_int_equal(try_open(f, f->authority, false, NULL), STATUS_OK);
    for (size_t i = 0; i < sizeof names / sizeof *names; i++) {
        assert_true(is_for(f, "", names[i]));
    }
}

/* Only the authority's certificates are for localhost. */
static bool gets_file_without_a_name(struct fixture *f, const char *name_in_file)
{
    certificates_close(f->certificates);
    test_certificate_write(f->certificate, f->key, name_in_file, now_s() + DAY_S);
    assert_int_equal(try_open(f, f->authority, true, NULL), STATUS_OK);
    assert_true(is_for(f, "other.invalid", "other.invalid"));
    return !is_for(f, "", "localhost");
}

static void a_file_for_an_address_is_chosen_without_a_name(void **state)
{
    struct fixture *f = *state;

    assert_true(gets_file_without_a_name(f, "10.0.0.1"));
    assert_false(gets_file_without_a_name(f, "203.0.113.7"));
    f->names = "203.0.113.7,shop.invalid";
    assert_true(gets_file_without_a_name(f, "203.0.113.7"));
    assert_false(gets_file_without_a_name(f, "shop.invalid"));
}

static void there_is_a_limit_to_the_names(void **state)
{
    struct fixture *f = *state;
    char names[8 * SERVER_NAMES_MAX] = "last";

    f->names = names;
    for (unsigned i = 0; i < SERVER_NAMES_MAX; i++) {
        (void)snprintf(names + strlen(names), sizeof names - strlen(names), ",n%u", i);
    }
    assert_int_equal(try_open(f, f->authority, false, NULL), STATUS_INVALID);
    f->names = names + strlen("last");
    assert_int_equal(try_open(f, f->authority, false, NULL), STATUS_OK);
    assert_true(is_for(f, "", "n63"));
}

static void without_an_authority_all_get_the_file(void **state)
{
    struct fixture *f = *state;

    assert_int_equal(try_open(f, NULL, false, NULL), STATUS_OK);
    assert_false(certificates_are_there(f->certificates));
    certificates_close(f->certificates);
    f->certificates = NULL;

    test_certificate_write(f->certificate, f->key, "shop.invalid", now_s() + 90 * DAY_S);
    assert_int_equal(try_open(f, NULL, true, NULL), STATUS_OK);
    assert_true(certificates_are_there(f->certificates));
    assert_true(is_for(f, "", "shop.invalid"));
}

static void new_files_are_taken_while_the_node_runs(void **state)
{
    struct fixture *f = *state;
    char other[PATH_BYTES];
    char link[PATH_BYTES];

    (void)snprintf(other, sizeof other, "%s/other.pem", f->directory);
    (void)snprintf(link, sizeof link, "%s/link.pem", f->directory);
    test_certificate_write(f->certificate, f->key, "a.invalid", now_s() + 90 * DAY_S);
    assert_int_equal(try_open(f, NULL, true, NULL), STATUS_OK);
    assert_true(is_for(f, "", "a.invalid"));

    test_certificate_write(f->certificate, f->key, "b.invalid", now_s() + 90 * DAY_S);
    await(f, "b.invalid", true);

    /* As Kubernetes does it: a link is replaced. */
    assert_int_equal(rename(f->key, other), 0);
    assert_int_equal(symlink(other, f->key), 0);
    test_certificate_write(f->certificate, other, "c.invalid", now_s() + 90 * DAY_S);
    await(f, "c.invalid", true);
}

static void files_that_do_not_match_change_nothing(void **state)
{
    struct fixture *f = *state;
    char text[ERROR_MAX_TEXT];
    FILE *file;

    test_certificate_write(f->certificate, f->key, "a.invalid", now_s() + 90 * DAY_S);
    assert_int_equal(try_open(f, NULL, true, NULL), STATUS_OK);
    assert_false(certificates_warn(f->certificates, CERTIFICATES_WARNING_UNUSABLE, now_s(), text));

    test_certificate_write(f->certificate, NULL, "b.invalid", now_s() + 90 * DAY_S);
    await_warning(f, true, text);
    assert_non_null(strstr(text, "does not match the first certificate"));
    assert_non_null(strstr(text, f->key));
    assert_true(is_for(f, "", "a.invalid"));

    file = fopen(f->certificate, "re+");
    assert_non_null(file);
    assert_int_equal(ftruncate(fileno(file), 100), 0); /* Half of it was copied. */
    assert_int_equal(fclose(file), 0);
    for (struct patience patience = patience_start();
         strstr(text, "line 1 is truncated") == NULL;) {
        assert_true(patience_is_left(&patience, 0));
        await_warning(f, true, text);
    }
    assert_true(is_for(f, "", "a.invalid"));

    test_certificate_write(f->certificate, f->key, "c.invalid", now_s() + 90 * DAY_S);
    await(f, "c.invalid", true);
    await_warning(f, false, text);
}

static void a_start_with_wrong_files_is_refused(void **state)
{
    struct fixture *f = *state;
    struct error error;

    assert_int_equal(try_open(f, NULL, true, &error), STATUS_NOT_FOUND);
    assert_non_null(strstr(error.text, "--tls-cert"));
    test_certificate_write(f->certificate, f->key, "a.invalid", now_s() + 90 * DAY_S);
    test_certificate_write(f->certificate, NULL, "a.invalid", now_s() + 90 * DAY_S);
    assert_int_equal(try_open(f, NULL, true, &error), STATUS_INVALID);
    assert_non_null(strstr(error.text, "--tls-key"));
}

static void two_weeks_before_its_end_a_certificate_is_a_warning(void **state)
{
    struct fixture *f = *state;
    char text[ERROR_MAX_TEXT];
    int64_t end_s = now_s() + 13 * DAY_S;
    int64_t told_s = 0;

    test_certificate_write(f->certificate, f->key, "a.invalid", end_s);
    assert_int_equal(try_open(f, NULL, true, NULL), STATUS_OK);

    assert_true(certificates_end_s(f->certificates, &told_s));
    assert_int_equal(told_s, end_s);
    assert_false(
        certificates_warn(f->certificates, CERTIFICATES_WARNING_EXPIRES, end_s - 14 * DAY_S, text));
    assert_true(certificates_warn(f->certificates, CERTIFICATES_WARNING_EXPIRES,
                                  end_s - 14 * DAY_S + 1, text));
    assert_non_null(strstr(text, "expires in 13 days"));
    assert_true(certificates_warn(f->certificates, CERTIFICATES_WARNING_EXPIRES, end_s, text));
    assert_non_null(strstr(text, "has expired"));
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(the_authority_signs_for_any_name_and_address),
        TEST(only_names_get_into_a_certificate),
        TEST(a_certificate_is_signed_once_for_each_name),
        TEST(a_new_authority_signs_for_new_clients),
        TEST(who_asks_for_a_name_in_the_file_gets_it),
        TEST(a_client_that_sends_no_name_finds_all_that_it_may_have_used),
        TEST(a_file_for_an_address_is_chosen_without_a_name),
        TEST(there_is_a_limit_to_the_names),
        TEST(without_an_authority_all_get_the_file),
        TEST(new_files_are_taken_while_the_node_runs),
        TEST(files_that_do_not_match_change_nothing),
        TEST(a_start_with_wrong_files_is_refused),
        TEST(two_weeks_before_its_end_a_certificate_is_a_warning),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
