/* The first entries of a restored cluster: what they take from its state, and how they are split.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

#include "storage/archive/restore/repeat.h"
#include "storage/archive/restore/transfer.h"
#include "storage/nouns/issuer.h"
#include "storage/nouns/token.h"
#include "storage/schema/entry.h"
#include "storage/schema/feature.h"
#include "storage/schema/keys.h"
#include "tests/lib/storage/state.h"

#define CLUSTER "01234567-89ab-cdef-0123-456789abcdef"
#define HOUR_MS UINT64_C(3600000)

#define SECRET_A "aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa"
#define SECRET_B "bbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbb"
#define SECRET_C "cccccccccccccccccccccccccccccccc"
#define SECRET_D "dddddddddddddddddddddddddddddddd"

#define KEY(x)     "{\"kty\":\"OKP\",\"x\":\"" x "\"}"
#define KEYS(list) "{\"keys\":[" list "]}"
#define URL        "https://login.example.com/keys"

struct fixture {
    struct state_fixture *state;
    struct later later;
    struct repeat repeat;
    uint64_t wall_ms; /* Of the machine that restores. */
};

static void raise_level(struct fixture *f, uint8_t level)
{
    (void)state_operate(
        f->state, &(struct operation){.kind = OPERATION_FEATURE_RAISE, .feature_level = level});
}

static int setup_at_first_level(void **state)
{
    struct fixture *f = calloc(1, sizeof *f);
    const struct operation put = item_put("price", "1");

    assert_non_null(f);
    f->state = state_new();
    f->later = later_begin(f->state->store, CLUSTER, &(struct later_point){.index = 0});
    f->wall_ms = f->state->now_ms + 100 * HOUR_MS;
    (void)state_operate(f->state, &put);
    *state = f;
    return 0;
}

static int setup(void **state)
{
    (void)setup_at_first_level(state);
    raise_level(*state, FEATURE_LEVEL);
    return 0;
}

static int teardown(void **state)
{
    struct fixture *f = *state;

    repeat_close(&f->repeat);
    later_close(&f->later);
    state_free(f->state);
    free(f);
    return 0;
}

static void before(struct fixture *f, struct operation operation)
{
    const struct state_answer answer = state_operate(f->state, &operation);

    assert_false(result_is_refusal(&answer.first));
}

static void add(struct fixture *f, const struct command *command, uint64_t delay_ms)
{
    struct state_fixture *s = f->state;

    state_commit(s);
    assert_int_equal(later_add(&f->later, command, s->now_ms + delay_ms, &s->error), STATUS_OK);
}

/* An hour after the restored point, with all that would keep a copy from being executed. */
static void after_in(struct fixture *f, const char *ns, struct operation operation)
{
    const struct command command = {.ns = slice_of_string(ns),
                                    .idempotency_key = slice_of_string("the-same-key"),
                                    .credential = {CREDENTIAL_TOKEN, slice_of_string("gone"), 99},
                                    .n_operations = 1,
                                    .operations = &operation};

    operation.preconditions.if_match =
        (struct condition){.kind = CONDITION_TAGS, .n_tags = 1, .tags = {999}};
    add(f, &command, HOUR_MS);
}

static void after(struct fixture *f, struct operation operation)
{
    after_in(f, "", operation);
}

static void expect_accepted(void *data, uint32_t bundle, uint32_t command, struct slice bytes)
{
    struct operation_result first;
    struct result result;

    (void)data;
    (void)bundle;
    (void)command;
    assert_int_equal(result_decode(bytes, &result), STATUS_OK);
    assert_true(result_next(&result.operations, &first));
    assert_false(result_is_refusal(&first));
}

static enum namespace_mode mode_of_default(struct fixture *f)
{
    struct namespace_row row;

    assert_int_equal(view_namespace(state_view(f->state), slice_of_string("default"), &row),
                     STATUS_OK);
    state_view_end(f->state);
    return row.mode;
}

