/* Frames between peers: each is what it was in earlier releases, and nothing else is taken. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include <cmocka.h>

#include <xxhash.h>

#include "base/core/wire.h"
#include "raft/model/frame.h"
#include "tests/lib/base/golden.h"

#define UUID "0b0ff1ce-0000-4000-8000-000000000001"

static void fill_hello(struct frame_hello *hello)
{
    *hello = (struct frame_hello){
        .protocol = 2,
        .purpose = PURPOSE_CONTROL,
        .identity = IDENTITY_MEMBER,
        .cluster_id = slice_of_string(UUID),
        .id = 0xfedcba9876543210,
        .expected_id = 7,
        .name = slice_of_string("n1"),
        .peer_address = slice_of_string("[::1]:7081"),
        .api_address = slice_of_string("localhost:7080"),
        .version = slice_of_string("0.1.0"),
        .feature_level = 3,
    };
}

static void fill_bootstrap(struct frame_bootstrap *bootstrap)
{
    bootstrap->cluster_id = slice_of_string(UUID);
    bootstrap->n_members = 2;
    for (uint32_t i = 0; i < bootstrap->n_members; i++) {
        bootstrap->members[i] = (struct frame_bootstrap_member){
            .id = i + 1,
            .name = slice_of_string("name"),
            .peer_address = slice_of_string("peer:1"),
            .api_address = slice_of_string("api:2"),
        };
    }
}

/* One frame of each type, with every field set. */
static struct frame example(enum frame_type type)
{
    struct frame frame = {.type = type};

