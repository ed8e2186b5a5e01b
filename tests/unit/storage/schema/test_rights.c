/* What each right includes. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "storage/schema/rights.h"

static bool include(const char *rights, enum right needed, const char *ns)
{
    return rights_include(slice_of_string(rights), needed, slice_of_string(ns));
}

static void each_right_includes_what_it_says(void **state)
{
    (void)state;
    assert_true(include("write:shop", RIGHT_WRITE, "shop"));
    assert_true(include("write:shop", RIGHT_READ, "shop"));
    assert_false(include("read:shop", RIGHT_WRITE, "shop"));
    assert_false(include("write:shop", RIGHT_READ, "shop2"));
    assert_false(include("write:shop", RIGHT_READ, "sho"));
    assert_false(include("write:shop", RIGHT_READ, ""));
    assert_true(include("read", RIGHT_READ, "any"));
    assert_false(include("read", RIGHT_WRITE, "any"));
    assert_false(include("write", RIGHT_MONITOR, ""));
    assert_false(include("write", RIGHT_BACKUP, ""));
    assert_false(include("monitor", RIGHT_BACKUP, ""));
    assert_false(include("monitor backup read write", RIGHT_ADMIN, ""));
    assert_true(include("monitor read:a write:b", RIGHT_WRITE, "b"));
    assert_false(include("monitor read:a write:b", RIGHT_WRITE, "a"));
    // NOLINTNEXTLINE(*.EnumCastOutOfRange): 0 stands for a route that names no right.
    assert_false(include("admin", 0, ""));
    for (enum right right = RIGHT_FREE; right <= RIGHT_ADMIN; right++) {
        assert_true(include("admin", right, "shop"));
        assert_int_equal(include("", right, "shop"), right == RIGHT_FREE);
    }
}

static void other_words_are_no_rights(void **state)
{
    static const char *const good[] = {"read", "write:a-b", "monitor", "backup", "admin"};
    static const char *const bad[] = {
        "",          "Read",      "read:",       "read:A", "admin:a", "monitor:a",
        "write:a b", "write:a/b", "write:shop:", "readx",  "*"};

    (void)state;
    for (unsigned i = 0; i < sizeof good / sizeof *good; i++) {
        assert_int_equal(rights_check(slice_of_string(good[i]), NULL), STATUS_OK);
    }
    for (unsigned i = 0; i < sizeof bad / sizeof *bad; i++) {
        assert_int_equal(rights_check(slice_of_string(bad[i]), NULL), STATUS_INVALID);
        assert_false(include(bad[i], RIGHT_READ, "b"));
    }
}

static bool include_own(const char *rights, enum right needed, const char *ns)
{
    return rights_include_own(slice_of_string(rights), needed, slice_of_string(ns));
}

static bool include_items(const char *rights, enum right needed, const char *user,
                          const char *prefix)
{
    return rights_include_items(slice_of_string(rights), needed, slice_of_string("shop"),
                                slice_of_string(user), slice_of_string(prefix));
}

static void a_right_can_be_for_some_items(void **state)
{
    static const char cart[] = "monitor write:shop/items/cart/";

    (void)state;
    assert_false(include(cart, RIGHT_READ, "shop"));
    assert_true(rights_include_part(slice_of_string(cart), RIGHT_READ, slice_of_string("shop")));
    assert_false(rights_include_part(slice_of_string(cart), RIGHT_READ, slice_of_string("shop2")));
    assert_false(rights_include_part(slice_of_string(cart), RIGHT_ADMIN, slice_of_string("shop")));
    assert_true(include_items(cart, RIGHT_WRITE, "", "cart/"));
    assert_true(include_items(cart, RIGHT_READ, "", "cart/a/b"));
    assert_false(include_items(cart, RIGHT_READ, "", "cart"));
    assert_false(include_items(cart, RIGHT_READ, "", "cart2/x"));
    assert_false(include_items(cart, RIGHT_READ, "", ""));
    assert_false(include_items("read:shop/items/cart/", RIGHT_WRITE, "", "cart/"));
    assert_true(include_items("read:shop/items/", RIGHT_READ, "", ""));
    assert_true(include_items("read:shop", RIGHT_READ, "", ""));
}

static void the_users_id_stands_in_a_prefix(void **state)
{
    static const char mine[] = "write:shop/items/cart/{sub}/";

    (void)state;
    assert_true(include_items(mine, RIGHT_WRITE, "a", "cart/a/x"));
    assert_false(include_items(mine, RIGHT_WRITE, "a", "cart/ab/x"));
    assert_false(include_items(mine, RIGHT_WRITE, "ab", "cart/a/x"));
    assert_false(include_items(mine, RIGHT_WRITE, "a/b", "cart/a/b/x"));
    assert_false(include_items(mine, RIGHT_WRITE, "", "cart//x"));
    assert_false(include_items(mine, RIGHT_WRITE, "a", "cart/{sub}/x"));
    assert_true(include_items("read:shop/items/{sub}-{sub}/", RIGHT_READ, "a", "a-a/"));
}

static void users_have_rights_that_tokens_cannot_have(void **state)
{
    static const char *const users[] = {"own:shop", "read-own:shop", "read:shop/items/{sub}/"};
    static const char *const both[] = {"read:shop/items/a/b/", "write:shop/items/", "admin"};
    static const char *const none[] = {"own",
                                       "own:",
                                       "read-own",
                                       "read-own:",
                                       "read-own:shop/items/a/",
                                       "own:shop/items/a/",
                                       "write:shop/items",
                                       "write:shop/items/a",
                                       "write:shop/sessions/a/",
                                       "write:shop/",
                                       "write:/items/a/",
                                       "write:shop/items/{user}/",
                                       "write:shop/items/{sub/",
                                       "write:shop/items/a b/"};

    (void)state;
    for (unsigned i = 0; i < sizeof users / sizeof *users; i++) {
        assert_int_equal(rights_check(slice_of_string(users[i]), NULL), STATUS_INVALID);
        assert_int_equal(rights_check_for_users(slice_of_string(users[i]), NULL), STATUS_OK);
    }
    for (unsigned i = 0; i < sizeof both / sizeof *both; i++) {
        assert_int_equal(rights_check(slice_of_string(both[i]), NULL), STATUS_OK);
        assert_int_equal(rights_check_for_users(slice_of_string(both[i]), NULL), STATUS_OK);
    }
    for (unsigned i = 0; i < sizeof none / sizeof *none; i++) {
        assert_int_equal(rights_check_for_users(slice_of_string(none[i]), NULL), STATUS_INVALID);
    }
    assert_true(include_own("monitor own:shop", RIGHT_WRITE, "shop"));
    assert_true(include_own("own:shop", RIGHT_READ, "shop"));
    assert_false(include_own("own:shop", RIGHT_READ, "shop2"));
    assert_false(include_own("write:shop", RIGHT_READ, "shop"));
    assert_true(include_own("read-own:shop", RIGHT_READ, "shop"));
    assert_false(include_own("read-own:shop own:other", RIGHT_WRITE, "shop"));
    assert_false(include("read-own:shop", RIGHT_READ, "shop"));
    assert_false(include_items("read-own:shop", RIGHT_READ, "a", "a"));
    assert_false(include("own:shop", RIGHT_READ, "shop"));
    assert_false(include_items("own:shop", RIGHT_READ, "a", "a"));
}

static void expect_restricted(const char *rights, const char *limit, const char *expected)
{
    struct buffer kept = BUFFER_EMPTY;
    const bool is_less = rights_restrict(slice_of_string(rights), slice_of_string(limit), &kept);

    buffer_append_byte(&kept, 0);
    assert_string_equal((const char *)kept.data, expected);
    assert_int_equal(is_less, strcmp(rights, expected) != 0);
    buffer_close(&kept);
}

static void two_lists_have_the_weaker_right_in_the_smaller_extent(void **state)
{
    (void)state;
    expect_restricted("write:shop monitor", "admin", "write:shop monitor");
    expect_restricted("admin", "write:shop backup", "write:shop backup");
    expect_restricted("admin", "", "");
    expect_restricted("read", "write:shop", "read:shop");
    expect_restricted("write:shop", "read write:shop2", "read:shop");
    expect_restricted("write:shop read:shop", "read", "read:shop read:shop");
    expect_restricted("monitor", "backup write", "");
    expect_restricted("read:shop", "write:shop/items/a/", "read:shop/items/a/");
    expect_restricted("write:s/items/a/", "write:s/items/a/b/ read:s/items/",
                      "write:s/items/a/b/ read:s/items/a/");
    expect_restricted("write:s/items/a/", "write:s/items/ab/ own:s", "");
    expect_restricted("own:s write:s/items/{sub}/", "read:s", "read-own:s read:s/items/{sub}/");
    expect_restricted("own:s", "write:s", "own:s");
}

static void what_two_lists_have_in_common_fits_into_a_list(void **state)
{
    struct buffer limit = BUFFER_EMPTY;
    struct buffer kept = BUFFER_EMPTY;

    (void)state;
    for (unsigned i = 0; limit.size < RIGHTS_BYTES; i++) {
        buffer_append_format(&limit, "read:n%u ", i);
    }
    assert_true(rights_restrict(slice_of_string("read"), buffer_slice(&limit), &kept));
    assert_in_range(kept.size, RIGHTS_BYTES - 10, RIGHTS_BYTES);
    assert_true(slice_starts_with(buffer_slice(&limit), buffer_slice(&kept)));
    assert_int_equal(limit.data[kept.size], ' ');
    buffer_close(&limit);
    buffer_close(&kept);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(each_right_includes_what_it_says),
        cmocka_unit_test(other_words_are_no_rights),
        cmocka_unit_test(a_right_can_be_for_some_items),
        cmocka_unit_test(the_users_id_stands_in_a_prefix),
        cmocka_unit_test(users_have_rights_that_tokens_cannot_have),
        cmocka_unit_test(two_lists_have_the_weaker_right_in_the_smaller_extent),
        cmocka_unit_test(what_two_lists_have_in_common_fits_into_a_list),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
