/* The floor: buffers, the wire form, errors, the queue and the mailbox. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <unistd.h>

#include <cmocka.h>
#include <jansson.h>

#include "base/core/buffer.h"
#include "base/os/clock.h"
#include "base/core/error.h"
#include "base/core/heap.h"
#include "base/text/hex.h"
#include "base/os/log.h"
#include "base/os/mailbox.h"
#include "base/core/pace.h"
#include "base/text/percent.h"
#include "base/core/queue.h"
#include "base/text/uuid.h"
#include "base/core/wire.h"
#include "tests/lib/base/scratch.h"

static void buffer_keeps_what_was_appended_while_it_grows(void **state)
{
    struct buffer buffer = BUFFER_EMPTY;

    (void)state;
    for (unsigned i = 0; i < 1000; i++) {
        buffer_append_byte(&buffer, (uint8_t)i);
    }
    buffer_consume(&buffer, 500);

    assert_int_equal(buffer.size, 500);
    for (unsigned i = 0; i < 500; i++) {
        assert_int_equal(buffer.data[i], (uint8_t)(i + 500));
    }
    buffer_close(&buffer);
}

static void wire_reads_back_what_it_wrote(void **state)
{
    struct buffer buffer = BUFFER_EMPTY;
    struct wire_reader reader;

    (void)state;
    wire_put_u8(&buffer, 0xfe);
    wire_put_u16(&buffer, 0xfedc);
    wire_put_u32(&buffer, 0xfedcba98);
    wire_put_u64(&buffer, 0xfedcba9876543210);
    wire_put_bytes(&buffer, slice_of_string("abc"));

    reader = wire_reader_of(buffer_slice(&buffer));
    assert_int_equal(wire_get_u8(&reader), 0xfe);
    assert_int_equal(wire_get_u16(&reader), 0xfedc);
    assert_int_equal(wire_get_u32(&reader), 0xfedcba98);
    assert_true(wire_get_u64(&reader) == 0xfedcba9876543210);
    assert_true(slice_equals_string(wire_get_bytes(&reader), "abc"));
    assert_int_equal(wire_done(&reader), STATUS_OK);
    buffer_close(&buffer);
}

static void wire_refuses_every_cut_of_what_it_wrote(void **state)
{
    struct buffer buffer = BUFFER_EMPTY;

    (void)state;
    wire_put_u32(&buffer, 7);
    wire_put_bytes(&buffer, slice_of_string("abc"));
    for (size_t size = 0; size < buffer.size; size++) {
        struct wire_reader reader = wire_reader_of(slice_of(buffer.data, size));

        (void)wire_get_u32(&reader); /* What is left out shows at the end. */
        (void)wire_get_bytes(&reader);
        assert_int_equal(wire_done(&reader), STATUS_CORRUPT);
    }
    buffer_close(&buffer);
}

static void error_prefix_puts_the_outer_story_first(void **state)
{
    struct error error;

    (void)state;
    (void)error_set(&error, STATUS_DISK_FULL, "could not write \"%s\": disk full", "a");
    assert_int_equal(error_prefix(&error, "could not open store"), STATUS_DISK_FULL);
    assert_string_equal(error.text, "could not open store: could not write \"a\": disk full");
}

struct element {
    int number;
    struct link link;
};

static void queue_gives_elements_in_order(void **state)
{
    struct element elements[3] = {{.number = 1}, {.number = 2}, {.number = 3}};
    struct queue one;
    struct queue two;

    (void)state;
    queue_init(&one);
    queue_init(&two);
    queue_push(&one, &elements[1].link);
    queue_push_front(&one, &elements[0].link);
    queue_push(&two, &elements[2].link);
    queue_append(&one, &two);

    assert_true(queue_is_empty(&two));
    for (int i = 0; i < 3; i++) {
        assert_int_equal(CONTAINER_OF(queue_pop(&one), struct element, link)->number, i + 1);
    }
    assert_null(queue_pop(&one));
}