    switch (type) {
    case FRAME_HELLO:
    case FRAME_WELCOME:
        fill_hello(&frame.hello);
        break;
    case FRAME_REFUSED:
        frame.refused.status = STATUS_MISMATCH;
        frame.refused.reason = slice_of_string("another cluster");
        break;
    case FRAME_BOOTSTRAP_PREPARE:
    case FRAME_BOOTSTRAP_PREPARED:
    case FRAME_BOOTSTRAP_COMMIT:
    case FRAME_BOOTSTRAP_COMMITTED:
        fill_bootstrap(&frame.bootstrap);
        break;
    case FRAME_CONDITION_HISTORY:
        frame.condition = (struct frame_condition){.kept_index = 3,
                                                   .seen_index = 4,
                                                   .term = 5,
                                                   .last_index = 6,
                                                   .last_term = 7,
                                                   .configuration_index = 8,
                                                   .is_in_doubt = true,
                                                   .has_set_aside = true,
                                                   .cause = slice_of_string("a cause"),
                                                   .is_repairing = true,
                                                   .settled_index = 9,
                                                   .settled_term = 10,
                                                   .is_forked = true};
        break;
    case FRAME_FORWARD:
        frame.forward.term = 3;
        frame.forward.bundle = slice_of_string("bundle");
        break;
    case FRAME_FORWARD_REFUSED:
        frame.forward_refused =
            (struct frame_forward_refused){.term = 3, .boot = 4, .sequence = 5, .refusal = 2};
        break;
    case FRAME_READ_ASK:
    case FRAME_READ_ANSWER:
    case FRAME_READ_PROBE:
    case FRAME_READ_TERM:
        frame.read = (struct frame_read){.round = 1, .term = 2, .index = 3, .accepted = true};
        break;
    case FRAME_READ_ANSWER_TIMED:
        frame.read =
            (struct frame_read){.round = 1, .term = 2, .index = 3, .accepted = true, .time_ms = 4};
        break;
    case FRAME_STATUS:
    case FRAME_STATUS_STEPS:
        frame.status = (struct frame_status){.wall_ms = 1,
                                             .free_disk_bytes = 2,
                                             .short_of_disk = true,
                                             .term = 3,
                                             .leader_id = 4,
                                             .last_index = 5,
                                             .applied_index = 6,
                                             .storage_full = true,
                                             .time_ms = 7,
                                             .needs_state = true,
                                             .receiving = {8, 9, 10, 11, 13, true},
                                             .feature_level = 12};
        break;
    case FRAME_STATE_ASK:
        frame.state_ask.min_index = 7;
        break;
    case FRAME_STEPS_ASK:
    case FRAME_STEPS:
        frame.steps = (struct frame_steps){.after = 1,
                                           .status = STATUS_NOT_FOUND,
                                           .reason = slice_of_string("a gap"),
                                           .last_index = 2,
                                           .steps = slice_of_string("steps")};
        break;
    case FRAME_STATE_OFFER:
        frame.state_offer = (struct frame_state_offer){.status = STATUS_BUSY,
                                                       .reason = slice_of_string("later"),
                                                       .index = 1,
                                                       .sum = {2, 3},
                                                       .pieces = 4,
                                                       .bytes = 5};
        break;
    case FRAME_STATE_PULL:
        frame.state_pull.piece = 8;
        break;
    case FRAME_STATE_PIECE:
        frame.state_piece = (struct frame_state_piece){
            .piece = 1, .size = 9, .offset = 2, .bytes = slice_of_string("part")};
        break;
    case FRAME_BACKUP_ASK:
        frame.state_ask = (struct frame_state_ask){
            .min_index = 9, .index = 7, .backup = BACKUP_BEGUN, .bytes = 300, .own_index = 4};
        break;
    case FRAME_SURVEY_ASK:
        frame.survey = (struct frame_survey){.number = 7, .question = {.topic = 1, .limit = 360}};
        break;
    case FRAME_SURVEY_ANSWER:
        frame.survey = (struct frame_survey){.number = 7, .report = slice_of_string("report")};
        break;
    case FRAME_DUTIES_RETENTION:
        frame.duties = (struct member_duties){
            .retention_ms = 7,
            .n_targets = 2,
            .targets = {{1, 2, 3, TARGET_ARCHIVE, true}, {4, 5, 6, TARGET_MIRROR, false}},
            .missing_time_zone = "Europe/Kyiv"};
        break;
    case FRAME_BACKLOG:
        frame.waited_ms = 123;
        break;
    case FRAME_LEASES:
        frame.leases.epochs = slice_of_string("12345678");
        break;
    case FRAME_DRAFT_ADD:
    case FRAME_DRAFT_ADDED:
    case FRAME_DRAFT_PARTS:
    case FRAME_DRAFT_KNOWN:
    case FRAME_DRAFT_PULL:
        frame.draft = (struct frame_draft){.number = 1,
                                           .key = {.namespace_id = 2,
                                                   .object_id = 3,
                                                   .session_id = slice_of_string("s1"),
                                                   .id = slice_of_string("e1")},
                                           .version = 4,
                                           .base = 5,
                                           .from = 6,
                                           .n_parts = 7,
                                           .age_ms = 8,
                                           .status = STATUS_MISMATCH,
                                           .is_pulled = true,
                                           .parts = slice_of_string("\"part\"\n")};
        break;
    case FRAME_DRAFTS_LIST:
    case FRAME_STATE_WATCH:
    case FRAME_STATE_WORKING:
        break;
    case FRAME_MARKS:
        frame.marks.n_marks = FRAME_MAX_MARKS;
        for (unsigned i = 0; i < FRAME_MAX_MARKS; i++) {
            frame.marks.marks[i] =
                (struct frame_mark){.index = i + 1, .hash = {i + 100, UINT64_MAX - i}};
        }
        break;
    case FRAME_MESSAGE:
        frame.message = slice_of_string("message");
        break;
    case FRAME_CHANGE_ASK:
    case FRAME_CHANGE_ASK_INVITED:
        frame.change_ask = (struct frame_change_ask){.number = 1,
                                                     .kind = MEMBER_CHANGE_TRANSFER,
                                                     .id = 2,
                                                     .from = 3,
                                                     .wanted = MEMBER_AUTO,
                                                     .is_forced = true,
                                                     .name = slice_of_string("n4"),
                                                     .peer_address = slice_of_string("h:7081"),
                                                     .api_address = slice_of_string("h:7080"),
                                                     .zone = slice_of_string("z"),
                                                     .invitation = slice_of_string("join k 1 n4")};
        break;
    case FRAME_CHANGE_ANSWER:
        frame.change_answer = (struct frame_change_answer){.number = 1,
                                                           .verdict = FRAME_VERDICTS - 1,
                                                           .reason = MEMBER_REASON_BUSY,
                                                           .id = 2,
                                                           .text = slice_of_string("why")};
        break;
    case FRAME_JOIN_OFFER:
    case FRAME_JOIN_OFFER_KEYS: {
        struct frame_bootstrap members;

        fill_bootstrap(&members);
        frame.join_offer = (struct frame_join_offer){.cluster_id = slice_of_string(UUID),
                                                     .id = 1,
                                                     .wall_ms = 2,
                                                     .n_members = members.n_members,
                                                     .authority = slice_of_string("pem")};
        memcpy(frame.join_offer.members, members.members, sizeof members.members);
        break;
    }
    case FRAME_JOIN_ANSWER:
        frame.join_answer = (struct frame_join_answer){.reason = MEMBER_REASON_CLOCK,
                                                       .text = slice_of_string("why")};
        break;
    case FRAME_NONE:
    case FRAME_TYPES:
        fail();
    }
    return frame;
}

