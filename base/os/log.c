#include "base/os/log.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <pthread.h>
#include <stdarg.h>
#include <stdatomic.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include "base/core/incident.h"
#include "base/core/shortage.h"
#include "base/os/clock.h"
#include "base/os/log_ecs.h"
#include "base/text/escape.h"
#include "base/text/timestamp.h"

#define MAX_LINE LOG_LINE_BYTES

static atomic_int threshold = LOG_INFO;
static atomic_int chosen_format = LOG_FORMAT_AUTO;
static char node_name[129];

static const char *const level_names[] = {
    [LOG_ERROR] = "error", [LOG_WARN] = "warn", [LOG_INFO] = "info", [LOG_DEBUG] = "debug"};

/* --- Where lines go --- */

/* How a line is written without waiting. */
enum output {
    OUTPUT_PLAIN,  /* A file; and anything, before log_configure(). */
    OUTPUT_OWN,    /* A descriptor of our own that does not block. */
    OUTPUT_SOCKET, /* What systemd gives. */
    OUTPUT_POLLED  /* A pipe or terminal that could not be opened again. */
};

static enum output output = OUTPUT_PLAIN;
static int output_fd = STDERR_FILENO;
static atomic_uint dropped;

/* Other processes may share what standard error is, so it must not stop blocking for them: opened
 * again, it is ours alone. */
static void open_output(void)
{
    struct stat facts;
    int fd;

    if (output != OUTPUT_PLAIN || fstat(STDERR_FILENO, &facts) != 0 || S_ISREG(facts.st_mode)) {
        return;
    }
    if (S_ISSOCK(facts.st_mode)) {
        output = OUTPUT_SOCKET;
        return;
    }
    fd = open("/proc/self/fd/2", O_WRONLY | O_NONBLOCK | O_NOCTTY | O_CLOEXEC);
    output = fd < 0 ? OUTPUT_POLLED : OUTPUT_OWN;
    output_fd = fd < 0 ? STDERR_FILENO : fd;
}

/* False if it cannot be taken now. A terminal may take the beginning; that is fine. */
static bool write_now(const char *line, size_t size)
{
    struct pollfd writable = {.fd = output_fd, .events = POLLOUT};

    if (output == OUTPUT_SOCKET) {
        return send(output_fd, line, size, MSG_DONTWAIT | MSG_NOSIGNAL) >= 0;
    }
    if (output == OUTPUT_POLLED && poll(&writable, 1, 0) != 1) {
        return false;
    }
    return write(output_fd, line, size) >= 0;
}

static bool put(const char *line, size_t size)
{
    static pthread_mutex_t looked = PTHREAD_MUTEX_INITIALIZER;
    bool is_written;

    if (output != OUTPUT_POLLED) {
        return write_now(line, size);
    }
    (void)pthread_mutex_lock(&looked); /* Another thread could take the room that was seen. */
    is_written = write_now(line, size);
    (void)pthread_mutex_unlock(&looked);
    return is_written;
}

/* Allowed in a signal handler. */
static size_t format_ecs(char line[MAX_LINE], enum log_level level, const char *subject,
                         struct slice message, const struct log_fields *fields)
{
    const struct log_ecs_event event = {.wall_ms = clock_wall_ms(),
                                        .level = level_names[level],
                                        .node = node_name,
                                        .subject = subject,
                                        .message = message,
                                        .fields = fields};

    return log_ecs_format(&event, line);
}

/* What was printed to the stream stderr. The caller may hold any lock, and be about to abort(). */
static ssize_t on_printed(void *cookie, const char *bytes, size_t size)
{
    int number = errno;
    const char *end = bytes + size;
    char line[MAX_LINE];

    (void)cookie;
    while (bytes < end) {
        const char *feed = memchr(bytes, '\n', (size_t)(end - bytes));
        struct slice text = slice_of(bytes, (size_t)((feed == NULL ? end : feed) - bytes));
        bool is_warning = text.size >= 7 && strncasecmp(bytes, "warning", 7) == 0;

        if (text.size > 0 && !write_now(line, format_ecs(line, is_warning ? LOG_WARN : LOG_ERROR,
                                                         "stderr", text, NULL))) {
            atomic_fetch_add(&dropped, 1);
        }
        bytes = feed == NULL ? end : feed + 1;
    }
    errno = number;
    return (ssize_t)size;
}

