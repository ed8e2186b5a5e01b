#include "tests/lib/base/ecs_lines.h"

#include <arpa/inet.h>
#include <fcntl.h>
#include <limits.h>
#include <regex.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cmocka.h>

/* One example of each field of the schema that we use. The fields below "holdfast" are those of
 * log_write_with_fields() and its like, which must agree with what format strings give. */
static const char examples[] =
    "{\"@timestamp\":\"\",\"log.level\":\"\",\"message\":\"\",\"ecs.version\":\"\","
    "\"client.address\":\"\",\"client.ip\":\"\",\"error.message\":\"\",\"error.stack_trace\":\"\","
    "\"event.action\":\"\",\"event.dataset\":\"\",\"event.duration\":0,\"event.outcome\":\"\","
    "\"file.directory\":\"\",\"file.name\":\"\",\"file.path\":\"\",\"http.request.id\":\"\","
    "\"http.request.method\":\"\",\"http.response.status_code\":0,\"log.logger\":\"\","
    "\"process.pid\":0,\"service.name\":\"\",\"service.node.name\":\"\",\"service.version\":\"\","
    "\"source.address\":\"\",\"span.id\":\"\",\"trace.id\":\"\",\"url.path\":\"\",\"user.name\":"
    "\"\","
    "\"holdfast.client_ms\":0,\"holdfast.commit_ms\":0,\"holdfast.count\":0,"
    "\"holdfast.detail\":\"\",\"holdfast.execution_ms\":0,\"holdfast.leader_ms\":0,"
    "\"holdfast.namespace\":\"\",\"holdfast.revision\":0,\"holdfast.route\":\"\","
    "\"holdfast.target\":\"\",\"holdfast.thread\":\"\",\"holdfast.truncated\":true}";

static bool matches(const char *text, const char *pattern)
{
    regex_t compiled;
    bool is_match;

    assert_int_equal(regcomp(&compiled, pattern, REG_EXTENDED | REG_NOSUB), 0);
    is_match = regexec(&compiled, text, 0, NULL, 0) == 0;
    regfree(&compiled);
    return is_match;
}

static void check_types(json_t *line, json_t *known, const char *text)
{
    const char *ip = json_string_value(json_object_get(line, "client.ip"));
    struct in6_addr address;
    const char *name;
    json_t *value;

    json_object_foreach(line, name, value)
    {
        const json_t *example = json_object_get(known, name);

        if (example == NULL && matches(name, "^holdfast\\.[a-z_]+$")) {
            assert_int_equal(json_object_set(known, name, value), 0);
        } else if (example == NULL || json_typeof(example) != json_typeof(value)) {
            fail_msg("%s is unknown or has another type elsewhere: %s", name, text);
        }
    }
    assert_true(ip == NULL || inet_pton(AF_INET, ip, &address) == 1 ||
                inet_pton(AF_INET6, ip, &address) == 1);
}

static json_t *parse_line(const char *text, json_t *known)
{
    json_t *line = json_loads(text, JSON_REJECT_DUPLICATES | JSON_ALLOW_NUL, NULL);

    if (line == NULL || strlen(text) > PIPE_BUF ||
        !matches(text,
                 "^\\{\"@timestamp\":\"[0-9]{4}-[0-9]{2}-[0-9]{2}T[0-9]{2}:[0-9]{2}:[0-9]{2}"
                 "\\.[0-9]{3}Z\",\"log\\.level\":\"(error|warn|info|debug)\",\"message\":\"")) {
        fail_msg("this is not a line of ECS logging: %s", text);
    }
    expect_text_field(line, "ecs.version", "8.11.0");
    expect_text_field(line, "service.name", "holdfast");
    expect_text_field(line, "service.version", HOLDFAST_VERSION);
    check_types(line, known, text);
    return line;
}

json_t *ecs_lines_read(const char *path)
{
    json_t *known = json_loads(examples, 0, NULL);
    json_t *lines = json_array();
    FILE *file = fopen(path, "re");
    size_t capacity = 0;
    char *text = NULL;
    ssize_t size;

    assert_non_null(known);
    assert_non_null(file);
    while ((size = getline(&text, &capacity, file)) > 0 && text[size - 1] == '\n') {
        assert_int_equal(json_array_append_new(lines, parse_line(text, known)), 0);
    }
    free(text);
    assert_int_equal(fclose(file), 0);
    json_decref(known);
    return lines;
}

const json_t *ecs_lines_find(const json_t *lines, const char *text)
{
    for (size_t i = 0; i < json_array_size(lines); i++) {
        const json_t *line = json_array_get(lines, i);

        if (strstr(json_string_value(json_object_get(line, "message")), text) != NULL) {
            return line;
        }
    }
    return NULL;
}

int ecs_lines_write(const char *path, enum log_format format, void (*write)(void))
{
    int status = 0;
    pid_t child = fork();

    assert_true(child >= 0);
    if (child == 0) {
        int fd = open(path, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);

        if (fd < 0 || dup2(fd, STDERR_FILENO) < 0 ||
            setrlimit(RLIMIT_CORE, &(struct rlimit){0, 0}) != 0) {
            _exit(127);
        }
        log_configure(LOG_DEBUG, format);
        log_set_node("n1");
        write();
        _exit(EXIT_SUCCESS);
    }
    assert_int_equal(waitpid(child, &status, 0), child);
    return status;
}

void expect_text_field(const json_t *line, const char *name, const char *expected)
{
    const json_t *value = json_object_get(line, name);

    assert_non_null(line);
    if (expected == NULL) {
        assert_null(value);
    } else if (!json_is_string(value)) {
        fail_msg("%s is no text: %s", name, json_dumps(line, 0));
    } else {
        assert_string_equal(json_string_value(value), expected);
    }
}

void expect_number_field(const json_t *line, const char *name, json_int_t expected)
{
    const json_t *value = json_object_get(line, name);

    if (!json_is_integer(value) || json_integer_value(value) != expected) {
        fail_msg("%s is not %lld: %s", name, (long long)expected, json_dumps(line, 0));
    }
}