static unsigned next_type(unsigned type)
{
    do {
        type++;
    } while (type < FRAME_TYPES && !frame_type_is_known(type));
    return type;
}

/* Give @body, which starts with the type, a header that fits it. */
static void wrap(struct slice body, struct buffer *frame)
{
    wire_put_u32(frame, (uint32_t)body.size);
    wire_put_u64(frame, XXH3_64bits(body.data, body.size));
    buffer_append_slice(frame, body);
}

static enum status decode_body(struct slice body)
{
    struct buffer bytes = BUFFER_EMPTY;
    struct frame frame;
    enum status status;

    wrap(body, &bytes);
    status = frame_decode(buffer_slice(&bytes), &frame, NULL);
    buffer_close(&bytes);
    return status;
}

/* Each field of an example has a value of its own: what is read and written again as the same bytes
 * was read into the right fields. */
static void every_type_is_as_it_was(void **state)
{
    static const char *const names[FRAME_TYPES] = {
        [FRAME_HELLO] = "hello",
        [FRAME_WELCOME] = "welcome",
        [FRAME_REFUSED] = "refused",
        [FRAME_BOOTSTRAP_PREPARE] = "bootstrap_prepare",
        [FRAME_BOOTSTRAP_PREPARED] = "bootstrap_prepared",
        [FRAME_BOOTSTRAP_COMMIT] = "bootstrap_commit",
        [FRAME_BOOTSTRAP_COMMITTED] = "bootstrap_committed",
        [FRAME_FORWARD] = "forward",
        [FRAME_FORWARD_REFUSED] = "forward_refused",
        [FRAME_READ_ASK] = "read_ask",
        [FRAME_READ_ANSWER] = "read_answer",
        [FRAME_READ_PROBE] = "read_probe",
        [FRAME_READ_TERM] = "read_term",
        [FRAME_STATUS] = "status",
        [FRAME_MARKS] = "marks",
        [FRAME_CHANGE_ASK] = "change_ask",
        [FRAME_CHANGE_ANSWER] = "change_answer",
        [FRAME_JOIN_OFFER] = "join_offer",
        [FRAME_JOIN_ANSWER] = "join_answer",
        [FRAME_STATE_ASK] = "state_ask",
        [FRAME_STATE_OFFER] = "state_offer",
        [FRAME_STATE_PULL] = "state_pull",
        [FRAME_STATE_PIECE] = "state_piece",
        [FRAME_READ_ANSWER_TIMED] = "read_answer_timed",
        [FRAME_LEASES] = "leases",
        [FRAME_DRAFT_ADD] = "draft_add",
        [FRAME_DRAFT_ADDED] = "draft_added",
        [FRAME_DRAFT_PARTS] = "draft_parts",
        [FRAME_DRAFT_KNOWN] = "draft_known",
        [FRAME_DRAFT_PULL] = "draft_pull",
        [FRAME_DRAFTS_LIST] = "drafts_list",
        [FRAME_MESSAGE] = "message",
        [FRAME_JOIN_OFFER_KEYS] = "join_offer_keys",
        [FRAME_CHANGE_ASK_INVITED] = "change_ask_invited",
        [FRAME_BACKLOG] = "backlog",
        [FRAME_STEPS_ASK] = "steps_ask",
        [FRAME_STEPS] = "steps",
        [FRAME_STATUS_STEPS] = "status_steps",
        [FRAME_SURVEY_ASK] = "survey_ask",
        [FRAME_SURVEY_ANSWER] = "survey_answer",
        [FRAME_BACKUP_ASK] = "backup_ask",
        [FRAME_STATE_WATCH] = "state_watch",
        [FRAME_STATE_WORKING] = "state_working",
        [FRAME_DUTIES_RETENTION] = "duties_retention",
        [FRAME_CONDITION_HISTORY] = "condition_history",
    };

    (void)state;
    for (unsigned type = FRAME_NONE + 1; type < FRAME_TYPES; type = next_type(type)) {
        struct frame frame = example(type);
        struct buffer bytes = BUFFER_EMPTY;
        struct buffer again = BUFFER_EMPTY;
        struct frame decoded;
        size_t size = 0;

        frame_encode(&frame, &bytes);
        golden_check(names[type], buffer_slice(&bytes));
        assert_int_equal(frame_size(buffer_slice(&bytes), &size), STATUS_OK);
        assert_int_equal(size, bytes.size);
        assert_int_equal(frame_decode(buffer_slice(&bytes), &decoded, NULL), STATUS_OK);
        assert_int_equal(decoded.type, type);
        frame_encode(&decoded, &again);
        assert_true(slice_equals(buffer_slice(&bytes), buffer_slice(&again)));
        buffer_close(&bytes);
        buffer_close(&again);
    }
}