/* Do as a restore and the new cluster do. No entry may leave the namespace in another mode. */
static void restore(struct fixture *f)
{
    struct state_fixture *s = f->state;
    const enum namespace_mode mode = mode_of_default(f);

    assert_int_equal(repeat_plan(&f->repeat, &f->later, &s->error), STATUS_OK);
    buffer_append_byte(&f->repeat.description, 0);
    state_rebase(s, machine_revision(s->machine) + 1000);
    repeat_seal(&f->repeat, s->index, 7, f->wall_ms);
    for (size_t i = 0; i < f->repeat.n_entries; i++) {
        const struct slice entry = buffer_slice(&f->repeat.entries[i]);

        assert_true(entry.size <= LIMIT_ENTRY_BYTES);
        assert_true(entry_belongs_at(entry, ++s->index));
        assert_int_equal(
            machine_execute(s->machine, s->index, 7, entry, expect_accepted, NULL, &s->error),
            STATUS_OK);
        assert_int_equal(mode_of_default(f), mode);
    }
    assert_true(f->repeat.n_erasures > 0 || machine_time_ms(s->machine) == s->now_ms);
}

static void expect_line(const struct fixture *f, const char *words)
{
    if (strstr((const char *)f->repeat.description.data, words) == NULL) {
        fail_msg("\"%s\" lacks \"%s\"", f->repeat.description.data, words);
    }
}

static void expect_text(struct slice text, const char *expected)
{
    if (!slice_equals_string(text, expected)) {
        fail_msg("\"%.*s\" is not \"%s\"", (int)text.size, text.data, expected);
    }
}

/* --- Tokens --- */

static struct text_field text_or_absent(const char *text)
{
    return text == NULL ? (struct text_field){.kind = FIELD_ABSENT} : given_text(text);
}

static struct operation token(enum operation_kind kind, const char *name, const char *rights,
                              const char *hashes)
{
    return (struct operation){.kind = kind,
                              .token = {.name = slice_of_string(name),
                                        .rights = text_or_absent(rights),
                                        .hashes = text_or_absent(hashes)}};
}

/* NULL for @rights: it must be missing. Returns its expiry. */
static uint64_t expect_token(struct fixture *f, const char *name, const char *rights,
                             const char *hashes)
{
    struct token_row row = {.n_hashes = 0};

    assert_int_equal(view_token(state_view(f->state), slice_of_string(name), &row),
                     rights == NULL ? STATUS_NOT_FOUND : STATUS_OK);
    if (rights != NULL) {
        expect_text(row.rights, rights);
        expect_text(slice_of(row.hashes, (size_t)row.n_hashes * TOKEN_HASH_BYTES), hashes);
    }
    state_view_end(f->state);
    return row.expires_at_ms;
}

static void tokens_only_lose(void **state)
{
    struct fixture *f = *state;

    before(f, token(OPERATION_TOKEN_PUT, "deleted", "admin", SECRET_A));
    before(f, token(OPERATION_TOKEN_PUT, "rotated", "admin", SECRET_B));
    before(f, token(OPERATION_TOKEN_PUT, "reduced", "write:a monitor", SECRET_C SECRET_D));
    after(f, token(OPERATION_TOKEN_DELETE, "deleted", NULL, NULL));
    after(f, token(OPERATION_TOKEN_PUT, "deleted", "admin", SECRET_A));
    after(f, token(OPERATION_TOKEN_PATCH, "rotated", NULL, SECRET_B SECRET_A));
    after(f, token(OPERATION_TOKEN_PATCH, "rotated", NULL, SECRET_A));
    after(f, token(OPERATION_TOKEN_PATCH, "reduced", "read backup", SECRET_D));
    after(f, token(OPERATION_TOKEN_PATCH, "reduced", "admin", SECRET_A SECRET_D));
    after(f, token(OPERATION_TOKEN_PUT, "intruder", "admin", SECRET_A));
    restore(f);
    assert_int_equal(f->repeat.n_revocations, 3);
    (void)expect_token(f, "deleted", NULL, NULL);
    (void)expect_token(f, "rotated", NULL, NULL);
    (void)expect_token(f, "intruder", NULL, NULL);
    (void)expect_token(f, "reduced", "read:a", SECRET_D);
    expect_line(f, "  token \"deleted\" was deleted at 2023-11-14T23:13:20");
    expect_line(f, "  token \"rotated\" lost its old secret at ");
    expect_line(f, ", lost rights at ");
}

