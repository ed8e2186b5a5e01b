#include "base/core/buffer.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/core/check.h"
#include "base/core/memory.h"

#define SMALLEST 64

static size_t capacity_for(const struct buffer *buffer, size_t more)
{
    size_t capacity = buffer->capacity < SMALLEST ? SMALLEST : buffer->capacity;

    CHECK(more <= SIZE_MAX / 2 - buffer->size);
    while (capacity < buffer->size + more) {
        capacity *= 2;
    }
    return capacity;
}

void buffer_grow(struct buffer *buffer, size_t more)
{
    buffer->capacity = capacity_for(buffer, more);
    buffer->data = memory_resize(buffer->data, buffer->capacity);
}

bool buffer_try_reserve(struct buffer *buffer, size_t more)
{
    size_t capacity = capacity_for(buffer, more);
    uint8_t *data = capacity == buffer->capacity ? buffer->data : realloc(buffer->data, capacity);

    if (data == NULL) {
        return false;
    }
    buffer->data = data;
    buffer->capacity = capacity;
    return true;
}

void buffer_append_string(struct buffer *buffer, const char *string)
{
    buffer_append(buffer, string, strlen(string));
}

void buffer_append_number(struct buffer *buffer, uint64_t number)
{
    char digits[20];
    size_t at = sizeof digits;

    do {
        digits[--at] = (char)('0' + number % 10);
        number /= 10;
    } while (number > 0);
    buffer_append(buffer, digits + at, sizeof digits - at);
}

void buffer_append_format(struct buffer *buffer, const char *format, ...)
{
    va_list args;
    va_list again;
    int size;

    va_start(args, format);
    va_copy(again, args);
    size = vsnprintf(NULL, 0, format, args);
    va_end(args);
    CHECK(size >= 0);
    /* The NUL is written behind the content and not counted. */
    (void)vsnprintf((char *)buffer_reserve(buffer, (size_t)size + 1), (size_t)size + 1, format,
                    again);
    va_end(again);
    buffer->size += (size_t)size;
}

void buffer_consume(struct buffer *buffer, size_t size)
{
    CHECK(size <= buffer->size);
    buffer->size -= size;
    if (buffer->size > 0 && size > 0) {
        memmove(buffer->data, buffer->data + size, buffer->size);
    }
}

void buffer_clear(struct buffer *buffer)
{
    buffer->size = 0;
}

void buffer_close(struct buffer *buffer)
{
    free(buffer->data);
    *buffer = BUFFER_EMPTY;
}
