#include "tests/lib/base/golden.h"

#include <ctype.h>
#include <limits.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "base/core/buffer.h"
#include "base/core/check.h"

#define MAX_SAMPLES   512u
#define BYTES_ON_LINE 16u
#define BYTES_AT_NAME 8u /* A sample of so few stands behind its name. */
#define ADD_VARIABLE  "HOLDFAST_GOLDEN_ADD"
#define WHERE_TO_READ "see tests/golden/README.md"

struct sample {
    char name[GOLDEN_NAME_BYTES];
    struct buffer bytes;
    bool was_asked_for;
};

static struct {
    char path[PATH_MAX];
    unsigned n_samples;
    struct sample samples[MAX_SAMPLES];
} golden;

/* --- The file ---
 *
 *   # comment
 *   name 01 02 03
 *   name
 *     01 02 03 04 05 06 07 08 09  |text for people| */

static unsigned digit(char c)
{
    CHECK(isxdigit((unsigned char)c));
    return (unsigned)(isdigit((unsigned char)c) ? c - '0' : tolower((unsigned char)c) - 'a' + 10);
}

static void read_bytes(const char *text, struct buffer *bytes)
{
    for (;;) {
        text += strspn(text, " ");
        if (*text == '\0' || *text == '|') {
            return;
        }
        buffer_append_byte(bytes, (uint8_t)(digit(text[0]) << 4 | digit(text[1])));
        text += 2;
    }
}

static struct sample *new_sample(const char *name, size_t size)
{
    struct sample *sample = &golden.samples[golden.n_samples];

    CHECK(golden.n_samples < MAX_SAMPLES);
    CHECK(size > 0 && size < GOLDEN_NAME_BYTES);
    memcpy(sample->name, name, size);
    golden.n_samples++;
    return sample;
}

static void read_line(char *line)
{
    line[strcspn(line, "\n")] = '\0';
    if (line[0] == '#' || line[0] == '\0') {
        return;
    }
    if (line[0] != ' ') {
        size_t size = strcspn(line, " ");

        (void)new_sample(line, size);
        line += size;
    }
    CHECK(golden.n_samples > 0);
    read_bytes(line, &golden.samples[golden.n_samples - 1].bytes);
}

void golden_open(const char *file)
{
    char *line = NULL;
    size_t room = 0;
    FILE *stream;

    (void)snprintf(golden.path, sizeof golden.path, "%s/tests/golden/%s", HOLDFAST_SOURCE, file);
    stream = fopen(golden.path, "r");
    CHECK(stream != NULL);
    while (getline(&line, &room, stream) >= 0) {
        read_line(line);
    }
    free(line);
    (void)fclose(stream); /* It was only read. */
}

static void write_line(FILE *stream, struct slice bytes)
{
    (void)fprintf(stream, "\n   ");
    for (size_t i = 0; i < BYTES_ON_LINE; i++) {
        (void)(i < bytes.size ? fprintf(stream, " %02x", bytes.data[i]) : fprintf(stream, "   "));
    }
    (void)fprintf(stream, "  |");
    for (size_t i = 0; i < bytes.size; i++) {
        (void)fputc(isprint(bytes.data[i]) ? bytes.data[i] : '.', stream);
    }
    (void)fprintf(stream, "|");
}

static void append_to_file(const struct sample *sample)
{
    FILE *stream = fopen(golden.path, "a");
    struct slice rest = buffer_slice(&sample->bytes);

    assert_non_null(stream);
    (void)fprintf(stream, "%s", sample->name);
    if (rest.size <= BYTES_AT_NAME) {
        for (size_t i = 0; i < rest.size; i++) {
            (void)fprintf(stream, " %02x", rest.data[i]);
        }
        rest.size = 0;
    }
    while (rest.size > 0) {
        size_t size = rest.size < BYTES_ON_LINE ? rest.size : BYTES_ON_LINE;

        write_line(stream, slice_of(rest.data, size));
        rest = slice_from(rest, size);
    }
    (void)fprintf(stream, "\n");
    assert_int_equal(fclose(stream), 0);
}

static void add(const char *name, struct slice bytes)
{
    struct sample *sample = new_sample(name, strlen(name));

    buffer_append_slice(&sample->bytes, bytes);
    append_to_file(sample);
}

/* --- Comparing --- */

static struct sample *find(const char *name)
{
    for (unsigned i = 0; i < golden.n_samples; i++) {
        if (strcmp(golden.samples[i].name, name) == 0) {
            return &golden.samples[i];
        }
    }
    return NULL;
}

struct slice golden_sample(const char *name)
{
    struct sample *sample = find(name);

    if (sample == NULL) {
        fail_msg("%s has no sample \"%s\": if it is new, run this test with " ADD_VARIABLE
                 "=1 (" WHERE_TO_READ ")",
                 golden.path, name);
        abort(); /* Not reached. */
    }
    sample->was_asked_for = true;
    return buffer_slice(&sample->bytes);
}

void golden_keep(const char *name, struct slice written)
{
    if (find(name) == NULL && getenv(ADD_VARIABLE) != NULL) {
        add(name, written);
    }
}

void golden_check(const char *name, struct slice written)
{
    struct slice sample;
    size_t same = 0;

    golden_keep(name, written);
    sample = golden_sample(name);
    while (same < sample.size && same < written.size && sample.data[same] == written.data[same]) {
        same++;
    }
    if (same < sample.size || same < written.size) {
        fail_msg("what is written for \"%s\" has changed from byte %zu on: it has %zu bytes, and "
                 "%zu in %s; data and nodes of earlier releases have those (" WHERE_TO_READ ")",
                 name, same, written.size, sample.size, golden.path);
    }
}

int golden_close(void)
{
    int n_left = 0;

    for (unsigned i = 0; i < golden.n_samples; i++) {
        struct sample *sample = &golden.samples[i];

        if (!sample->was_asked_for) {
            print_error("no test asked for the sample \"%s\" of %s, which a release wrote\n",
                        sample->name, golden.path);
            n_left++;
        }
        buffer_close(&sample->bytes);
    }
    golden.n_samples = 0;
    return n_left;
}