static void what_takes_nothing_is_not_listed(void **state)
{
    struct fixture *f = *state;
    struct operation creation = token(OPERATION_TOKEN_PUT, "web", "", SECRET_B);

    creation.preconditions.if_none_match.kind = CONDITION_ANY;
    before(f, token(OPERATION_TOKEN_PUT, "web", "read:a", SECRET_A));
    after(f, creation);
    after(f, token(OPERATION_TOKEN_PATCH, "web", "write", SECRET_A SECRET_B));
    after(f, token(OPERATION_TOKEN_PUT, TOKEN_ANONYMOUS, "admin", NULL));
    after(f, token(OPERATION_TOKEN_DELETE, TOKEN_ANONYMOUS, NULL, NULL));
    after_in(f, "newer",
             (struct operation){.kind = OPERATION_USER_ERASE,
                                .erasure.user_id = slice_of_string("ann")});
    restore(f);
    assert_int_equal(f->repeat.n_entries, 0);
    assert_string_equal((const char *)f->repeat.description.data, "");
}

static void an_expiry_only_comes_earlier(void **state)
{
    struct fixture *f = *state;
    struct operation shortened = token(OPERATION_TOKEN_PUT, "shortened", "read", SECRET_A);
    struct operation renewed = token(OPERATION_TOKEN_PUT, "renewed", "read", SECRET_B);

    renewed.token.ttl = (struct ttl){TTL_SET, 5 * HOUR_MS};
    before(f, shortened);
    before(f, renewed);
    shortened.token.ttl = (struct ttl){TTL_SET, HOUR_MS};
    after(f, shortened);
    after(f, renewed);
    restore(f);
    assert_int_equal(f->repeat.n_revocations, 1);
    assert_int_equal(expect_token(f, "shortened", "read", SECRET_A), STATE_START_MS + 2 * HOUR_MS);
    assert_int_equal(expect_token(f, "renewed", "read", SECRET_B), STATE_START_MS + 5 * HOUR_MS);
}

static void an_open_cluster_is_closed_again(void **state)
{
    struct fixture *f = *state;

    before(f, token(OPERATION_TOKEN_PUT, TOKEN_ANONYMOUS, "admin", NULL));
    after(f, token(OPERATION_TOKEN_PUT, TOKEN_ANONYMOUS, "monitor", NULL));
    after(f, token(OPERATION_TOKEN_DELETE, TOKEN_ANONYMOUS, NULL, NULL));
    restore(f);
    (void)expect_token(f, TOKEN_ANONYMOUS, "monitor", "");
}

/* Other machines had no rights at the restored point, and must not get any. */
static void a_state_of_the_first_level_is_closed_and_erases(void **state)
{
    struct fixture *f = *state;

    after(f, token(OPERATION_TOKEN_PUT, TOKEN_ANONYMOUS, "write", NULL));
    after_in(f, "default",
             (struct operation){.kind = OPERATION_USER_ERASE,
                                .erasure.user_id = slice_of_string("ann")});
    restore(f);
    (void)expect_token(f, TOKEN_ANONYMOUS, "", "");
    assert_int_equal(state_count(f->state, KEY_ERASURE), 1);
    expect_line(f, "--yes leaves them no rights");
}

/* --- Issuers --- */

static struct operation issuer(const char *name, const char *url)
{
    return (struct operation){.kind = OPERATION_ISSUER_PUT,
                              .issuer = {.name = slice_of_string(name),
                                         .issuer = given_text(name),
                                         .audience = given_text("app\nweb"),
                                         .keys = given_text(KEYS(KEY("a") "," KEY("b"))),
                                         .rights = given_text("own:shop read:news"),
                                         .origins = given_text("https://a https://b"),
                                         .keys_url = text_or_absent(url)}};
}

static void patch_after(struct fixture *f, const char *name, struct issuer_operation fields)
{
    fields.name = slice_of_string(name);
    after(f, (struct operation){.kind = OPERATION_ISSUER_PATCH, .issuer = fields});
}

static void issuers_only_lose(void **state)
{
    struct fixture *f = *state;
    struct operation put = issuer("login", NULL);
    struct issuer_row row;

    before(f, put);
    put.issuer.audience = given_text("web\nnew");
    put.issuer.keys = given_text(KEYS("{\"kid\":\"2\",\"x\":\"b\",\"kty\":\"OKP\"}," KEY("c")));
    put.issuer.rights = given_text("read-own:shop write:news");
    put.issuer.origins = (struct text_field){.kind = FIELD_ABSENT};
    after(f, put);
    restore(f);
    assert_int_equal(view_issuer(state_view(f->state), put.issuer.name, &row), STATUS_OK);
    expect_text(row.audience, "web");
    expect_text(row.keys, KEYS(KEY("b")));
    expect_text(row.rights, "read-own:shop read:news");
    expect_text(row.origins, "");
    state_view_end(f->state);
    expect_line(f, "  issuer \"login\" lost rights at ");
}

