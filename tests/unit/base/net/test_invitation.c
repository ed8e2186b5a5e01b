/* One new node can show that it was invited, and nobody else can. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include "base/net/invitation.h"

#define NOW_S  1800000000u
#define ENDS_S (NOW_S + 3600)

static void expect_refused(const char *text, const char *name, uint64_t now_s, enum status status,
                           const char *why)
{
    struct invitation invitation;
    struct error error;

    assert_int_equal(invitation_read(text, name, now_s, &invitation, &error), status);
    assert_non_null(strstr(error.text, why));
}

static void it_is_read_as_it_was_pasted(void **state)
{
    struct authority *authority = authority_new();
    struct invitation made;
    struct invitation read;
    char text[INVITATION_TEXT_BYTES];
    char pasted[INVITATION_TEXT_BYTES + 8];

    (void)state;
    invitation_make(authority, "n2", ENDS_S, &made);
    invitation_write(&made, text);
    (void)snprintf(pasted, sizeof pasted, " %.40s\r\n  %s\n", text, text + 40);
    assert_int_equal(invitation_read(pasted, "n2", NOW_S, &read, NULL), STATUS_OK);
    assert_int_equal(read.ends_s, ENDS_S);
    assert_string_equal(read.name, "n2");
    assert_memory_equal(read.secret, made.secret, sizeof made.secret);
    authority_release(authority);
}

static void one_that_is_wrong_or_old_or_of_another_name_says_what_to_do(void **state)
{
    struct authority *authority = authority_new();
    struct invitation made;
    char text[INVITATION_TEXT_BYTES];

    (void)state;
    invitation_make(authority, "n2", ENDS_S, &made);
    invitation_write(&made, text);
    expect_refused(text, "n3", NOW_S, STATUS_INVALID, "--name n2");
    expect_refused(text, "n2", ENDS_S, STATUS_PERMISSION, "holdfast member invite n2");
    expect_refused("", "n2", NOW_S, STATUS_INVALID, "copy the entire text");
    expect_refused(INVITATION_PREFIX, "n2", NOW_S, STATUS_INVALID, "copy the entire text");
    text[60] = text[60] == '0' ? '1' : '0';
    expect_refused(text, "n2", NOW_S, STATUS_INVALID, "copy the entire text");
    text[strlen(text) - 1] = '\0';
    expect_refused(text, "n2", NOW_S, STATUS_INVALID, "copy the entire text");
    authority_release(authority);
}

static void a_text_of_any_length_is_refused(void **state)
{
    struct authority *authority = authority_new();
    struct invitation made;
    char text[INVITATION_TEXT_BYTES];
    char longer[2 * INVITATION_TEXT_BYTES];

    (void)state;
    invitation_make(authority, "n2", ENDS_S, &made);
    invitation_write(&made, text);
    (void)snprintf(longer, sizeof longer, "%s%0*d", text, (int)INVITATION_TEXT_BYTES, 0);
    expect_refused(longer, "n2", NOW_S, STATUS_INVALID, "copy the entire text");
    for (size_t size = strlen(text); size > 0; size--) {
        text[size - 1] = '\0';
        expect_refused(text, "n2", NOW_S, STATUS_INVALID, "copy the entire text");
    }
    authority_release(authority);
}

static void the_proof_is_good_for_one_name_address_and_time(void **state)
{
    static const char address[] = "10.0.0.2:7081";
    struct authority *authority = authority_new();
    struct authority *other = authority_new();
    struct invitation made;
    struct invitation found;
    char proof[INVITATION_PROOF_BYTES];
    struct error error;

    (void)state;
    invitation_make(authority, "n2", ENDS_S, &made);
    invitation_prove(&made, address, proof);
    assert_int_equal(invitation_verify(authority, proof, "n2", address, NOW_S, &found, NULL),
                     STATUS_OK);
    assert_memory_equal(found.secret, made.secret, sizeof made.secret);

    assert_int_equal(invitation_verify(authority, proof, "n3", address, NOW_S, &found, &error),
                     STATUS_PERMISSION);
    assert_int_equal(
        invitation_verify(authority, proof, "n2", "10.0.0.3:7081", NOW_S, &found, &error),
        STATUS_PERMISSION);
    assert_int_equal(invitation_verify(authority, proof, "n2", address, ENDS_S, &found, &error),
                     STATUS_PERMISSION);
    assert_int_equal(invitation_verify(other, proof, "n2", address, NOW_S, &found, &error),
                     STATUS_PERMISSION);
    proof[0]++; /* A later end. */
    assert_int_equal(invitation_verify(authority, proof, "n2", address, NOW_S, &found, &error),
                     STATUS_PERMISSION);
    assert_int_equal(invitation_verify(authority, "", "n2", address, NOW_S, &found, &error),
                     STATUS_PERMISSION);
    authority_release(other);
    authority_release(authority);
}

static void members_find_its_secret_by_its_name(void **state)
{
    struct authority *authority = authority_new();
    struct authority *longer;
    struct authority *next;
    struct invitation made;
    struct invitation found;
    char identity[TLS_IDENTITY_BYTES + 1];

    (void)state;
    invitation_make(authority, "n2", ENDS_S, &made);
    invitation_identify(&made, identity);
    assert_true(invitation_is_identity(identity));
    assert_false(invitation_is_identity(authority_id(authority, 0)));
    assert_int_equal(authority_extend(authority, &longer, NULL), STATUS_OK);
    assert_int_equal(authority_reduce(longer, &next, NULL), STATUS_OK);

    assert_true(invitation_find(longer, identity, &found));
    assert_memory_equal(found.secret, made.secret, sizeof made.secret);
    assert_false(invitation_find(next, identity, &found));
    identity[strlen(identity) - 1]++;
    assert_true(invitation_find(authority, identity, &found));
    assert_memory_not_equal(found.secret, made.secret, sizeof made.secret);
    assert_false(invitation_find(authority, "join ", &found));
    assert_false(invitation_find(authority, "join 0123456789abcdef 1 ", &found));
    authority_release(next);
    authority_release(longer);
    authority_release(authority);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(it_is_read_as_it_was_pasted),
        cmocka_unit_test(one_that_is_wrong_or_old_or_of_another_name_says_what_to_do),
        cmocka_unit_test(a_text_of_any_length_is_refused),
        cmocka_unit_test(the_proof_is_good_for_one_name_address_and_time),
        cmocka_unit_test(members_find_its_secret_by_its_name),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