static void log_limit_holds_back_a_flood(void **state)
{
    struct log_limit limit = {0};
    int written = 0;

    (void)state;
    for (int i = 0; i < 100; i++) {
        written += log_limit_allows(&limit, 5000);
    }
    assert_int_equal(written, LOG_BURST);
    assert_int_equal(limit.held_back, 100 - LOG_BURST);
    assert_true(log_limit_allows(&limit, 6000));
}

/* Paths and peers may bring any bytes. */
static void a_line_of_the_log_is_json_whatever_it_says(void **state)
{
    static const char told[] = "m\xfc \"M\xc3\xbcller\\\n\x1b\xc2\x9b";
    static const char read_back[] = "m\xef\xbf\xbd \"M\xc3\xbcller\\\n\x1b\xc2\x9b";
    int kept = dup(STDERR_FILENO);
    int file = scratch_file();
    char line[512];
    ssize_t size;
    json_t *object;

    (void)state;
    assert_int_equal(dup2(file, STDERR_FILENO), STDERR_FILENO);
    log_configure(LOG_INFO, LOG_FORMAT_JSON);
    log_info("test", "%s", told);
    assert_int_equal(dup2(kept, STDERR_FILENO), STDERR_FILENO);
    size = pread(file, line, sizeof line, 0);

    assert_true(size > 0);
    object = json_loadb(line, (size_t)size, 0, NULL);
    assert_string_equal(json_string_value(json_object_get(object, "msg")), read_back);
    json_decref(object);
    assert_int_equal(close(file), 0);
    assert_int_equal(close(kept), 0);
}

static void a_pace_is_kept_by_pieces_of_all_sizes(void **state)
{
    static const uint64_t sizes[] = {1, 4096, 300000, 5000000};

    (void)state;
    for (unsigned i = 0; i < sizeof sizes / sizeof sizes[0]; i++) {
        struct pace pace = pace_of(1000000, 5000);
        uint64_t spent = 0;

        for (uint64_t now_ms = 5000; now_ms < 5000 + 60000; now_ms++) {
            while (pace_allows(&pace, now_ms)) {
                assert_int_equal(pace_wait_ms(&pace), 0);
                pace_spend(&pace, sizes[i]);
                spent += sizes[i];
            }
        }
        assert_in_range(spent, 60000000 - 2000, 60000000 + sizes[i]);
    }
}

static void a_pace_that_was_not_used_comes_back_as_a_short_burst(void **state)
{
    struct pace pace = pace_of(1000, 0);
    const uint64_t later_ms = 1ull << 50;
    unsigned n = 0;

    (void)state;
    while (pace_allows(&pace, later_ms)) {
        pace_spend(&pace, 1);
        n++;
    }
    assert_int_equal(n, PACE_BURST_MS);
}

static void a_debt_tells_how_long_it_lasts(void **state)
{
    struct pace pace = pace_of(1, 0);
    uint64_t end_ms;

    (void)state;
    assert_false(pace_allows(&pace, 0));
    assert_true(pace_allows(&pace, pace_wait_ms(&pace)));
    pace_spend(&pace, 500000);
    assert_false(pace_allows(&pace, 1000000));
    end_ms = 1000000 + pace_wait_ms(&pace);
    assert_false(pace_allows(&pace, end_ms - 1));
    assert_true(pace_allows(&pace, end_ms));
}

struct note {
    struct message message;
    int *last;
    int number;
};

static void on_note(struct message *message)
{
    struct note *note = (struct note *)message;

    assert_int_equal(*note->last + 1, note->number);
    *note->last = note->number;
}

static void *post_notes(void *data)
{
    struct note *notes = data;

    for (int i = 0; i < 1000; i++) {
        mailbox_post((struct mailbox *)(void *)notes[1000].last, &notes[i].message);
    }
    return NULL;
}

static void mailbox_delivers_in_order_from_another_thread(void **state)
{
    static struct note notes[1001];
    struct mailbox mailbox;
    uv_loop_t loop;
    pthread_t thread;
    int last = 0;

    (void)state;
    assert_int_equal(uv_loop_init(&loop), 0);
    assert_int_equal(mailbox_init(&mailbox, &loop, NULL), STATUS_OK);
    for (int i = 0; i < 1000; i++) {
        notes[i] = (struct note){.message.deliver = on_note, .last = &last, .number = i + 1};
    }
    notes[1000].last = (int *)(void *)&mailbox;

    assert_int_equal(pthread_create(&thread, NULL, post_notes, notes), 0);
    while (last < 1000) {
        uv_run(&loop, UV_RUN_ONCE);
    }
    assert_int_equal(pthread_join(thread, NULL), 0);

    mailbox_close(&mailbox, NULL);
    uv_run(&loop, UV_RUN_DEFAULT);
    assert_int_equal(uv_loop_close(&loop), 0);
}