static void an_issuer_of_which_nothing_is_left_is_deleted(void **state)
{
    static const char *const names[] = {"deleted", "keys", "audience", "iss", "sub", "aud", "same"};
    struct fixture *f = *state;
    struct issuer_row row;

    for (size_t i = 0; i < sizeof names / sizeof *names; i++) {
        before(f, issuer(names[i], NULL));
    }
    after(f, (struct operation){.kind = OPERATION_ISSUER_DELETE,
                                .issuer.name = slice_of_string("deleted")});
    patch_after(f, "keys", (struct issuer_operation){.keys = given_text(KEYS(KEY("c")))});
    patch_after(f, "audience", (struct issuer_operation){.audience = given_text("new")});
    patch_after(f, "iss", (struct issuer_operation){.issuer = given_text("new")});
    patch_after(f, "sub", (struct issuer_operation){.subject = given_text("email")});
    patch_after(f, "aud", (struct issuer_operation){.audience_claim = given_text("azp")});
    after(f, issuer("same", NULL));
    restore(f);
    assert_int_equal(f->repeat.n_revocations, 6);
    assert_int_equal(state_count(f->state, KEY_ISSUER), 1);
    assert_int_equal(view_issuer(state_view(f->state), slice_of_string("same"), &row), STATUS_OK);
    state_view_end(f->state);
}

static void keys_from_a_url_count_only_if_it_is_given_up(void **state)
{
    struct fixture *f = *state;
    struct issuer_row row;
    struct view *view;

    before(f, issuer("refreshed", URL));
    before(f, issuer("pinned", URL));
    patch_after(
        f, "refreshed",
        (struct issuer_operation){.keys = given_text(KEYS(KEY("c"))), .keys_url = given_text(URL)});
    patch_after(f, "pinned", (struct issuer_operation){.keys = given_text(KEYS(KEY("a")))});
    restore(f);
    assert_int_equal(f->repeat.n_revocations, 1);
    view = state_view(f->state);
    assert_int_equal(view_issuer(view, slice_of_string("refreshed"), &row), STATUS_OK);
    expect_text(row.keys_url, URL);
    assert_int_equal(view_issuer(view, slice_of_string("pinned"), &row), STATUS_OK);
    expect_text(row.keys_url, "");
    expect_text(row.keys, KEYS(KEY("a")));
    state_view_end(f->state);
}

/* --- Erasures --- */

static size_t size_in_entry(const char *ns, struct operation operation)
{
    struct buffer bytes = BUFFER_EMPTY;
    size_t size;

    command_encode(
        &(struct command){.ns = slice_of_string(ns), .n_operations = 1, .operations = &operation},
        &bytes);
    size = sizeof(uint32_t) + bytes.size;
    buffer_close(&bytes);
    return size;
}

static struct operation erasure_of(const char *user_id)
{
    return (struct operation){.kind = OPERATION_USER_ERASE,
                              .erasure.user_id = slice_of_string(user_id)};
}

/* Add as many erasures as possible whose commands take exactly @size bytes. Returns how many. */
static size_t erase_for(struct fixture *f, size_t size)
{
    const size_t each = size_in_entry("default", erasure_of("u"));
    char longer[64] = "";

    for (size_t i = 1; i < size / each; i++) {
        after_in(f, "default", erasure_of("u"));
    }
    memset(longer, 'v', 1 + size % each);
    after_in(f, "default", erasure_of(longer));
    return size / each;
}

static void expect_split(struct fixture *f, bool is_read_only, size_t excess)
{
    const struct operation closing = {
        .kind = OPERATION_NAMESPACE_PATCH,
        .ns = {.name = slice_of_string("default"), .has_mode = true, .mode = NAMESPACE_READ_ONLY}};
    const size_t room = LIMIT_ENTRY_BYTES - ENTRY_HEADER_BYTES - BUNDLE_HEADER_BYTES -
                        (is_read_only ? 2 * size_in_entry("", closing) : 0);
    const size_t n = erase_for(f, room + excess);

    if (is_read_only) {
        before(f, closing);
    }
    restore(f);
    assert_int_equal(f->repeat.n_entries, excess == 0 ? 1 : 2);
    assert_true(excess > 0 || f->repeat.entries[0].size == LIMIT_ENTRY_BYTES);
    assert_int_equal(f->repeat.n_erasures, n);
    assert_int_equal(state_count(f->state, KEY_ERASURE), n);
    expect_line(f, " erasures of users from 2023-11-14T23:13:20");
    assert_null(strstr((const char *)f->repeat.description.data, "vv"));
}