/* CHECK, the assertions of libraries and some warnings of libpq bypass the log. In glibc, stderr is
 * a variable that a program may set. */
static void wrap_stderr(void)
{
    static char buffer[MAX_LINE];
    static FILE *stream;

    if (stream != NULL) {
        return;
    }
    stream = fopencookie(NULL, "w", (cookie_io_functions_t){.write = on_printed});
    if (stream == NULL) {
        shortage_exit("an allocation failed");
    }
    (void)setvbuf(stream, buffer, _IOLBF, sizeof buffer); /* It fails only for a wrong mode. */
    stderr = stream;
}

static void log_shortage(const char *failure, const char *cause)
{
    log_error("memory", "%s: %s", failure, cause);
}

void log_configure(enum log_level level, enum log_format format)
{
    open_output();
    shortage_report_to(log_shortage);
    if (format == LOG_FORMAT_AUTO) {
        format = isatty(STDERR_FILENO) ? LOG_FORMAT_TEXT : LOG_FORMAT_JSON;
    }
    threshold = (int)level;
    chosen_format = (int)format;
    if (format == LOG_FORMAT_ECS) {
        wrap_stderr();
    }
}

enum status log_level_parse(const char *text, enum log_level *level)
{
    for (int i = LOG_ERROR; i <= LOG_DEBUG; i++) {
        if (strcasecmp(text, level_names[i]) == 0) {
            *level = (enum log_level)i;
            return STATUS_OK;
        }
    }
    if (strcasecmp(text, "warning") == 0) {
        *level = LOG_WARN;
        return STATUS_OK;
    }
    return STATUS_INVALID;
}

void log_set_node(const char *name)
{
    (void)snprintf(node_name, sizeof node_name, "%s", name); /* Cut is fine. */
}

bool log_enabled(enum log_level level)
{
    return (int)level <= threshold;
}

static size_t append(char *line, size_t used, const char *text)
{
    size_t size = strlen(text);

    if (size > MAX_LINE - used - 1) {
        size = MAX_LINE - used - 1;
    }
    memcpy(line + used, text, size);
    return used + size;
}

/* Append @text as the inside of a JSON string, cut with room left for what closes the line. Paths
 * may have any bytes. */
static size_t append_escaped(char *line, size_t used, const char *text)
{
    struct slice rest = slice_of_string(text);

    while (rest.size > 0 && used < MAX_LINE - 16) {
        used += escape_next(&rest, line + used);
    }
    return used;
}

static size_t format_json(char *line, const char *when, const char *level, const char *subject,
                          const char *message)
{
    size_t used = 0;

    used = append(line, used, "{\"time\":\"");
    used = append(line, used, when);
    used = append(line, used, "\",\"level\":\"");
    used = append(line, used, level);
    if (node_name[0] != '\0') {
        used = append(line, used, "\",\"node\":\"");
        used = append_escaped(line, used, node_name);
    }
    used = append(line, used, "\",\"subject\":\"");
    used = append_escaped(line, used, subject);
    used = append(line, used, "\",\"msg\":\"");
    used = append_escaped(line, used, message);
    return append(line, used, "\"}");
}

static size_t format_text(char *line, const char *when, const char *level, const char *subject,
                          const char *message)
{
    char head[256];
    size_t used = 0;

    (void)snprintf(head, sizeof head, "%s %-5s %s%s%s: ", when, level, node_name,
                   node_name[0] == '\0' ? "" : " ", subject);
    used = append(line, used, head);
    for (; *message != '\0' && used < MAX_LINE - 1; message++) {
        unsigned char c = (unsigned char)*message;

        /* A peer's or client's bytes may not move the cursor of who reads this. */
        line[used++] = c < 0x20 || c == 0x7f ? '?' : (char)c;
    }
    return used;
}

