/* The index of sessions by user and update: when its entries move, and that lists keep their order.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include <cmocka.h>

#include "storage/kv/memtable.h"
#include "storage/schema/keys.h"
#include "storage/schema/old_levels.h"
#include "tests/lib/base/deadline.h"
#include "tests/lib/storage/state.h"

#define SESSIONS         12u
#define USERS            3u
#define NO_USER          USERS
#define TTL_MS           1000u
#define STEPS            3000u
#define MANY             2000u
#define MOST_OPERATIONS  4u
#define ENTRIES          3u /* Of a session without an agent and a user. */
#define ENTRIES_OF_USERS 2u

/* One is a prefix of another, and their entries are neighbors. */
static const char *const users[USERS] = {"u", "u1", "v"};

struct modeled {
    char id[16];
    bool is_present;
    unsigned user;
    unsigned updated_at; /* The number of the command. */
};

struct model {
    struct state_fixture *f;
    uint64_t random;
    unsigned commands;
    unsigned ids;
    struct modeled sessions[SESSIONS];
};

/* --- Commands --- */

static void run(struct state_fixture *f, struct operation operation)
{
    assert_true(outcome_is_success(state_operate(f, &operation).first.outcome));
}

static void raise_level(struct state_fixture *f, uint8_t level)
{
    run(f, (struct operation){.kind = OPERATION_FEATURE_RAISE, .feature_level = level});
}

static struct operation on_session(enum operation_kind kind, const char *id)
{
    return (struct operation){.kind = kind, .session = {.id = slice_of_string(id)}};
}

static struct operation with_user(enum operation_kind kind, const char *id, unsigned user)
{
    struct operation operation = on_session(kind, id);

    operation.session.fields.user_id =
        user == NO_USER ? (struct text_field){.kind = FIELD_NULL} : given_text(users[user]);
    return operation;
}

static struct operation append(const char *id)
{
    static struct new_event event;

    event = (struct new_event){.type = slice_of_string("t"), .data = slice_of_string("1")};
    return (struct operation){
        .kind = OPERATION_EVENTS_APPEND,
        .append = {.session_id = slice_of_string(id), .n_events = 1, .events = &event}};
}

/* --- Single cases --- */

/* The revision in the key of the entry of @id, a session of the first user. */
static uint64_t entry_revision(struct state_fixture *f, const char *id)
{
    const struct key prefix = key_session_index_prefix(state_default_id(f), INDEX_USER,
                                                       INDEX_UPDATED, slice_of_string(users[0]));
    struct view *view = state_view(f);
    struct key from = prefix;
    struct session_index index;
    struct slice found;
    struct slice key;

    do {
        assert_int_equal(txn_seek(view->txn, key_slice(&from), key_slice(&prefix), &key, &found),
                         STATUS_OK);
        assert_true(key_parse_session_index(key, &index));
        from = key_session_index(&index);
        from = key_behind_prefix(&from);
    } while (!slice_equals_string(found, id));
    state_view_end(f);
    return index.revision;
}

static void the_entry_of_the_newest_session_stays(void **state)
{
    struct state_fixture *f = *state;
    uint64_t revision;

    raise_level(f, FEATURE_LEVEL_STABLE_USER_INDEX);
    run(f, with_user(OPERATION_SESSION_PUT, "older", 0));
    run(f, with_user(OPERATION_SESSION_PUT, "newest", 0));
    run(f, with_user(OPERATION_SESSION_PUT, "other", 1));
    revision = entry_revision(f, "newest");

    run(f, append("newest"));
    run(f, on_session(OPERATION_SESSION_PATCH, "newest"));
    assert_int_equal(entry_revision(f, "newest"), revision);

    run(f, append("older"));
    assert_true(entry_revision(f, "older") > revision);
}

static void every_update_moves_the_entry_at_an_earlier_level(void **state)
{
    struct state_fixture *f = *state;
    uint64_t revision;

    raise_level(f, FEATURE_LEVEL_STABLE_USER_INDEX - 1);
    run(f, with_user(OPERATION_SESSION_PUT, "newest", 0));
    revision = entry_revision(f, "newest");

    run(f, append("newest"));

    assert_int_equal(entry_revision(f, "newest"), revision + 1);
}

/* --- Work --- */

static unsigned n_looks; /* At records and deletions in memory, by cursors. */

enum memtable_found __real_memtable_look(const struct memtable_node *node, uint64_t sequence,
                                         struct slice *bytes);
enum memtable_found __wrap_memtable_look(const struct memtable_node *node, uint64_t sequence,
                                         struct slice *bytes);