static void erasures_fill_an_entry_to_its_limit(void **state)
{
    expect_split(*state, false, 0);
}

static void one_more_byte_begins_another_entry(void **state)
{
    expect_split(*state, false, 1);
}

static void a_read_only_namespace_is_closed_within_the_limit(void **state)
{
    expect_split(*state, true, 0);
}

static void a_read_only_namespace_is_opened_in_each_entry(void **state)
{
    expect_split(*state, true, 1);
}

static void erase_after(struct fixture *f, const char *user_id, uint64_t delay_ms)
{
    struct operation erasure = erasure_of(user_id);

    add(f,
        &(struct command){
            .ns = slice_of_string("default"), .n_operations = 1, .operations = &erasure},
        delay_ms);
}

static void erasures_have_the_time_of_the_last_and_revocations_that_of_the_state(void **state)
{
    struct fixture *f = *state;
    struct operation shortened = token(OPERATION_TOKEN_PUT, "web", "read", SECRET_A);

    before(f, shortened);
    shortened.token.ttl = (struct ttl){TTL_SET, 9 * HOUR_MS};
    after(f, shortened);
    erase_after(f, "ann", 3 * HOUR_MS);
    erase_after(f, "bob", 2 * HOUR_MS);
    restore(f);
    assert_int_equal(f->repeat.n_entries, 2);
    assert_int_equal(entry_time_ms(buffer_slice(&f->repeat.entries[0])), STATE_START_MS);
    assert_int_equal(machine_time_ms(f->state->machine), STATE_START_MS + 3 * HOUR_MS);
    assert_int_equal(expect_token(f, "web", "read", SECRET_A), STATE_START_MS + 10 * HOUR_MS);
}

static void an_erasure_is_no_later_than_the_clock(void **state)
{
    struct fixture *f = *state;

    erase_after(f, "ann", f->wall_ms + 1 - STATE_START_MS);
    restore(f);
    assert_int_equal(machine_time_ms(f->state->machine), f->wall_ms);
}

static void an_erasure_is_no_earlier_than_the_state(void **state)
{
    struct fixture *f = *state;

    f->wall_ms = STATE_START_MS - 1;
    erase_after(f, "ann", HOUR_MS);
    restore(f);
    assert_int_equal(entry_time_ms(buffer_slice(&f->repeat.entries[0])), STATE_START_MS);
}

/* --- Retries --- */

static void a_retry_counts_only_once_its_response_has_expired(void **state)
{
    struct fixture *f = *state;
    struct operation erasure = erasure_of("ann");
    const struct command command = {.ns = slice_of_string("default"),
                                    .idempotency_key = slice_of_string("job-1"),
                                    .n_operations = 1,
                                    .operations = &erasure};

    (void)state_execute(f->state, &command);
    add(f, &command, LIMIT_IDEMPOTENCY_MS - 1);
    assert_int_equal(f->later.changes.size, 0);
    add(f, &command, LIMIT_IDEMPOTENCY_MS);
    restore(f);
    assert_int_equal(f->repeat.n_erasures, 1);
}

static void a_retried_deletion_spares_the_new_token(void **state)
{
    struct fixture *f = *state;
    struct operation deletion = token(OPERATION_TOKEN_DELETE, "web", NULL, NULL);
    const struct command command = {
        .idempotency_key = slice_of_string("job-1"), .n_operations = 1, .operations = &deletion};

    before(f, token(OPERATION_TOKEN_PUT, "web", "read", SECRET_A));
    (void)state_execute(f->state, &command);
    before(f, token(OPERATION_TOKEN_PUT, "web", "read", SECRET_B));
    add(f, &command, HOUR_MS);
    restore(f);
    (void)expect_token(f, "web", "read", SECRET_B);
}

/* --- Transfers --- */

