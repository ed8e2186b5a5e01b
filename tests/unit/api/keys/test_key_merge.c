/* What becomes of the stored keys when a provider responds. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "api/keys/jwt_keys.h"
#include "api/keys/key_merge.h"
#include "base/core/limits.h"

#define NOW_MS 1800000000000ULL
/* The Ed25519 key of RFC 8037, A.2. Different ids make different keys of it. */
#define NUMBERS                                                                                    \
    "\"kty\":\"OKP\",\"crv\":\"Ed25519\",\"x\":\"11qYAYKxCrfVS_7TyWQHOg7hcvPapiMlrwIaaPcHURo\""
#define KEY(id)        "{" NUMBERS ",\"kid\":\"" id "\"}"
#define MARKED(id, ms) "{" NUMBERS ",\"kid\":\"" id "\",\"" KEY_MERGE_MARK "\":" #ms "}"
#define SET(keys)      "{\"keys\":[" keys "]}"

static struct buffer merge(struct slice stored, struct slice fetched, unsigned max_age_s)
{
    const struct key_response response = {
        .keys = fetched, .asked_ms = NOW_MS - 1000, .arrived_ms = NOW_MS, .max_age_s = max_age_s};
    struct buffer merged = BUFFER_EMPTY;

    key_merge(stored, &response, &merged);
    return merged;
}

/* An empty @expected: nothing is to be written. */
static void expect(const char *stored, const char *fetched, const char *expected)
{
    struct buffer merged = merge(slice_of_string(stored), slice_of_string(fetched), 0);

    buffer_append_byte(&merged, 0);
    assert_string_equal((const char *)merged.data, expected);
    buffer_close(&merged);
}

static void a_new_key_is_added_and_a_missing_one_is_marked_once(void **state)
{
    (void)state;
    expect(KEY("a"), SET(KEY("b")), SET(KEY("b") "," MARKED("a", 1800000300000)));
    expect(SET(KEY("b") "," MARKED("a", 1800000000001)), KEY("b"), "");
}

static void a_key_that_is_received_again_loses_its_mark(void **state)
{
    (void)state;
    expect(SET(MARKED("a", 1)), SET(KEY("a")), SET(KEY("a")));
    expect(SET(KEY("a")), SET(MARKED("a", 1)), "");
}

static void only_a_fetch_that_began_after_the_mark_removes_a_key(void **state)
{
    (void)state;
    expect(SET(MARKED("a", 1799999999001)), SET(""), "");
    expect(SET(MARKED("a", 1799999999000)), SET(""), SET(""));
    expect(SET(""), SET(""), "");
}

static void order_and_other_members_change_nothing(void **state)
{
    (void)state;
    expect(SET(KEY("a") "," KEY("b")),
           "{\"at\":1,\"keys\":[" KEY("b") ",{\"kty\":\"new\"},{" NUMBERS
                                           ",\"kid\":\"a\",\"at\":2}]}",
           "");
}

static void the_lifetime_is_from_15_s_to_a_day(void **state)
{
    static const unsigned seconds[][2] = {
        {0, 300}, {14, 15}, {16, 16}, {86399, 86399}, {86401, 86400}};

    (void)state;
    for (size_t i = 0; i < sizeof seconds / sizeof *seconds; i++) {
        struct buffer merged =
            merge(slice_of_string(KEY("a")), slice_of_string(KEY("b")), seconds[i][0]);

        assert_int_equal(key_merge_first_mark(buffer_slice(&merged)),
                         NOW_MS + 1000ULL * seconds[i][1]);
        buffer_close(&merged);
    }
    assert_int_equal(key_merge_first_mark(slice_of_string(SET(KEY("a")))), UINT64_MAX);
}

/* Beside @n new keys with ids of @id_bytes, only the later of two marked keys has room. */
static void expect_one_evicted(unsigned n, int id_bytes)
{
    static const char stored[] =
        SET(MARKED("late", 1800000000002) "," MARKED("early", 1800000000001));
    struct buffer fetched = BUFFER_EMPTY;
    struct buffer merged;
    struct jwt_keys *keys;

    for (unsigned i = 0; i < n; i++) {
        buffer_append_format(&fetched, "%s" KEY("%0*u"), i == 0 ? "{\"keys\":[" : ",", id_bytes, i);
    }
    buffer_append_string(&fetched, "]}");
    merged = merge(slice_of_string(stored), buffer_slice(&fetched), 0);

    assert_int_equal(key_merge_first_mark(buffer_slice(&merged)), NOW_MS + 2);
    assert_in_range(merged.size, fetched.size, LIMIT_ISSUER_KEYS_BYTES);
    assert_int_equal(jwt_keys_parse(buffer_slice(&merged), &keys, NULL), STATUS_OK);
    jwt_keys_free(keys);
    buffer_close(&merged);
    buffer_close(&fetched);
}

static void marked_keys_make_room_for_new_ones(void **state)
{
    (void)state;
    expect_one_evicted(JWT_KEYS_MOST - 1, 1);
    expect_one_evicted(1, LIMIT_ISSUER_KEYS_BYTES -
                              sizeof SET(KEY("") "," MARKED("late", 1800000000002)) + 1);
}

static void only_a_well_formed_set_of_public_keys_withdraws_all(void **state)
{
    static const char *const failures[] = {
        "{}",     "<html>",      "{\"keys\":null}",
        SET("1"), SET(KEY("a")), SET("{\"kty\":\"oct\",\"k\":\"AA\"}")};

    (void)state;
    assert_true(jwt_keys_are_unusable(slice_of_string(SET(""))));
    assert_true(jwt_keys_are_unusable(slice_of_string(SET("{" NUMBERS ",\"use\":\"enc\"}"))));
    for (size_t i = 0; i < sizeof failures / sizeof *failures; i++) {
        assert_false(jwt_keys_are_unusable(slice_of_string(failures[i])));
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_new_key_is_added_and_a_missing_one_is_marked_once),
        cmocka_unit_test(a_key_that_is_received_again_loses_its_mark),
        cmocka_unit_test(only_a_fetch_that_began_after_the_mark_removes_a_key),
        cmocka_unit_test(order_and_other_members_change_nothing),
        cmocka_unit_test(the_lifetime_is_from_15_s_to_a_day),
        cmocka_unit_test(marked_keys_make_room_for_new_ones),
        cmocka_unit_test(only_a_well_formed_set_of_public_keys_withdraws_all),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