static void the_writer_of_a_draft_follows_its_parts(void **state)
{
    struct frame frame = example(FRAME_DRAFT_PARTS);
    struct buffer bytes = BUFFER_EMPTY;
    struct frame decoded;

    (void)state;
    frame.draft.writer = (struct draft_writer){slice_of_string("t1"), 9, 10};
    frame_encode(&frame, &bytes);
    golden_check("draft_parts-writer", buffer_slice(&bytes));
    assert_int_equal(frame_decode(buffer_slice(&bytes), &decoded, NULL), STATUS_OK);
    assert_true(slice_equals_string(decoded.draft.writer.task_id, "t1"));
    assert_int_equal(decoded.draft.writer.epoch, 9);
    assert_int_equal(decoded.draft.writer.revision, 10);
    buffer_close(&bytes);
}

static void a_frame_has_room_for_all_members(void **state)
{
    struct frame frame = example(FRAME_BOOTSTRAP_PREPARE);
    struct buffer bytes = BUFFER_EMPTY;
    struct frame decoded;

    (void)state;
    for (uint32_t i = 0; i < LIMIT_MEMBERS; i++) {
        frame.bootstrap.members[i] = frame.bootstrap.members[0];
    }
    frame.bootstrap.n_members = LIMIT_MEMBERS;
    frame_encode(&frame, &bytes);
    assert_int_equal(frame_decode(buffer_slice(&bytes), &decoded, NULL), STATUS_OK);
    assert_int_equal(decoded.bootstrap.n_members, LIMIT_MEMBERS);
    buffer_close(&bytes);
}

static void hello_carries_every_field(void **state)
{
    struct frame frame = example(FRAME_HELLO);
    struct buffer bytes = BUFFER_EMPTY;
    struct frame decoded;

    (void)state;
    frame_encode(&frame, &bytes);
    assert_int_equal(frame_decode(buffer_slice(&bytes), &decoded, NULL), STATUS_OK);

    assert_int_equal(decoded.hello.protocol, 2);
    assert_int_equal(decoded.hello.purpose, PURPOSE_CONTROL);
    assert_int_equal(decoded.hello.identity, IDENTITY_MEMBER);
    assert_true(slice_equals_string(decoded.hello.cluster_id, UUID));
    assert_true(decoded.hello.id == 0xfedcba9876543210);
    assert_int_equal(decoded.hello.expected_id, 7);
    assert_true(slice_equals_string(decoded.hello.name, "n1"));
    assert_true(slice_equals_string(decoded.hello.peer_address, "[::1]:7081"));
    assert_true(slice_equals_string(decoded.hello.api_address, "localhost:7080"));
    assert_true(slice_equals_string(decoded.hello.version, "0.1.0"));
    buffer_close(&bytes);
}

static void any_flipped_bit_is_noticed(void **state)
{
    struct frame frame = example(FRAME_FORWARD);
    struct buffer bytes = BUFFER_EMPTY;
    struct frame decoded;

    (void)state;
    frame_encode(&frame, &bytes);
    for (size_t bit = 0; bit < bytes.size * 8; bit++) {
        bytes.data[bit / 8] ^= (uint8_t)(1u << bit % 8);
        assert_int_not_equal(frame_decode(buffer_slice(&bytes), &decoded, NULL), STATUS_OK);
        bytes.data[bit / 8] ^= (uint8_t)(1u << bit % 8);
    }
    buffer_close(&bytes);
}