enum memtable_found __wrap_memtable_look(const struct memtable_node *node, uint64_t sequence,
                                         struct slice *bytes)
{
    n_looks++;
    return __real_memtable_look(node, sequence, bytes);
}

/* Valid until the next call. */
static const char *numbered(unsigned number)
{
    static char id[16];

    (void)snprintf(id, sizeof id, "s%u", number); /* It fits. */
    return id;
}

static void updating_all_sessions_of_a_user_takes_linear_work(void **state)
{
    struct state_fixture *f = *state;

    raise_level(f, FEATURE_LEVEL_STABLE_USER_INDEX);
    for (unsigned i = 0; i < MANY; i++) {
        run(f, with_user(OPERATION_SESSION_PUT, numbered(i), 0));
    }
    n_looks = 0;

    for (unsigned i = MANY; i > 0; i--) {
        run(f, append(numbered(i - 1)));
    }

    assert_in_range(n_looks, 1, 10 * MANY);
}

static void updates_between_temporary_sessions_take_linear_work(void **state)
{
    struct state_fixture *f = *state;

    raise_level(f, FEATURE_LEVEL_STABLE_USER_INDEX);
    run(f, with_user(OPERATION_SESSION_PUT, "main", 0));
    n_looks = 0;

    for (unsigned i = 0; i < MANY; i++) {
        run(f, with_user(OPERATION_SESSION_PUT, numbered(i), 0));
        run(f, on_session(OPERATION_SESSION_DELETE, numbered(i)));
        run(f, append("main"));
    }

    assert_in_range(n_looks, 1, 100 * MANY);
}

/* --- Random changes --- */

static unsigned draw(struct model *m, unsigned n)
{
    return (unsigned)(random_next(&m->random) % n);
}

/* The id of a deleted session cannot be used again. */
static void forget(struct model *m, struct modeled *session)
{
    session->is_present = false;
    (void)snprintf(session->id, sizeof session->id, "s%u", m->ids++); /* It fits. */
}

static struct operation draw_write(struct model *m, struct modeled *session)
{
    unsigned choice = session->is_present ? draw(m, 8) : 0;

    session->is_present = true;
    session->updated_at = m->commands;
    if (choice <= 1) {
        session->user = draw(m, USERS + 1);
        return with_user(choice == 0 ? OPERATION_SESSION_PUT : OPERATION_SESSION_PATCH, session->id,
                         session->user);
    }
    return choice == 2 ? on_session(OPERATION_SESSION_PATCH, session->id) : append(session->id);
}

/* One transaction, which begins with @session. One in four is undone by its last operation. */
static void write_some(struct model *m, struct modeled *session)
{
    struct operation operations[MOST_OPERATIONS + 1];
    struct command command = {.ns = slice_of_string("default"),
                              .is_transaction = true,
                              .n_operations = 1 + draw(m, MOST_OPERATIONS),
                              .operations = operations};
    struct modeled before[SESSIONS];
    bool fails = draw(m, 4) == 0;

    memcpy(before, m->sessions, sizeof before);
    for (unsigned i = 0; i < command.n_operations; i++) {
        operations[i] = draw_write(m, session);
        session = draw(m, 2) == 0 ? session : &m->sessions[draw(m, SESSIONS)];
    }
    if (fails) {
        operations[command.n_operations++] = append("missing");
    }
    (void)state_execute(m->f, &command); /* The lists show what it did. */
    if (fails) {
        memcpy(m->sessions, before, sizeof before);
    }
}

/* The session is saved, but its order of update stays. */
static void touch(struct model *m, const struct modeled *session)
{
    struct operation operation = on_session(OPERATION_SESSION_TOUCH, session->id);

    operation.session.fields.ttl = (struct ttl){TTL_SET, LIMIT_TTL_MS - m->commands};
    run(m->f, operation);
}

/* Its records stay until maintenance or a new session of the same id removes them. */
static void expire(struct model *m, struct modeled *session)
{
    struct operation operation = on_session(OPERATION_SESSION_PATCH, session->id);

    operation.session.fields.ttl = (struct ttl){TTL_SET, TTL_MS};
    run(m->f, operation);
    m->f->now_ms += TTL_MS;
    run(m->f, item_put("clock", "1"));
    session->is_present = false;
}

static void erase(struct model *m, unsigned user)
{
    run(m->f, (struct operation){.kind = OPERATION_USER_ERASE,
                                 .erasure = {.user_id = slice_of_string(users[user])}});
    (void)state_maintain(m->f, 3); /* Any number of steps. */
    for (unsigned i = 0; i < SESSIONS; i++) {
        if (m->sessions[i].user == user) {
            forget(m, &m->sessions[i]);
        }
    }
}

