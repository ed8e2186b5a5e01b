#include "base/os/log_ecs.h"

#include <unistd.h>

#include "base/text/calendar.h"
#include "base/text/escape.h"

#define ECS_VERSION "8.11.0"
#define NS_PER_MS   1000000
/* Field names are truncated to this size, so that LOG_MAX_FIELDS fields always fit in a line. */
#define NAME_BYTES 40U

/* Field names that map to a standard ECS field, or that are synonyms of another name. */
static const struct alias {
    const char *name;
    const char *field;
    int64_t factor;
} aliases[] = {
    {"duration_ms", "event.duration", NS_PER_MS},
    {"file", "file.path", 1},
    {"from", "holdfast.member", 1},
    {"ms", "event.duration", NS_PER_MS},
    {"path", "file.path", 1},
    {"peer", "holdfast.member", 1},
    {"status", "http.response.status_code", 1},
    {"took_ms", "event.duration", NS_PER_MS},
};

struct writer {
    char *line;
    size_t used;
    bool is_full; /* The line overflowed, and must be formatted again with shorter strings. */
    bool is_cut;
};

static void put_bytes(struct writer *writer, const void *bytes, size_t size)
{
    if (size > LOG_LINE_BYTES - writer->used) {
        writer->is_full = true;
        return;
    }
    memcpy(writer->line + writer->used, bytes, size);
    writer->used += size;
}

static void put(struct writer *writer, const char *text)
{
    put_bytes(writer, text, strlen(text));
}

/* Write @number, zero-padded to @width. snprintf() is not allowed in a signal handler. */
static void put_digits(struct writer *writer, uint64_t number, size_t width)
{
    char digits[20];
    size_t size = 0;

    do {
        digits[sizeof digits - ++size] = (char)('0' + number % 10);
        number /= 10;
    } while (number > 0 || size < width);
    put_bytes(writer, digits + sizeof digits - size, size);
}

static void put_number(struct writer *writer, int64_t number)
{
    put(writer, number < 0 ? "-" : "");
    put_digits(writer, number < 0 ? 0 - (uint64_t)number : (uint64_t)number, 1);
}

/* A JSON string with at most @most bytes between its quotes. */
static void put_string(struct writer *writer, struct slice text, size_t most)
{
    put(writer, "\"");
    while (text.size > 0 && !writer->is_full) {
        char escaped[ESCAPE_BYTES];
        size_t size = escape_next(&text, escaped);

        if (size > most) {
            writer->is_cut = true;
            break;
        }
        put_bytes(writer, escaped, size);
        most -= size;
    }
    put(writer, "\"");
}

static void put_time(struct writer *writer, uint64_t wall_ms)
{
    struct calendar_time time = calendar_split((int64_t)(wall_ms / 1000));
    const unsigned parts[] = {time.month, time.day, time.hour, time.minute, time.second};

    put_digits(writer, (uint64_t)time.year, 4);
    for (size_t i = 0; i < sizeof parts / sizeof *parts; i++) {
        put_bytes(writer, &"--T::"[i], 1);
        put_digits(writer, parts[i], 2);
    }
    put(writer, ".");
    put_digits(writer, wall_ms % 1000, 3);
    put(writer, "Z");
}

/* Write the ECS name for @name. Returns the factor that converts a value to that field's unit. */
static int64_t put_name(struct writer *writer, struct slice name)
{
    for (size_t i = 0; i < sizeof aliases / sizeof *aliases; i++) {
        if (slice_equals_string(name, aliases[i].name)) {
            put(writer, aliases[i].field);
            return aliases[i].factor;
        }
    }
    put(writer, memchr(name.data, '.', name.size) == NULL ? "holdfast." : "");
    put_bytes(writer, name.data, name.size < NAME_BYTES ? name.size : NAME_BYTES);
    return 1;
}

static void put_field(struct writer *writer, const struct log_field *field, size_t most)
{
    int64_t factor;
    int64_t number;

    put(writer, ",\"");
    factor = put_name(writer, field->name);
    put(writer, "\":");
    if (!field->is_number) {
        put_string(writer, field->text, most);
    } else if (__builtin_mul_overflow(field->number, factor, &number)) {
        put_number(writer, INT64_MAX);
    } else {
        put_number(writer, number);
    }
}

static void put_event(struct writer *writer, const struct log_ecs_event *event,
                      size_t most_of_message, size_t most)
{
    put(writer, "{\"@timestamp\":\"");
    put_time(writer, event->wall_ms);
    put(writer, "\",\"log.level\":");
    put_string(writer, slice_of_string(event->level), most);
    put(writer, ",\"message\":");
    put_string(writer, event->message, most_of_message);
    put(writer, ",\"ecs.version\":\"" ECS_VERSION "\",\"log.logger\":");
    put_string(writer, slice_of_string(event->subject), most);
    put(writer, ",\"event.dataset\":\"holdfast.log\",\"service.name\":\"holdfast\""
                ",\"service.version\":\"" HOLDFAST_VERSION "\"");
    if (event->node[0] != '\0') {
        put(writer, ",\"service.node.name\":");
        put_string(writer, slice_of_string(event->node), most);
    }
    put(writer, ",\"process.pid\":");
    put_number(writer, getpid());
    for (unsigned i = 0; event->fields != NULL && i < event->fields->n; i++) {
        put_field(writer, &event->fields->list[i], most);
    }
    put(writer, writer->is_cut ? ",\"holdfast.truncated\":true}\n" : "}\n");
}

size_t log_ecs_format(const struct log_ecs_event *event, char line[LOG_LINE_BYTES])
{
    struct writer writer = {.line = line};

    _Static_assert(LOG_MAX_FIELDS * (NAME_BYTES + 64) + 1024 <= LOG_LINE_BYTES,
                   "with short texts, all fields fit");

    put_event(&writer, event, LOG_LINE_BYTES, LOG_LINE_BYTES);
    /* Lower the limit on string lengths until the line fits. The message gets only half that
     * limit, because it repeats the values of the fields. */
    for (size_t most = 2 * LOG_LINE_BYTES; writer.is_full; most -= most / 8) {
        writer = (struct writer){.line = line};
        put_event(&writer, event, most / 2, most);
    }
    return writer.used;
}