static void a_body_cut_anywhere_is_refused(void **state)
{
    (void)state;
    for (unsigned type = FRAME_NONE + 1; type < FRAME_TYPES; type = next_type(type)) {
        struct frame frame = example(type);
        struct buffer bytes = BUFFER_EMPTY;
        struct slice body;

        frame_encode(&frame, &bytes);
        body = slice_from(buffer_slice(&bytes), FRAME_HEADER_BYTES);
        assert_int_equal(decode_body(body), STATUS_OK);
        for (size_t size = 0; size < body.size; size++) {
            assert_int_equal(decode_body(slice_of(body.data, size)), STATUS_CORRUPT);
        }
        buffer_append_byte(&bytes, 0);
        body = slice_from(buffer_slice(&bytes), FRAME_HEADER_BYTES);
        assert_int_equal(decode_body(body), STATUS_CORRUPT);
        buffer_close(&bytes);
    }
}

static void an_unknown_or_reserved_type_is_unsupported(void **state)
{
    const uint8_t types[] = {FRAME_NONE, 36, 40, 47, FRAME_TYPES, 255};

    (void)state;
    for (size_t i = 0; i < sizeof types; i++) {
        assert_int_equal(decode_body(slice_of(&types[i], 1)), STATUS_UNSUPPORTED);
    }
}

static void the_size_is_unknown_until_four_bytes_are_there(void **state)
{
    const uint8_t bytes[] = {5, 0, 0, 0};
    size_t size = 1;

    (void)state;
    for (size_t have = 0; have < sizeof bytes; have++) {
        assert_int_equal(frame_size(slice_of(bytes, have), &size), STATUS_OK);
        assert_int_equal(size, 0);
    }
    assert_int_equal(frame_size(slice_of(bytes, sizeof bytes), &size), STATUS_OK);
    assert_int_equal(size, FRAME_HEADER_BYTES + 5);
}

static void a_frame_beyond_the_limit_is_too_large(void **state)
{
    struct buffer bytes = BUFFER_EMPTY;
    size_t size;

    (void)state;
    wire_put_u32(&bytes, LIMIT_FRAME_BYTES - FRAME_HEADER_BYTES);
    assert_int_equal(frame_size(buffer_slice(&bytes), &size), STATUS_OK);
    assert_int_equal(size, LIMIT_FRAME_BYTES);
    wire_set_u32(&bytes, 0, LIMIT_FRAME_BYTES - FRAME_HEADER_BYTES + 1);
    assert_int_equal(frame_size(buffer_slice(&bytes), &size), STATUS_TOO_LARGE);
    wire_set_u32(&bytes, 0, UINT32_MAX);
    assert_int_equal(frame_size(buffer_slice(&bytes), &size), STATUS_TOO_LARGE);
    buffer_close(&bytes);
}

static void assert_piece_refused(const struct frame_state_piece *piece)
{
    struct frame frame = {.type = FRAME_STATE_PIECE, .state_piece = *piece};
    struct buffer bytes = BUFFER_EMPTY;

    frame_encode(&frame, &bytes);
    assert_int_equal(frame_decode(buffer_slice(&bytes), &frame, NULL), STATUS_CORRUPT);
    buffer_close(&bytes);
}

static void a_part_lies_within_its_piece(void **state)
{
    const struct frame_state_piece good = example(FRAME_STATE_PIECE).state_piece;
    struct frame_state_piece piece = good;

    (void)state;
    piece.offset = good.size - (uint32_t)good.bytes.size + 1;
    assert_piece_refused(&piece);
    piece.offset = UINT32_MAX;
    assert_piece_refused(&piece);
    piece = good;
    piece.bytes = slice_of(NULL, 0);
    assert_piece_refused(&piece);
}

static void names_beyond_their_limit_are_refused(void **state)
{
    char name[LIMIT_NAME_BYTES + 2] = {0};
    struct frame frame = example(FRAME_HELLO);
    struct buffer bytes = BUFFER_EMPTY;
    struct frame decoded;

    (void)state;
    memset(name, 'n', LIMIT_NAME_BYTES + 1);
    frame.hello.name = slice_of(name, LIMIT_NAME_BYTES);
    frame_encode(&frame, &bytes);
    assert_int_equal(frame_decode(buffer_slice(&bytes), &decoded, NULL), STATUS_OK);

    buffer_clear(&bytes);
    frame.hello.name = slice_of(name, LIMIT_NAME_BYTES + 1);
    frame_encode(&frame, &bytes);
    assert_int_equal(frame_decode(buffer_slice(&bytes), &decoded, NULL), STATUS_CORRUPT);

    buffer_clear(&bytes);
    frame.hello.name = slice_of("a\0b", 3); /* Would be another name as a C string. */
    frame_encode(&frame, &bytes);
    assert_int_equal(frame_decode(buffer_slice(&bytes), &decoded, NULL), STATUS_CORRUPT);
    buffer_close(&bytes);
}