/* --- Clocks --- */

struct waiting {
    pthread_mutex_t mutex;
    pthread_cond_t condition;
    bool is_told;
};

static void *tell(void *data)
{
    struct waiting *waiting = data;

    assert_int_equal(pthread_mutex_lock(&waiting->mutex), 0);
    waiting->is_told = true;
    assert_int_equal(pthread_cond_signal(&waiting->condition), 0);
    assert_int_equal(pthread_mutex_unlock(&waiting->mutex), 0);
    return NULL;
}

static void a_condition_ends_with_its_signal_or_its_time(void **state)
{
    struct waiting waiting = {.mutex = PTHREAD_MUTEX_INITIALIZER};
    uint64_t before_ns = clock_ns();
    pthread_t thread;

    (void)state;
    clock_condition_init(&waiting.condition);
    assert_int_equal(pthread_mutex_lock(&waiting.mutex), 0);
    while (clock_condition_wait_ms(&waiting.condition, &waiting.mutex, 5)) { /* For no reason. */
    }
    assert_true(clock_ns() - before_ns >= 5000000);
    assert_false(clock_condition_wait(&waiting.condition, &waiting.mutex, before_ns));

    assert_int_equal(pthread_create(&thread, NULL, tell, &waiting), 0);
    while (!waiting.is_told) {
        assert_true(clock_condition_wait(&waiting.condition, &waiting.mutex, UINT64_MAX));
    }
    assert_int_equal(pthread_mutex_unlock(&waiting.mutex), 0);
    assert_int_equal(pthread_join(thread, NULL), 0);
    assert_int_equal(pthread_cond_destroy(&waiting.condition), 0);
    assert_true(clock_wall_ms() > 1767225600000); /* 2026 */
}

static void uuids_are_random_or_sorted_by_time(void **state)
{
    char texts[4][UUID_TEXT_BYTES + 1];

    (void)state;
    uuid_make(texts[0]);
    uuid_make(texts[1]);
    assert_int_equal(strlen(texts[0]), UUID_TEXT_BYTES);
    assert_int_equal(texts[0][14], '4');
    assert_non_null(strchr("89ab", texts[0][19]));
    assert_string_not_equal(texts[0], texts[1]);

    uuid_make_ordered(1700000000000, texts[0]);
    uuid_make_ordered(1700000000001, texts[1]);
    uuid_make_ordered(1700000000001, texts[2]);
    assert_int_equal(strncmp(texts[0], "018bcfe5-6800-7", 15), 0);
    assert_non_null(strchr("89ab", texts[0][19]));
    assert_true(strcmp(texts[0], texts[1]) < 0);
    assert_string_not_equal(texts[1], texts[2]);
}

static void hex_reads_back_what_it_wrote(void **state)
{
    char number[HEX_NUMBER_BYTES];
    static const char *const bad[] = {"", "00ff", "00ff7", "00ff7g", "00ff7f0", " 0ff7f"};
    const uint8_t bytes[] = {0x00, 0xff, 0x7f};
    uint8_t read[sizeof bytes];
    char text[2 * sizeof bytes + 1];

    (void)state;
    hex_text(bytes, sizeof bytes, text);
    assert_string_equal(text, "00ff7f");
    assert_true(hex_read(text, read, sizeof read));
    assert_memory_equal(read, bytes, sizeof bytes);
    assert_true(hex_read("00FF7F", read, sizeof read));
    for (size_t i = 0; i < sizeof bad / sizeof bad[0]; i++) {
        assert_false(hex_read(bad[i], read, sizeof read));
    }
    hex_number(0x0123456789abcdef, number);
    assert_string_equal(number, "0123456789abcdef");
    hex_number(7, number);
    assert_string_equal(number, "0000000000000007");
}

