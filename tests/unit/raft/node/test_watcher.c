/* How the watcher ends a drain from before the start, with a fake node that is drained and behind.
 * Real nodes are in tests/faults/test_state_transfer.c. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "raft/node/node.h"
#include "raft/node/watcher.h"
#include "tests/lib/base/patience.h"

#define LOOKS 6

/* Except for the atomics, only the watcher's thread uses it until that has stopped. */
static struct {
    atomic_uint looks;
    atomic_bool owns_drain;
    struct submission *announcement;
    struct member_change *undrain; /* In flight. */
    unsigned n_announcements;
    unsigned n_undrains;
} fake;

void fake_status(struct node *node, struct node_status *status) __asm__("__wrap_node_status");
enum status fake_submit(struct node *node,
                        struct submission *submission) __asm__("__wrap_node_submit");
enum status fake_change(struct node *node,
                        struct member_change *change) __asm__("__wrap_node_change");
enum status fake_read(struct members *members, struct view *view, struct store *store,
                      struct error *error) __asm__("__wrap_members_read");
bool fake_say(struct members *members, const struct member_row *row) __asm__("__wrap_members_say");
bool fake_is_drained(struct members *members, uint64_t id) __asm__("__wrap_members_is_drained");
enum status fake_statistics(struct store *store, struct store_statistics *statistics,
                            struct error *error) __asm__("__wrap_store_statistics");
void fake_save(struct known_places *places) __asm__("__wrap_known_places_save");

/* The node finds its leader first, and learns one look later that it needs the state. */
void fake_status(struct node *node, struct node_status *status)
{
    (void)node;
    status->leader_id = 2;
    status->causes = atomic_load(&fake.looks) == 0 ? NODE_CAUSE_BEHIND : NODE_CAUSE_NEEDS_STATE;
}

enum status fake_submit(struct node *node, struct submission *submission)
{
    (void)node;
    fake.announcement = submission;
    fake.n_announcements++;
    return STATUS_OK;
}

enum status fake_change(struct node *node, struct member_change *change)
{
    (void)node;
    fake.undrain = change;
    fake.n_undrains += change->kind == MEMBER_CHANGE_UNDRAIN ? 1 : 0;
    return STATUS_OK;
}

enum status fake_read(struct members *members, struct view *view, struct store *store,
                      struct error *error)
{
    (void)members;
    (void)view;
    (void)store;
    (void)error;
    return STATUS_OK;
}

bool fake_say(struct members *members, const struct member_row *row)
{
    (void)members;
    (void)row;
    return true;
}

bool fake_is_drained(struct members *members, uint64_t id)
{
    (void)members;
    (void)id;
    return true;
}

enum status fake_statistics(struct store *store, struct store_statistics *statistics,
                            struct error *error)
{
    (void)store;
    (void)error;
    *statistics = (struct store_statistics){0};
    return STATUS_OK;
}

void fake_save(struct known_places *places)
{
    (void)places;
}

static void answer(struct node_request *request, enum status status)
{
    request->status = status;
    request->message.deliver(&request->message);
}

/* The leader is slow to answer the first request, and refuses it. It confirms the second. */
static void on_look(void *data)
{
    (void)data;
    if (atomic_load(&fake.looks) >= 2 && fake.undrain != NULL) {
        answer(&fake.undrain->base, fake.n_undrains == 1 ? STATUS_BUSY : STATUS_OK);
        fake.undrain = NULL;
    }
    atomic_fetch_add(&fake.looks, 1);
}

/* Otherwise the restart with the received state would end a drain from during the transfer. */
static void an_announcement_without_a_result_does_not_delay_the_end_of_a_drain(void **state)
{
    static const char *const no_files[] = {NULL};
    const struct slice text = slice_of_string("n1");
    const struct watcher_options options = {
        .directory = ".",
        .self = {.id = 1, .name = text, .peer_address = text, .api_address = text},
        .files = no_files,
        .owns_drain = &fake.owns_drain,
        .on_look = on_look,
    };
    struct patience patience = patience_start();
    struct watcher *watcher;

    (void)state;
    assert_int_equal(watcher_open(&options, &watcher, NULL), STATUS_OK);
    while (atomic_load(&fake.looks) < LOOKS) {
        assert_true(patience_pause(&patience, 0));
    }
    watcher_stop(watcher);
    assert_int_equal(fake.n_announcements, 1);
    assert_int_equal(fake.n_undrains, 2);
    assert_true(atomic_load(&fake.owns_drain));

    answer(&fake.announcement->base, STATUS_CLOSED);
    watcher_close(watcher);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(an_announcement_without_a_result_does_not_delay_the_end_of_a_drain),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