static enum status encode_and_decode(const struct frame *frame)
{
    struct buffer bytes = BUFFER_EMPTY;
    struct frame decoded;
    enum status status;

    frame_encode(frame, &bytes);
    status = frame_decode(buffer_slice(&bytes), &decoded, NULL);
    buffer_close(&bytes);
    return status;
}

/* A node stores them as JSON before it has joined or formed a cluster. */
static void names_that_are_not_utf8_are_refused(void **state)
{
    const struct slice invalid = slice_of_string("0b0ff1ce-0000-4000-8000-00000000000\xff");
    struct frame hello = example(FRAME_WELCOME);
    struct frame offer = example(FRAME_JOIN_OFFER);
    struct slice *const names[] = {&offer.join_offer.cluster_id, &offer.join_offer.members[0].name,
                                   &offer.join_offer.members[0].peer_address,
                                   &offer.join_offer.members[0].api_address};

    (void)state;
    hello.hello.api_address = invalid;
    assert_int_equal(encode_and_decode(&hello), STATUS_CORRUPT);

    for (size_t i = 0; i < sizeof names / sizeof *names; i++) {
        offer = example(FRAME_JOIN_OFFER);
        *names[i] = invalid;
        assert_int_equal(encode_and_decode(&offer), STATUS_CORRUPT);
    }
}

static void a_message_leaves_room_for_its_nul(void **state)
{
    struct frame frame = example(FRAME_CHANGE_ANSWER);
    char text[ERROR_MAX_TEXT];

    (void)state;
    memset(text, 0xc3, sizeof text); /* It need not be UTF-8. */
    frame.change_answer.text = slice_of(text, sizeof text - 1);
    assert_int_equal(encode_and_decode(&frame), STATUS_OK);

    frame.change_answer.text = slice_of(text, sizeof text);
    assert_int_equal(encode_and_decode(&frame), STATUS_CORRUPT);
}

static void a_flag_is_zero_or_one(void **state)
{
    struct frame frame = example(FRAME_READ_ANSWER);
    struct buffer bytes = BUFFER_EMPTY;

    (void)state;
    frame_encode(&frame, &bytes);
    bytes.data[bytes.size - 1] = 2;
    assert_int_equal(decode_body(slice_from(buffer_slice(&bytes), FRAME_HEADER_BYTES)),
                     STATUS_CORRUPT);
    buffer_close(&bytes);
}

static void frames_can_follow_each_other_in_one_buffer(void **state)
{
    struct frame first = example(FRAME_STATUS);
    struct frame second = example(FRAME_REFUSED);
    struct buffer bytes = BUFFER_EMPTY;
    struct frame decoded;
    size_t size;

    (void)state;
    frame_encode(&first, &bytes);
    frame_encode(&second, &bytes);

    assert_int_equal(frame_size(buffer_slice(&bytes), &size), STATUS_OK);
    assert_int_equal(frame_decode(slice_of(bytes.data, size), &decoded, NULL), STATUS_OK);
    assert_int_equal(decoded.type, FRAME_STATUS);
    assert_int_equal(frame_decode(slice_from(buffer_slice(&bytes), size), &decoded, NULL),
                     STATUS_OK);
    assert_int_equal(decoded.refused.status, STATUS_MISMATCH);
    buffer_close(&bytes);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(every_type_is_as_it_was),
        cmocka_unit_test(the_writer_of_a_draft_follows_its_parts),
        cmocka_unit_test(a_frame_has_room_for_all_members),
        cmocka_unit_test(hello_carries_every_field),
        cmocka_unit_test(any_flipped_bit_is_noticed),
        cmocka_unit_test(a_body_cut_anywhere_is_refused),
        cmocka_unit_test(an_unknown_or_reserved_type_is_unsupported),
        cmocka_unit_test(the_size_is_unknown_until_four_bytes_are_there),
        cmocka_unit_test(a_frame_beyond_the_limit_is_too_large),
        cmocka_unit_test(a_part_lies_within_its_piece),
        cmocka_unit_test(names_beyond_their_limit_are_refused),
        cmocka_unit_test(names_that_are_not_utf8_are_refused),
        cmocka_unit_test(a_message_leaves_room_for_its_nul),
        cmocka_unit_test(a_flag_is_zero_or_one),
        cmocka_unit_test(frames_can_follow_each_other_in_one_buffer),
    };

    golden_open("frames.txt");
    return cmocka_run_group_tests(tests, NULL, NULL) + golden_close();
}
