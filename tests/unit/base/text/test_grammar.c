#include "base/text/grammar.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

#include "base/core/limits.h"
#include "base/text/utf8.h"

#define TEXT(literal)                                                                              \
    {                                                                                              \
        (const uint8_t *)(literal), sizeof(literal) - 1                                            \
    }
#define MAX_VALUES 16

/* What a rule accepts and refuses; the first value without data ends a list. */
struct rule {
    const char *name;
    bool (*is_valid)(struct slice text);
    size_t most_bytes;
    struct slice good[MAX_VALUES];
    struct slice bad[MAX_VALUES];
};

static const struct rule rules[] = {
    {.name = "namespace",
     .is_valid = grammar_is_namespace,
     .most_bytes = LIMIT_NAMESPACE_BYTES,
     .good = {TEXT("a"), TEXT("0"), TEXT("a-b--c9")},
     .bad = {TEXT("-a"), TEXT("a-"), TEXT("-"), TEXT("A"), TEXT("a_b"), TEXT("a.b"), TEXT("a\0b"),
             TEXT("\xc3\xa4")}},
    {.name = "id",
     .is_valid = grammar_is_id,
     .most_bytes = LIMIT_ID_BYTES,
     .good = {TEXT("aZ09._:@-"), TEXT("-"), TEXT("..")},
     .bad = {TEXT("a/b"), TEXT("a b"), TEXT("a\0b"), TEXT("\0"), TEXT("\xc3\xa4")}},
    {.name = "label",
     .is_valid = grammar_is_label,
     .most_bytes = LIMIT_ID_BYTES,
     .good = {TEXT("J\xc3\xb6rg / \xe2\x82\xac"), TEXT(" "), TEXT("\xc2\xa0")},
     .bad = {TEXT("a\nb"), TEXT("a\0b"), TEXT("\x1f"), TEXT("a\x7f"), TEXT("a\xc2\x80"),
             TEXT("a\xc2\x9f"), TEXT("a\xc3")}},
    {.name = "event type",
     .is_valid = grammar_is_event_type,
     .most_bytes = LIMIT_TYPE_BYTES,
     .good = {TEXT("tool call"), TEXT("\xe2\x82\xac")},
     .bad = {TEXT("a\tb"), TEXT("\xff")}},
    {.name = "item key",
     .is_valid = grammar_is_item_key,
     .most_bytes = LIMIT_ITEM_KEY_BYTES,
     .good = {TEXT("locks/report"), TEXT("/"), TEXT("a\nb"), TEXT("\x7f"), TEXT("\xe2\x82\xac")},
     .bad = {TEXT("a\0"), TEXT("\0"), TEXT("\xe2\x82"), TEXT("\xff")}},
    {.name = "idempotency key",
     .is_valid = grammar_is_idempotency_key,
     .most_bytes = LIMIT_IDEMPOTENCY_KEY_BYTES,
     .good = {TEXT("7f1c"), TEXT(" ~")},
     .bad = {TEXT("a\tb"), TEXT("a\0b"), TEXT("a\x7f"), TEXT("\xc3\xa4")}},
    {.name = "name",
     .is_valid = grammar_is_name,
     .most_bytes = LIMIT_NAME_BYTES,
     .good = {TEXT("n1"), TEXT("N-1_a.b"), TEXT("_"), TEXT(".a"), TEXT("-a")},
     .bad = {TEXT("a:b"), TEXT("a b"), TEXT("a/b"), TEXT("a\0b"), TEXT("\xc3\xa4")}},
    {.name = "node name",
     .is_valid = grammar_is_node_name,
     .most_bytes = LIMIT_NAME_BYTES,
     .good = {TEXT("n1"), TEXT("N-1_a.b"), TEXT("9"), TEXT("a-")},
     .bad = {TEXT("_"), TEXT(".a"), TEXT("-a"), TEXT("a:b"), TEXT("a\0b")}},
};

static void expect(const struct rule *rule, struct slice text, bool is_valid)
{
    if (rule->is_valid(text) != is_valid) {
        fail_msg("%s: \"%.*s\" (%zu bytes) was %s", rule->name, (int)text.size,
                 text.data == NULL ? "" : (const char *)text.data, text.size,
                 is_valid ? "refused" : "accepted");
    }
}

static void each_rule_accepts_and_refuses_what_its_table_says(void **state)
{
    (void)state;
    for (size_t i = 0; i < sizeof rules / sizeof rules[0]; i++) {
        for (const struct slice *text = rules[i].good; text->data != NULL; text++) {
            expect(&rules[i], *text, true);
        }
        for (const struct slice *text = rules[i].bad; text->data != NULL; text++) {
            expect(&rules[i], *text, false);
        }
    }
}

static void each_rule_has_a_least_and_a_greatest_length(void **state)
{
    char longest[LIMIT_ITEM_KEY_BYTES + 1];
    (void)state;

    memset(longest, 'a', sizeof longest);
    for (size_t i = 0; i < sizeof rules / sizeof rules[0]; i++) {
        expect(&rules[i], slice_of(NULL, 0), false);
        expect(&rules[i], slice_of_string(""), false);
        expect(&rules[i], slice_of(longest, 1), true);
        expect(&rules[i], slice_of(longest, rules[i].most_bytes), true);
        expect(&rules[i], slice_of(longest, rules[i].most_bytes + 1), false);
    }
}

static void utf8_is_checked_as_its_rfc_says(void **state)
{
    static const char *const good[] = {"",
                                       "a",
                                       "\xc2\x80",
                                       "\xdf\xbf",
                                       "\xe0\xa0\x80",
                                       "\xed\x9f\xbf",
                                       "\xee\x80\x80",
                                       "\xf0\x90\x80\x80",
                                       "\xf4\x8f\xbf\xbf"};
    static const char *const bad[] = {"\x80",
                                      "\xc2",
                                      "\xc1\xbf",
                                      "\xe0\x9f\xbf",
                                      "\xed\xa0\x80",
                                      "\xf0\x8f\xbf\xbf",
                                      "\xf4\x90\x80\x80",
                                      "\xf5\x80\x80\x80",
                                      "a\xe2\x82",
                                      "\xe2\x28\xa1",
                                      "\xff"};

    (void)state;
    for (size_t i = 0; i < sizeof good / sizeof *good; i++) {
        assert_true(utf8_is_valid(slice_of_string(good[i])));
    }
    for (size_t i = 0; i < sizeof bad / sizeof *bad; i++) {
        assert_false(utf8_is_valid(slice_of_string(bad[i])));
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(each_rule_accepts_and_refuses_what_its_table_says),
        cmocka_unit_test(each_rule_has_a_least_and_a_greatest_length),
        cmocka_unit_test(utf8_is_checked_as_its_rfc_says),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