/* A NULL @user_id removes the user. */
static struct operation session(enum operation_kind kind, const char *id, const char *user_id)
{
    const struct text_field null = {.kind = FIELD_NULL};

    return (struct operation){
        .kind = kind,
        .session = {.id = slice_of_string(id),
                    .fields.user_id = user_id == NULL ? null : given_text(user_id)}};
}

static void write_after(struct fixture *f, struct operation operation, uint64_t delay_ms)
{
    add(f,
        &(struct command){
            .ns = slice_of_string("default"), .n_operations = 1, .operations = &operation},
        delay_ms);
}

static void expect_conflicts(const struct fixture *f, const char *expected)
{
    struct buffer text = BUFFER_EMPTY;
    size_t n;
    struct transfer_conflict *conflicts = transfer_list_conflicts(&f->later, &n);

    for (size_t i = 0; i < n; i++) {
        buffer_append_slice(&text, conflicts[i].transfer.session_id);
        buffer_append_string(&text,
                             conflicts[i].effect == TRANSFER_DELETED ? " deleted; " : " kept; ");
    }
    expect_text(buffer_slice(&text), expected);
    buffer_close(&text);
    free(conflicts);
}

static void a_transfer_conflicts_if_either_user_is_erased(void **state)
{
    struct fixture *f = *state;

    before(f, session(OPERATION_SESSION_PUT, "a", "guest"));
    before(f, session(OPERATION_SESSION_PUT, "b", "guest"));
    before(f, session(OPERATION_SESSION_PUT, "c", "ann"));
    before(f, session(OPERATION_SESSION_PUT, "d", NULL));
    write_after(f, session(OPERATION_SESSION_PUT, "d", "bob"), 2);
    write_after(f, session(OPERATION_SESSION_PATCH, "a", "ann"), 2);
    write_after(f, session(OPERATION_SESSION_PATCH, "b", NULL), 2);
    write_after(f, session(OPERATION_SESSION_PATCH, "c", "bob"), 2);
    write_after(f, session(OPERATION_SESSION_PATCH, "a", "bob"), 2);
    erase_after(f, "bob", 1);
    erase_after(f, "bob", 2);
    erase_after(f, "guest", 3);
    expect_conflicts(f, "a deleted; b deleted; c kept; d kept; ");
}

static void other_writes_of_a_user_id_do_not_conflict(void **state)
{
    struct fixture *f = *state;
    struct operation creation = session(OPERATION_SESSION_PUT, "a", "bob");

    creation.preconditions.if_none_match.kind = CONDITION_ANY;
    before(f, session(OPERATION_SESSION_PUT, "a", "guest"));
    before(f, session(OPERATION_SESSION_PUT, "b", "ann"));
    write_after(f, creation, 1);
    write_after(f, session(OPERATION_SESSION_PATCH, "a", "guest"), 1);
    write_after(f, session(OPERATION_SESSION_PATCH, "newer", "guest"), 1);
    assert_int_equal(f->later.transfers.size, 0);
    erase_after(f, "guest", 2);
    write_after(f, session(OPERATION_SESSION_PATCH, "b", "guest"), 3);
    expect_conflicts(f, "");
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(tokens_only_lose),
        TEST(what_takes_nothing_is_not_listed),
        TEST(an_expiry_only_comes_earlier),
        TEST(an_open_cluster_is_closed_again),
        cmocka_unit_test_setup_teardown(a_state_of_the_first_level_is_closed_and_erases,
                                        setup_at_first_level, teardown),
        TEST(issuers_only_lose),
        TEST(an_issuer_of_which_nothing_is_left_is_deleted),
        TEST(keys_from_a_url_count_only_if_it_is_given_up),
        TEST(erasures_fill_an_entry_to_its_limit),
        TEST(one_more_byte_begins_another_entry),
        TEST(a_read_only_namespace_is_closed_within_the_limit),
        TEST(a_read_only_namespace_is_opened_in_each_entry),
        TEST(erasures_have_the_time_of_the_last_and_revocations_that_of_the_state),
        TEST(an_erasure_is_no_later_than_the_clock),
        TEST(an_erasure_is_no_earlier_than_the_state),
        TEST(a_retry_counts_only_once_its_response_has_expired),
        TEST(a_retried_deletion_spares_the_new_token),
        TEST(a_transfer_conflicts_if_either_user_is_erased),
        TEST(other_writes_of_a_user_id_do_not_conflict),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