static void change(struct model *m)
{
    struct modeled *session = &m->sessions[draw(m, SESSIONS)];
    unsigned choice = session->is_present ? draw(m, 100) : 99;

    m->commands++;
    if (choice < 5) {
        run(m->f, on_session(OPERATION_SESSION_DELETE, session->id));
        forget(m, session);
    } else if (choice < 10) {
        expire(m, session);
    } else if (choice < 20) {
        touch(m, session);
    } else if (choice < 22) {
        erase(m, draw(m, USERS));
    } else if (choice < 23) {
        state_flush(m->f);
    } else {
        write_some(m, session);
    }
}

/* --- Lists --- */

struct listing {
    const struct model *model;
    enum list_order order;
    unsigned room; /* In the current page. */
    const struct modeled *last;
    bool is_listed[SESSIONS];
};

static bool on_row(void *data, const struct session_row *row)
{
    struct listing *listing = data;
    const struct modeled *sessions = listing->model->sessions;
    unsigned i = 0;

    if (listing->room == 0) {
        return false;
    }
    listing->room--;
    while (i < SESSIONS - 1 && !slice_equals_string(row->id, sessions[i].id)) {
        i++;
    }
    assert_true(slice_equals_string(row->id, sessions[i].id));
    assert_false(listing->is_listed[i]);
    if (listing->last != NULL && listing->last->updated_at != sessions[i].updated_at) {
        assert_int_equal(listing->last->updated_at < sessions[i].updated_at,
                         listing->order == ORDER_ASC);
    }
    listing->is_listed[i] = true;
    listing->last = &sessions[i];
    return true;
}

static void assert_list(struct model *m, unsigned user, enum list_order order)
{
    const struct session_filter filter = {
        .user_id = slice_of_string(users[user]), .sort = SESSION_SORT_UPDATED, .order = order};
    struct listing listing = {.model = m, .order = order};
    uint64_t namespace_id = state_default_id(m->f);
    struct buffer position = BUFFER_EMPTY;

    do {
        listing.room = 1 + draw(m, 3);
        assert_int_equal(
            view_sessions(state_view(m->f), namespace_id, &filter, &position, on_row, &listing),
            STATUS_OK);
        state_view_end(m->f);
    } while (position.size > 0);
    buffer_close(&position);
    for (unsigned i = 0; i < SESSIONS; i++) {
        assert_int_equal(listing.is_listed[i],
                         m->sessions[i].is_present && m->sessions[i].user == user);
    }
}

static void assert_no_entry_is_left_over(struct model *m)
{
    uint64_t entries = 0;

    (void)state_maintain(m->f, LIMIT_MAINTENANCE_RECORDS); /* Any number of steps. */
    for (unsigned i = 0; i < SESSIONS; i++) {
        if (m->sessions[i].is_present) {
            entries += ENTRIES + (m->sessions[i].user == NO_USER ? 0 : ENTRIES_OF_USERS);
        }
    }
    assert_int_equal(state_count(m->f, KEY_SESSION_INDEX), entries);
}

static void lists_have_the_order_of_a_model_while_the_level_rises(void **state)
{
    struct model m = {.f = *state, .random = 1};

    for (unsigned i = 0; i < SESSIONS; i++) {
        forget(&m, &m.sessions[i]);
    }
    raise_level(m.f, FEATURE_LEVEL_STABLE_USER_INDEX - 1);
    for (unsigned step = 0; step < STEPS; step++) {
        if (step == STEPS / 3) {
            raise_level(m.f, FEATURE_LEVEL_STABLE_USER_INDEX);
        }
        change(&m);
        for (unsigned user = 0; user < USERS; user++) {
            assert_list(&m, user, ORDER_ASC);
            assert_list(&m, user, ORDER_DESC);
        }
        if (step % 50 == 49) {
            assert_no_entry_is_left_over(&m);
        }
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(the_entry_of_the_newest_session_stays, state_setup,
                                        state_teardown),
        cmocka_unit_test_setup_teardown(every_update_moves_the_entry_at_an_earlier_level,
                                        state_setup, state_teardown),
        cmocka_unit_test_setup_teardown(updating_all_sessions_of_a_user_takes_linear_work,
                                        state_setup, state_teardown),
        cmocka_unit_test_setup_teardown(updates_between_temporary_sessions_take_linear_work,
                                        state_setup, state_teardown),
        cmocka_unit_test_setup_teardown(lists_have_the_order_of_a_model_while_the_level_rises,
                                        state_setup, state_teardown),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
