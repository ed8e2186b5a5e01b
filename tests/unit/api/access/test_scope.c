/* Rights for a part of a namespace: what else there is can neither be read nor written, by no way.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>

#include <cmocka.h>

#include "storage/nouns/token.h"
#include "tests/lib/api/api_fixture.h"

/* Of requests without a token: they are the simplest, and judged like others. */
static void give_rights(struct api_fixture *f, const char *rights)
{
    const struct operation put = {
        .kind = OPERATION_TOKEN_PUT,
        .token = {.name = slice_of_string(TOKEN_ANONYMOUS),
                  .rights = {.kind = FIELD_SET, .value = slice_of_string(rights)}},
    };

    fake_node_operate(f->node, &put);
}

static void refuses(struct api_fixture *f, const char *method, const char *target, const char *body)
{
    api_refuses(f, method, target, "", body, "forbidden", NULL);
}

static void put_items(struct api_fixture *f)
{
    (void)api_expect(f, "PUT", NS "/items/cart/a", "", "1", 201, NULL);
    (void)api_expect(f, "PUT", NS "/items/cart2/b", "", "2", 201, NULL);
    (void)api_expect(f, "PUT", NS "/sessions/s", "", "{}", 201, NULL);
}

static void a_part_is_served_and_the_rest_is_not(void **state)
{
    struct api_fixture *f = *state;

    put_items(f);
    give_rights(f, "write:default/items/cart/");
    (void)api_expect(f, "PUT", NS "/items/cart/a", "", "1", 200, NULL);
    (void)api_expect(f, "GET", NS "/items/cart/a", "", NULL, 200, "1");
    (void)api_expect(f, "GET", NS "/items?prefix=cart/", "", NULL, 200, "cart/a");
    (void)api_expect(f, "POST", NS "/items", "", "{\"keys\":[\"cart/a\"]}", 200, "cart/a");
    (void)api_expect(f, "GET", NS "/items/cart/none", "", NULL, 404, NULL);
    refuses(f, "GET", NS "/items/cart2/b", NULL);
    refuses(f, "GET", NS "/items/cart2/none", NULL);
    refuses(f, "PUT", NS "/items/cart2/b", "1");
    refuses(f, "PATCH", NS "/items/cart", "{}");
    refuses(f, "POST", NS "/items/cart2/b?add=1", "{}");
    refuses(f, "DELETE", NS "/items/cart2/b", NULL);
    refuses(f, "GET", NS "/items", NULL);
    refuses(f, "GET", NS "/items?prefix=cart", NULL);
    refuses(f, "DELETE", NS "/items?prefix=cart", NULL);
    refuses(f, "POST", NS "/items", "{\"keys\":[\"cart/a\",\"cart2/b\"]}");
    refuses(f, "GET", NS "/changes", NULL);
    refuses(f, "GET", NS "/changes?prefix=items/cart", NULL);
    refuses(f, "GET", NS "/changes?prefix=sessions/", NULL);
    refuses(f, "GET", NS "/sessions", NULL);
    refuses(f, "POST", NS "/sessions", "{}");
    (void)api_expect(f, "GET", NS "/sessions/s", "", NULL, 404, NULL);
    (void)api_expect(f, "GET", NS "/sessions/s/events", "", NULL, 404, NULL);
    (void)api_expect(f, "GET", NS "/agents", "", NULL, 401, NULL);
    (void)api_expect(f, "DELETE", NS "/items?prefix=cart/", "", NULL, 200, NULL);
}

static void to_read_a_part_is_not_to_write_it(void **state)
{
    struct api_fixture *f = *state;

    put_items(f);
    give_rights(f, "read:default/items/cart/ write:default/items/cart2/");
    (void)api_expect(f, "GET", NS "/items/cart/a", "", NULL, 200, "1");
    refuses(f, "PUT", NS "/items/cart/a", "1");
    (void)api_expect(f, "PUT", NS "/items/cart2/b", "", "1", 200, NULL);
    give_rights(f, "read:default/items/cart/");
    (void)api_expect(f, "PUT", NS "/items/cart/a", "", "1", 401, "write:default");
}

/* The place where a list goes on comes back from the client, who may have made it up. */
static void a_cursor_leads_to_no_other_items(void **state)
{
    struct api_fixture *f = *state;
    char target[512];
    char *cursor;

    put_items(f);
    (void)api_expect(f, "PUT", NS "/items/cart2/c", "", "2", 201, NULL);
    (void)api_expect(f, "GET", NS "/items?prefix=cart2/&limit=1", "", NULL, 200, "cart2/b");
    cursor = api_next_cursor(f);
    assert_non_null(cursor);
    (void)snprintf(target, sizeof target, NS "/items?prefix=cart/&limit=1&cursor=%s", cursor);
    free(cursor);
    give_rights(f, "write:default/items/cart/");
    api_refuses(f, "GET", target, "", NULL, "invalid-field", "cursor");
}

static const char *operation(const char *method, const char *path, const char *rest)
{
    static char text[256];

    (void)snprintf(text, sizeof text,
                   "{\"ops\":[{\"method\":\"%s\",\"path\":\"items/cart/a\"%s},"
                   "{\"method\":\"%s\",\"path\":\"%s\"%s}]}",
                   strcmp(method, "GET") == 0 ? "GET" : "CHECK", "", method, path, rest);
    return text;
}

static void each_operation_of_a_transaction_is_judged(void **state)
{
    static const char transactions[] = NS "/transactions";
    struct api_fixture *f = *state;

    put_items(f);
    give_rights(f, "write:default/items/cart/");
    (void)api_expect(f, "POST", transactions, "", operation("PUT", "items/cart/b", ",\"body\":1"),
                     200, NULL);
    refuses(f, "POST", transactions, operation("PUT", "items/cart2/b", ",\"body\":1"));
    assert_non_null(strstr(reply_body(f->last), "\"op\":1"));
    refuses(f, "POST", transactions, operation("CHECK", "items/cart2/b", ""));
    refuses(f, "POST", transactions, operation("DELETE", "sessions/s", ""));
    refuses(f, "POST", transactions, operation("GET", "items/cart2/b", ""));
    refuses(f, "POST", transactions, operation("GET", "items?prefix=c", ""));
    refuses(f, "POST", transactions, operation("GET", "tasks", ""));
    (void)api_expect(f, "POST", transactions, "", operation("GET", "sessions/s", ""), 200,
                     "{\"status\":404}");
    (void)api_expect(f, "POST", transactions, "", operation("GET", "items?prefix=cart/", ""), 200,
                     "cart/b");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(a_part_is_served_and_the_rest_is_not, api_setup,
                                        api_teardown),
        cmocka_unit_test_setup_teardown(to_read_a_part_is_not_to_write_it, api_setup, api_teardown),
        cmocka_unit_test_setup_teardown(a_cursor_leads_to_no_other_items, api_setup, api_teardown),
        cmocka_unit_test_setup_teardown(each_operation_of_a_transaction_is_judged, api_setup,
                                        api_teardown),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
