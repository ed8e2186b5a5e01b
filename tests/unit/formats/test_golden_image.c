/* Images of earlier releases are read, and written as they were. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "storage/kv/record.h"
#include "storage/snapshot/image.h"
#include "tests/lib/base/golden.h"

#define TEXT(literal) slice_of(literal, sizeof(literal) - 1)

/* An image of two records, in a block that does not get smaller, or of a longer one that does. */
struct content {
    unsigned n_records;
    struct slice keys[2];
    struct slice payloads[2];
};

static struct content small_content(void)
{
    return (struct content){2, {TEXT("a"), TEXT("b")}, {TEXT("first"), TEXT("second")}};
}

static struct content long_content(void)
{
    static const char text[200] = {0};

    return (struct content){1, {TEXT("a")}, {slice_of(text, sizeof text)}};
}

static void write_image(const struct content *content, struct buffer *image)
{
    struct image_facts facts = {.cluster_id = "01234567-89ab-cdef-0123-456789abcdef",
                                .state = {1, 2, 3, 4, 5, {0, 0}}};
    struct image_writer *writer;
    struct image_totals totals;

    for (unsigned i = 0; i < content->n_records; i++) {
        record_hash_add(facts.state.hash, content->keys[i], content->payloads[i]);
    }
    writer = image_writer_open(&facts, image);
    for (unsigned i = 0; i < content->n_records; i++) {
        image_writer_add(writer, content->keys[i], content->payloads[i], image);
    }
    image_writer_finish(writer, image, &totals);
    image_writer_close(writer);
}

/* The next record is the one that was written. */
static enum status on_record(void *data, struct slice key, struct slice payload,
                             struct error *error)
{
    struct content *rest = data;

    (void)error;
    assert_true(rest->n_records > 0);
    assert_true(slice_equals(key, rest->keys[0]));
    assert_true(slice_equals(payload, rest->payloads[0]));
    rest->keys[0] = rest->keys[1];
    rest->payloads[0] = rest->payloads[1];
    rest->n_records--;
    return STATUS_OK;
}

/* Feed the next piece, and take it off @image. */
static void feed(struct image_reader *reader, struct slice *image, struct content *rest)
{
    struct image_piece piece;
    struct error error;

    assert_int_equal(image_piece_look(*image, &piece, &error), STATUS_OK);
    assert_int_equal(
        image_reader_feed(reader, slice_of(image->data, piece.size), on_record, rest, &error),
        STATUS_OK);
    *image = slice_from(*image, piece.size);
}

/* Header, block and trailer. */
static void read_image(struct slice image, struct content rest)
{
    struct image_reader *reader = image_reader_open();
    const struct state *state;

    for (unsigned i = 0; i < 3; i++) {
        feed(reader, &image, &rest);
    }
    assert_true(image_reader_is_done(reader));
    assert_int_equal(rest.n_records, 0);
    assert_int_equal(image.size, 0);
    assert_string_equal(image_reader_facts(reader)->cluster_id,
                        "01234567-89ab-cdef-0123-456789abcdef");
    state = &image_reader_facts(reader)->state;
    assert_int_equal(state->revision, 1);
    assert_int_equal(state->next_object_id, 2);
    assert_int_equal(state->time_ms, 3);
    assert_int_equal(state->applied_index, 4);
    assert_int_equal(state->applied_term, 5);
    image_reader_close(reader);
}

static void image_is_as_it_was(void **state)
{
    struct content content = small_content();
    struct buffer image = BUFFER_EMPTY;

    (void)state;
    write_image(&content, &image);
    golden_check("image", buffer_slice(&image));
    read_image(golden_sample("image"), content);
    buffer_close(&image);
}

static void compressed_image_is_read(void **state)
{
    struct content content = long_content();
    struct buffer image = BUFFER_EMPTY;

    (void)state;
    write_image(&content, &image);
    golden_keep("image-compressed", buffer_slice(&image));
    read_image(golden_sample("image-compressed"), content);
    buffer_close(&image);
}

/* What an import keeps to go on after a restart. */
static void reading_goes_on_where_it_stood(void **state)
{
    struct slice image = golden_sample("image");
    struct image_reader *reader = image_reader_open();
    struct content rest = small_content();
    struct buffer position = BUFFER_EMPTY;

    (void)state;
    feed(reader, &image, &rest);
    feed(reader, &image, &rest);
    image_reader_save(reader, &position);
    golden_check("position", buffer_slice(&position));
    buffer_close(&position);
    image_reader_close(reader);

    reader = image_reader_open();
    assert_int_equal(image_reader_resume(reader, golden_sample("position")), STATUS_OK);
    feed(reader, &image, &rest);
    assert_true(image_reader_is_done(reader));
    image_reader_close(reader);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(image_is_as_it_was),
        cmocka_unit_test(compressed_image_is_read),
        cmocka_unit_test(reading_goes_on_where_it_stood),
    };

    golden_open("image.txt");
    return cmocka_run_group_tests(tests, NULL, NULL) + golden_close();
}
