#include "tests/lib/archive/archive_harm.h"

#include <openssl/evp.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "base/core/wire.h"
#include "tests/lib/archive/repository_contract.h"

/* Offsets in an object's header (object.h). */
#define HEADER_SIZE  8U
#define HEADER_CODEC 13U

static void change_codec(struct buffer *bytes)
{
    struct wire_reader reader = wire_reader_of(slice_from(buffer_slice(bytes), HEADER_SIZE));
    const size_t size = wire_get_u32(&reader) - REPOSITORY_SHA256_BYTES;

    bytes->data[HEADER_CODEC] = 99;
    assert_int_equal(EVP_Digest(bytes->data, size, bytes->data + size, NULL, EVP_sha256(), NULL),
                     1);
}

void archive_harm(struct repository *repository, const char *name, enum harm_kind kind)
{
    struct buffer bytes = BUFFER_EMPTY;
    struct error error;

    assert_int_equal(
        repository_read(repository, name, 0, ARCHIVE_FIXTURE_OBJECT_BYTES, &bytes, &error),
        STATUS_OK);
    assert_int_equal(repository_remove(repository, name, &error), STATUS_OK);
    if (kind == HARM_VERSION) {
        change_codec(&bytes);
    } else if (kind == HARM_TRUNCATION) {
        bytes.size /= 2;
    } else if (kind != HARM_REMOVAL) {
        bytes.data[kind == HARM_HEADER ? 20 : bytes.size - 20] ^= 4;
    }
    if (kind != HARM_REMOVAL) {
        assert_int_equal(repository_put(repository, name, buffer_slice(&bytes), &error), STATUS_OK);
    }
    buffer_close(&bytes);
}

void archive_harm_add(struct repository *repository, const struct archive_fixture_object *objects,
                      size_t n)
{
    struct error error;

    for (size_t i = 0; i < n; i++) {
        assert_int_equal(
            repository_put(repository, objects[i].name, buffer_slice(&objects[i].bytes), &error),
            STATUS_OK);
    }
}

static bool add_name(void *data, const struct repository_object *object)
{
    buffer_append(data, object->name, strlen(object->name) + 1);
    return true;
}

void archive_harm_reset(struct repository *repository, const struct archive_fixture_object *objects,
                        size_t n)
{
    struct buffer names = BUFFER_EMPTY;
    struct error error;

    assert_int_equal(repository_list(repository, "", NULL, add_name, &names, &error), STATUS_OK);
    for (size_t at = 0; at < names.size; at += strlen((const char *)names.data + at) + 1) {
        assert_int_equal(repository_remove(repository, (const char *)names.data + at, &error),
                         STATUS_OK);
    }
    buffer_close(&names);
    archive_harm_add(repository, objects, n);
}