static void percent_reads_back_what_it_wrote(void **state)
{
    static const char *const bad[] = {"%", "%4", "%4g", "a%"};
    const struct slice text = slice_of("a/\0 +%\xff~", 8);
    struct buffer encoded = BUFFER_EMPTY;
    struct buffer decoded = BUFFER_EMPTY;

    (void)state;
    percent_encode(text, PERCENT_UNRESERVED "/", &encoded);
    assert_true(slice_equals_string(buffer_slice(&encoded), "a/%00%20%2B%25%FF~"));
    assert_true(percent_decode(buffer_slice(&encoded), true, &decoded));
    assert_true(slice_equals(buffer_slice(&decoded), text));

    buffer_clear(&decoded);
    assert_true(percent_decode(slice_of_string("+"), false, &decoded));
    assert_true(percent_decode(slice_of_string("+%2b"), true, &decoded));
    assert_true(slice_equals_string(buffer_slice(&decoded), "+ +"));
    for (size_t i = 0; i < sizeof bad / sizeof bad[0]; i++) {
        assert_false(percent_decode(slice_of_string(bad[i]), false, &decoded));
    }
    buffer_close(&encoded);
    buffer_close(&decoded);
}

/* Against a plain array: what is added and removed in any order comes out sorted. */
static void heap_gives_the_smallest_whatever_leaves(void **state)
{
    enum { N = 500 };
    struct heap heap = {0};
    struct heap_node nodes[N];
    bool is_inside[N] = {false};
    uint64_t random = 7;

    (void)state;
    for (unsigned step = 0; step < 100000; step++) {
        unsigned i;
        uint64_t smallest = UINT64_MAX;

        random = random * 6364136223846793005u + 1442695040888963407u;
        i = (unsigned)(random >> 33) % N;
        if (is_inside[i]) {
            heap_remove(&heap, &nodes[i]);
        } else {
            heap_add(&heap, &nodes[i], random >> 54);
        }
        is_inside[i] = !is_inside[i];
        for (i = 0; i < N && step % 50 == 0; i++) {
            smallest = is_inside[i] && nodes[i].key < smallest ? nodes[i].key : smallest;
        }
        if (step % 50 == 0) {
            assert_true(heap.first == NULL ? smallest == UINT64_MAX : heap.first->key == smallest);
        }
    }
    for (uint64_t last = 0; heap.first != NULL;) {
        assert_true(heap.first->key >= last);
        last = heap.first->key;
        heap_remove(&heap, heap.first);
    }
}

static void the_rest_of_an_empty_slice_without_data_is_empty(void **state)
{
    struct slice rest = slice_from(slice_of(NULL, 0), 0);

    (void)state;
    assert_null(rest.data);
    assert_int_equal(rest.size, 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(heap_gives_the_smallest_whatever_leaves),
        cmocka_unit_test(a_condition_ends_with_its_signal_or_its_time),
        cmocka_unit_test(buffer_keeps_what_was_appended_while_it_grows),
        cmocka_unit_test(wire_reads_back_what_it_wrote),
        cmocka_unit_test(wire_refuses_every_cut_of_what_it_wrote),
        cmocka_unit_test(uuids_are_random_or_sorted_by_time),
        cmocka_unit_test(hex_reads_back_what_it_wrote),
        cmocka_unit_test(percent_reads_back_what_it_wrote),
        cmocka_unit_test(error_prefix_puts_the_outer_story_first),
        cmocka_unit_test(queue_gives_elements_in_order),
        cmocka_unit_test(log_limit_holds_back_a_flood),
        cmocka_unit_test(a_line_of_the_log_is_json_whatever_it_says),
        cmocka_unit_test(a_pace_is_kept_by_pieces_of_all_sizes),
        cmocka_unit_test(a_pace_that_was_not_used_comes_back_as_a_short_burst),
        cmocka_unit_test(a_debt_tells_how_long_it_lasts),
        cmocka_unit_test(mailbox_delivers_in_order_from_another_thread),
        cmocka_unit_test(the_rest_of_an_empty_slice_without_data_is_empty),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