static size_t format_line(char line[MAX_LINE], enum log_level level, const char *subject,
                          const char *message, const struct log_fields *fields)
{
    char when[TIMESTAMP_BYTES];
    size_t used;

    if (chosen_format == LOG_FORMAT_ECS) {
        return format_ecs(line, level, subject, slice_of_string(message), fields);
    }
    timestamp_format(clock_wall_ms(), when);
    if (chosen_format == LOG_FORMAT_TEXT) {
        used = format_text(line, when, level_names[level], subject, message);
    } else {
        used = format_json(line, when, level_names[level], subject, message);
    }
    line[used++] = '\n';
    return used;
}

static bool write_message(enum log_level level, const char *subject, const char *message,
                          const struct log_fields *fields)
{
    char line[MAX_LINE];

    return put(line, format_line(line, level, subject, message, fields));
}

static bool write_dropped(unsigned count)
{
    struct log_fields fields = {0};
    char message[128];

    (void)snprintf(message, sizeof message,
                   "log lines were dropped because standard error was not being read count=%u",
                   count);
    log_fields_add_number(&fields, "count", count);
    return write_message(LOG_WARN, "log", message, &fields);
}

/* The place where lines are missing is marked once there is room again. */
static void tell_of_dropped(void)
{
    unsigned count = atomic_exchange(&dropped, 0);

    if (count > 0 && !write_dropped(count)) {
        atomic_fetch_add(&dropped, count);
    }
}

static void write_formatted(enum log_level level, const char *subject,
                            const struct log_fields *fields, const char *format, va_list args)
{
    char message[MAX_LINE];

    if (level == LOG_ERROR) {
        incident_report_line(subject, format, args);
    }
    (void)vsnprintf(message, sizeof message, format, args); /* Cut is fine. */
    tell_of_dropped();
    if (!write_message(level, subject, message, fields)) {
        atomic_fetch_add(&dropped, 1);
    }
}

void log_write(enum log_level level, const char *subject, const char *format, ...)
{
    char plain[LOG_FORMAT_BYTES];
    struct log_fields fields;
    va_list args;

    if (!log_enabled(level)) {
        return;
    }
    va_start(args, format);
    fields.n = 0;
    if (chosen_format == LOG_FORMAT_ECS) {
        log_fields_add_formatted(&fields, format, args);
    }
    write_formatted(level, subject, &fields, log_fields_plain_format(format, plain), args);
    va_end(args);
}

void log_write_with_fields(enum log_level level, const char *subject,
                           const struct log_fields *fields, const char *format, ...)
{
    va_list args;

    if (!log_enabled(level)) {
        return;
    }
    va_start(args, format);
    write_formatted(level, subject, fields, format, args);
    va_end(args);
}

void log_write_without_lock(enum log_level level, const char *subject,
                            const struct log_fields *fields, const char *message)
{
    char line[MAX_LINE];

    if (log_enabled(level) &&
        !write_now(line, format_line(line, level, subject, message, fields))) {
        atomic_fetch_add(&dropped, 1);
    }
}

void log_write_in_handler(enum log_level level, const char *message)
{
    int number = errno;
    char line[MAX_LINE];
    size_t used;

    if (chosen_format == LOG_FORMAT_ECS) {
        used = format_ecs(line, level, "daemon", slice_of_string(message), NULL);
    } else {
        used = append(line, append(line, 0, "holdfastd: "), message);
        line[used++] = '\n';
    }
    (void)write_now(line, used); /* There is nobody else to tell. */
    errno = number;
}

bool log_limit_allows(struct log_limit *limit, uint64_t now_ms)
{
    uint64_t second = now_ms / 1000;

    if (second != limit->second) {
        limit->second = second;
        limit->count = 0;
    }
    if (limit->count >= LOG_BURST) {
        limit->held_back++;
        return false;
    }
    limit->count++;
    return true;
}

bool log_reminder_is_due(struct log_reminder *reminder, bool is_so, uint64_t now_ms)
{
    bool is_due = is_so && (!reminder->is_told || now_ms - reminder->told_ms >= LOG_REMINDER_MS);

    reminder->is_told = is_so;
    if (is_due) {
        reminder->told_ms = now_ms;
    }
    return is_due;
}
