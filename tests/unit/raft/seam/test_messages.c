/* libraft's messages: each is read as it was written, and as nodes have sent it since. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "raft/seam/messages.h"
#include "tests/lib/base/golden.h"

#define ENTRIES 3u

static char first[] = "12345678";
static char second[] = "1234567890123456";
static char address[] = "0000000000000007";

static struct raft_entry entries[ENTRIES] = {
    {.term = 3, .type = RAFT_COMMAND, .buf = {.base = first, .len = 8}},
    {.term = 4, .type = RAFT_BARRIER, .buf = {.base = first, .len = 8}},
    {.term = 5, .type = RAFT_CHANGE, .buf = {.base = second, .len = 16}},
};

static struct raft_message append_of(unsigned n_entries)
{
    return (struct raft_message){.type = RAFT_APPEND_ENTRIES,
                                 .append_entries = {.version = 1,
                                                    .term = 6,
                                                    .prev_log_index = 7,
                                                    .prev_log_term = 2,
                                                    .leader_commit = 8,
                                                    .entries = entries,
                                                    .n_entries = n_entries}};
}

static void check(const char *name, const struct raft_message *message)
{
    struct buffer bytes = BUFFER_EMPTY;
    struct buffer again = BUFFER_EMPTY;
    struct raft_message decoded;
    unsigned entry = 0;

    assert_true(message_encode(message, &entry, &bytes));
    golden_check(name, buffer_slice(&bytes));
    assert_int_equal(message_decode(buffer_slice(&bytes), &decoded), STATUS_OK);
    entry = 0;
    assert_true(message_encode(&decoded, &entry, &again));
    assert_true(slice_equals(buffer_slice(&bytes), buffer_slice(&again)));
    message_close(&decoded);
    for (size_t size = 0; size < bytes.size; size++) {
        assert_int_equal(message_decode(slice_of(bytes.data, size), &decoded), STATUS_CORRUPT);
    }
    buffer_close(&bytes);
    buffer_close(&again);
}

static void each_kind_is_as_it_was(void **state)
{
    struct raft_server server = {.id = 7, .role = RAFT_VOTER, .address = address};
    const struct raft_message append = append_of(ENTRIES);
    const struct raft_message heartbeat = append_of(0);
    const struct raft_message appended = {.type = RAFT_APPEND_ENTRIES_RESULT,
                                          .append_entries_result = {.version = 1,
                                                                    .term = 2,
                                                                    .rejected = 3,
                                                                    .last_log_index = 4,
                                                                    .features = 5,
                                                                    .capacity = 6}};
    const struct raft_message vote = {.type = RAFT_REQUEST_VOTE,
                                      .request_vote = {.version = 1,
                                                       .term = 2,
                                                       .candidate_id = 3,
                                                       .last_log_index = 4,
                                                       .last_log_term = 5,
                                                       .disrupt_leader = true}};
    const struct raft_message voted = {
        .type = RAFT_REQUEST_VOTE_RESULT,
        .request_vote_result = {
            .version = 1, .term = 2, .pre_vote = true, .features = 3, .capacity = 4}};
    const struct raft_message install = {.type = RAFT_INSTALL_SNAPSHOT,
                                         .install_snapshot = {.version = 1,
                                                              .term = 2,
                                                              .last_index = 3,
                                                              .last_term = 4,
                                                              .conf = {.servers = &server, .n = 1},
                                                              .conf_index = 5,
                                                              .data = {.base = first, .len = 8}}};
    const struct raft_message timeout = {
        .type = RAFT_TIMEOUT_NOW,
        .timeout_now = {.version = 1, .term = 2, .last_log_index = 3, .last_log_term = 4}};

    (void)state;
    check("raft_append_entries", &append);
    check("raft_heartbeat", &heartbeat);
    check("raft_append_entries_result", &appended);
    check("raft_request_vote", &vote);
    check("raft_request_vote_result", &voted);
    check("raft_install_snapshot", &install);
    check("raft_timeout_now", &timeout);
}

/* Each part follows from the one before, as if libraft had sent it so. */
static void many_entries_are_more_than_one_message(void **state)
{
    size_t size = 3u << 20;
    char *large = calloc(1, size);
    struct raft_entry many[ENTRIES];
    struct raft_message message = append_of(ENTRIES);
    unsigned entry = 0;

    (void)state;
    assert_non_null(large);
    for (unsigned i = 0; i < ENTRIES; i++) {
        many[i] = (struct raft_entry){
            .term = i + 3, .type = RAFT_COMMAND, .buf = {.base = large, .len = size}};
    }
    message.append_entries.entries = many;
    for (unsigned i = 0; i < ENTRIES; i++) {
        struct buffer bytes = BUFFER_EMPTY;
        struct raft_message part;

        assert_int_equal(message_encode(&message, &entry, &bytes), i == ENTRIES - 1);
        assert_int_equal(entry, i + 1);
        assert_int_equal(message_decode(buffer_slice(&bytes), &part), STATUS_OK);
        assert_int_equal(part.append_entries.n_entries, 1);
        assert_int_equal(part.append_entries.prev_log_index, 7 + i);
        assert_int_equal(part.append_entries.prev_log_term, i + 2);
        assert_int_equal(part.append_entries.entries[0].buf.len, size);
        message_close(&part);
        buffer_close(&bytes);
    }
    free(large);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(each_kind_is_as_it_was),
        cmocka_unit_test(many_entries_are_more_than_one_message),
    };
    int failed;

    golden_open("messages.txt");
    failed = cmocka_run_group_tests(tests, NULL, NULL);
    return failed + golden_close();
}
