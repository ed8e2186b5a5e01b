/* What programs and scripts use of the previous release is still there: the API, by its OpenAPI
 * document, its routes and problem types; the commands, flags and variables of the programs; and
 * the settings of the daemon. tests/released/interface has what that release had, and
 * tests/released/changes lists the exceptions. */
#include <ctype.h>
#include <fnmatch.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include <cmocka.h>

#include "api/server/routes.h"
#include "tests/lib/api/openapi_comparison.h"

#define MAX_LINE       512
#define MAX_COMMAND    1024
#define SEPARATOR      " # " /* In a line of tests/released/changes. */
#define STATUS_REFUSED 2     /* Of the daemon: a setting is wrong. */

/* A file of the release's interface; it is closed by the caller. */
static FILE *open_of_release(const char *name)
{
    char path[MAX_LINE];
    FILE *file;

    (void)snprintf(path, sizeof path, HOLDFAST_SOURCE "/tests/released/interface/%s", name);
    file = fopen(path, "re");
    if (file == NULL) {
        fail_msg("could not open %s: tests/released/README.md says how to make it", path);
    }
    return file;
}

/* Run a shell's command; its output ends with NUL. Gives the exit status. */
static int run(struct buffer *output, const char *format, ...)
    __attribute__((format(printf, 2, 3)));

static int run(struct buffer *output, const char *format, ...)
{
    char command[MAX_COMMAND];
    va_list args;
    FILE *pipe;
    size_t size;

    va_start(args, format);
    assert_true(vsnprintf(command, sizeof command, format, args) < MAX_COMMAND);
    va_end(args);
    // NOLINTNEXTLINE(bugprone-command-processor): the test writes the command.
    pipe = popen(command, "re");
    assert_non_null(pipe);
    do {
        size = fread(buffer_reserve(output, MAX_LINE), 1, MAX_LINE, pipe);
        output->size += size;
    } while (size > 0);
    buffer_append_byte(output, '\0');
    return WEXITSTATUS(pclose(pipe));
}

static json_t *load_released_openapi(void)
{
    FILE *file = open_of_release("openapi.json");
    json_t *document = json_loadf(file, 0, NULL);

    (void)fclose(file); /* Only read. */
    assert_non_null(document);
    return document;
}

/* Fail with the lines of @broken, if there are any. */
static void assert_nothing_is_broken(struct buffer *broken)
{
    if (broken->size > 0) {
        buffer_append_byte(broken, '\0');
        fail_msg("not as it was in the previous release:\n%s", (const char *)broken->data);
    }
    buffer_close(broken);
}

/* --- The API --- */

static bool is_in_changelog(const char *word)
{
    struct buffer output = BUFFER_EMPTY;
    int status = run(&output, "grep -qF -- '%s' '%s/CHANGELOG.md'", word, HOLDFAST_SOURCE);

    buffer_close(&output);
    return status == 0;
}

/* Remove the lines that match @pattern from @differences. */
static void remove_matches(struct buffer *differences, const char *pattern)
{
    struct buffer all = buffer_take(differences);
    char *rest = NULL;

    buffer_append_byte(&all, '\0');
    for (const char *line = strtok_r((char *)all.data, "\n", &rest); line != NULL;
         line = strtok_r(NULL, "\n", &rest)) {
        if (fnmatch(pattern, line, 0) != 0) {
            buffer_append_format(differences, "%s\n", line);
        }
    }
    buffer_close(&all);
}

/* Each listed change must have its upgrade step. */
static void remove_listed_changes(struct buffer *differences)
{
    FILE *changes = fopen(HOLDFAST_SOURCE "/tests/released/changes", "re");
    char line[MAX_LINE];

    assert_non_null(changes);
    while (fgets(line, sizeof line, changes) != NULL) {
        char *separator = strstr(line, SEPARATOR);

        line[strcspn(line, "\n")] = '\0';
        if (line[0] == '#' || line[0] == '\0') {
            continue;
        }
        if (separator == NULL || !is_in_changelog(separator + strlen(SEPARATOR))) {
            fail_msg("CHANGELOG.md has no step for the change \"%s\"", line);
        } else {
            *separator = '\0';
            remove_matches(differences, line);
        }
    }
    (void)fclose(changes); /* Only read. */
}

static void the_openapi_document_keeps_what_was_released(void **state)
{
    json_t *released = load_released_openapi();
    json_t *current = json_load_file(HOLDFAST_SOURCE "/docs/openapi.json", 0, NULL);
    struct buffer broken = BUFFER_EMPTY;

    (void)state;
    assert_non_null(current);
    openapi_compare(released, current, &broken);
    remove_listed_changes(&broken);

    assert_nothing_is_broken(&broken);
    json_decref(released);
    json_decref(current);
}

/* "/v1/archives/{id}" becomes "/v1/archives/x". */
static void fill_in(const char *path, char *target, size_t size)
{
    size_t used = 0;

    while (*path != '\0' && used < size - 1) {
        if (*path == '{') {
            target[used++] = 'x';
            path += strcspn(path, "}") + 1;
        } else {
            target[used++] = *path++;
        }
    }
    target[used] = '\0';
}

static bool is_served(const char *method_text, const char *path)
{
    char target[MAX_LINE];
    struct request request = {0};
    struct route_failure failure;
    const struct route *route;
    enum method method = METHOD_GET;

    while (method < METHODS && strcasecmp(method_name(method), method_text) != 0) {
        method++;
    }
    fill_in(path, target, sizeof target);
    request.method = method;
    request.target = slice_of_string(target);
    route = router_resolve(routes, &request, &failure);
    buffer_close(&request.decoded);
    return route != NULL && method < METHODS && route_handler(route, method).call != NULL;
}

static void every_released_operation_has_a_handler(void **state)
{
    json_t *released = load_released_openapi();
    struct buffer broken = BUFFER_EMPTY;
    const char *path;
    const char *method;
    json_t *operations;
    json_t *operation;

    (void)state;
    json_object_foreach(json_object_get(released, "paths"), path, operations)
    {
        json_object_foreach(operations, method, operation)
        {
            if (json_is_object(operation) && !is_served(method, path)) {
                buffer_append_format(&broken, "%s %s is not served\n", method, path);
            }
        }
    }

    assert_nothing_is_broken(&broken);
    json_decref(released);
}

static void every_released_problem_type_is_there_with_its_status(void **state)
{
    FILE *problems = open_of_release("problems");
    struct buffer broken = BUFFER_EMPTY;
    char name[64];
    unsigned status;
    unsigned count = 0;

    (void)state;
    // NOLINTNEXTLINE(bugprone-unchecked-string-to-number-conversion): an HTTP status fits.
    while (fscanf(problems, "%63s %u", name, &status) == 2) {
        enum problem problem = problem_find(slice_of_string(name));

        count++;
        if (problem == PROBLEMS || problem_status(problem) != status) {
            buffer_append_format(&broken, "no problem type %s with status %u\n", name, status);
        }
    }

    (void)fclose(problems); /* Only read. */
    assert_int_not_equal(count, 0);
    assert_nothing_is_broken(&broken);
}

/* --- The programs --- */

static const char *daemon_program(void)
{
    const char *program = getenv("HOLDFASTD");

    return program == NULL ? "./holdfastd" : program;
}

/* The same line, in a text whose lines all end with "\n". */
static bool has_line(const char *text, const char *line)
{
    size_t size = strlen(line);

    for (const char *at = text; at != NULL && *at != '\0'; at = strchr(at, '\n') + 1) {
        if (strncmp(at, line, size) == 0) {
            return true;
        }
    }
    return false;
}

static void every_released_command_and_flag_is_there(void **state)
{
    struct buffer current = BUFFER_EMPTY;
    FILE *flags = open_of_release("flags");
    struct buffer broken = BUFFER_EMPTY;
    char line[MAX_LINE];
    unsigned count = 0;

    (void)state;
    assert_int_equal(run(&current, HOLDFAST_SOURCE "/tests/released/list-flags \"$(dirname '%s')\"",
                         daemon_program()),
                     0);
    while (fgets(line, sizeof line, flags) != NULL) {
        count++;
        if (!has_line((const char *)current.data, line)) {
            buffer_append_format(&broken, "no %s", line);
        }
    }

    (void)fclose(flags); /* Only read. */
    assert_int_not_equal(count, 0);
    assert_nothing_is_broken(&broken);
    buffer_close(&current);
}

static bool is_refused(const char *words, const char *format, ...)
    __attribute__((format(printf, 2, 3)));

/* The daemon that is started so complains of a setting, with these words. */
static bool is_refused(const char *words, const char *format, ...)
{
    struct buffer output = BUFFER_EMPTY;
    char command[MAX_COMMAND];
    va_list args;
    bool refused;

    va_start(args, format);
    (void)vsnprintf(command, sizeof command, format, args);
    va_end(args);
    refused = run(&output, "%s 2>&1", command) == STATUS_REFUSED &&
              strstr((const char *)output.data, words) != NULL;
    buffer_close(&output);
    return refused;
}

/* An unknown key of the file is refused with these words. */
#define UNKNOWN_KEY "no such option"

static bool is_key_unknown(const char *key)
{
    return is_refused(UNKNOWN_KEY,
                      "echo '%s = \"\"' | '%s' --name n1 --check-config --config /dev/stdin", key,
                      daemon_program());
}

/* No setting takes a value of 5000 bytes. */
static bool is_variable_read(const char *flag)
{
    char variable[64] = "HOLDFAST_";

    for (size_t i = 0, at = strlen(variable); flag[i] != '\0' && at < sizeof variable - 1; i++) {
        variable[at++] = flag[i] == '-' ? '_' : (char)toupper((unsigned char)flag[i]);
    }
    return is_refused(variable, "%s=$(printf '%%05000d' 0) '%s' --name n1 --check-config", variable,
                      daemon_program());
}

/* The flags of the daemon that are no settings. */
static bool is_action(const char *flag)
{
    static const char *const actions[] = {"config",  "check-config", "help",
                                          "version", "dev",          "stop-on-eof"};

    for (size_t i = 0; i < sizeof actions / sizeof actions[0]; i++) {
        if (strcmp(actions[i], flag) == 0) {
            return true;
        }
    }
    return false;
}

static void every_released_setting_is_read_from_file_and_environment(void **state)
{
    FILE *flags = open_of_release("flags");
    struct buffer broken = BUFFER_EMPTY;
    char line[MAX_LINE];
    char flag[64];
    unsigned count = 0;

    (void)state;
    assert_true(is_key_unknown("there-is-none"));
    while (fgets(line, sizeof line, flags) != NULL) {
        if (sscanf(line, "holdfastd --%63[a-z-]", flag) != 1 || is_action(flag)) {
            continue;
        }
        count++;
        if (is_key_unknown(flag)) {
            buffer_append_format(&broken, "no key %s in the configuration file\n", flag);
        }
        if (!is_variable_read(flag)) {
            buffer_append_format(&broken, "no variable for --%s\n", flag);
        }
    }

    (void)fclose(flags); /* Only read. */
    assert_int_not_equal(count, 0);
    assert_nothing_is_broken(&broken);
}

/* --- The comparison itself --- */

/* Put @value (JSON; NULL: nothing) at a place that is given as names with '|' between. */
static void change(json_t *document, const char *place, const char *value)
{
    json_t *parent = document;
    char name[MAX_LINE];
    size_t size;

    for (;; place += size + 1) {
        size = strcspn(place, "|");
        (void)snprintf(name, sizeof name, "%.*s", (int)size, place);
        if (place[size] == '\0') {
            break;
        }
        parent = json_object_get(parent, name);
    }
    assert_non_null(parent);
    if (value == NULL) {
        assert_int_equal(json_object_del(parent, name), 0);
    } else {
        json_t *json = json_loads(value, JSON_DECODE_ANY, NULL);

        assert_non_null(json);
        assert_int_equal(json_object_set_new(parent, name, json), 0);
    }
}

#define ITEMS   "paths|/v1/namespaces/{ns}/items"
#define SCHEMAS "components|schemas"

static void the_comparison_finds_what_breaks_clients(void **state)
{
    static const struct {
        const char *place;
        const char *value;
        const char *found;
    } cases[] = {
        {"paths|/v1/snapshot", NULL, "/v1/snapshot: the path is missing\n"},
        {"paths|/v1/archives|post", NULL, "post /v1/archives: the method is missing\n"},
        {ITEMS "|get|parameters", "[]", "query parameter prefix: it is missing\n"},
        {"components|parameters|user_id|required", "true",
         "query parameter user_id was optional and is required\n"},
        {"components|parameters|order|schema|enum", "[\"asc\"]", "value desc is missing\n"},
        {"components|parameters|limit|schema|maximum", "100", "maximum was 500 and is 100\n"},
        {"components|parameters|limit|schema|minimum", "2", "minimum was 1 and is 2\n"},
        {"components|parameters|limit|schema|default", "20", "the default is another one\n"},
        {SCHEMAS "|SessionFields|properties|sliding", "{\"description\": \"Default: false.\"}",
         "body.sliding: the default is another one\n"},
        {SCHEMAS "|Event|properties|type",
         "{\"anyOf\": [{\"type\": \"string\"}, {\"type\": \"null\"}]}",
         "items[].type: it may be of type null now, which clients do not expect\n"},
        {"paths|/v1/archives|post|requestBody", "{\"required\": true}",
         "body: it was optional and is required\n"},
        {ITEMS "/{key}|put|requestBody|content|application/octet-stream", NULL,
         "content type application/octet-stream is missing\n"},
        {SCHEMAS "|SessionFields|properties|user_id", NULL, "body.user_id: the field is missing\n"},
        {SCHEMAS "|SessionFields|properties|ttl_ms|type", "\"integer\"",
         "body.ttl_ms: type null is missing\n"},
        {SCHEMAS "|AppendRequest|required", "[\"events\", \"expected_seq\"]",
         "body: field expected_seq was optional and is required\n"},
        {"paths|/v1/snapshot|get|responses|206", NULL, "answer 206: it is missing\n"},
        {SCHEMAS "|SessionRow|properties|event_count", NULL,
         ".event_count: the field is missing\n"},
        {SCHEMAS "|Session|allOf", "[]", "answer 200.state: the field is missing\n"},
        {SCHEMAS "|Event|properties|seq|type", "[\"integer\", \"null\"]",
         "items[].seq: it may be of type null now, which clients do not expect\n"},
        {SCHEMAS "|Problem|required", "[\"type\"]",
         "field status was always there and is optional\n"},
    };
    json_t *released = load_released_openapi();

    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        json_t *changed = json_deep_copy(released);
        struct buffer broken = BUFFER_EMPTY;

        change(changed, cases[i].place, cases[i].value);
        openapi_compare(released, changed, &broken);
        buffer_append_byte(&broken, '\0');

        if (strstr((const char *)broken.data, cases[i].found) == NULL) {
            fail_msg("%s: expected \"%s\", found \"%s\"", cases[i].place, cases[i].found,
                     (const char *)broken.data);
        }
        buffer_close(&broken);
        json_decref(changed);
    }
    json_decref(released);
}

static void the_comparison_lets_more_be_offered(void **state)
{
    static const struct {
        const char *place;
        const char *value;
    } cases[] = {
        {"paths|/v1/colors", "{\"get\": {\"responses\": {\"200\": {}}}}"},
        {"paths|/v1/snapshot|delete", "{\"responses\": {\"204\": {}}}"},
        {"components|parameters|order|schema|enum", "[\"asc\", \"desc\", \"random\"]"},
        {"components|parameters|order|description", "\"Another text.\""},
        {"components|parameters|limit|schema|maximum", "1000"},
        {SCHEMAS "|SessionFields|properties|color", "{\"type\": \"string\"}"},
        {SCHEMAS "|SessionRow|properties|color", "{\"type\": \"string\"}"},
        {SCHEMAS "|SessionRow|required", "[\"id\"]"},
    };
    json_t *released = load_released_openapi();
    json_t *changed = json_deep_copy(released);
    struct buffer broken = BUFFER_EMPTY;

    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        change(changed, cases[i].place, cases[i].value);
    }
    change(released, SCHEMAS "|SessionRow|required", NULL); /* So that "id" is a new promise. */
    openapi_compare(released, changed, &broken);

    assert_nothing_is_broken(&broken);
    json_decref(changed);
    json_decref(released);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_openapi_document_keeps_what_was_released),
        cmocka_unit_test(every_released_operation_has_a_handler),
        cmocka_unit_test(every_released_problem_type_is_there_with_its_status),
        cmocka_unit_test(every_released_command_and_flag_is_there),
        cmocka_unit_test(every_released_setting_is_read_from_file_and_environment),
        cmocka_unit_test(the_comparison_finds_what_breaks_clients),
        cmocka_unit_test(the_comparison_lets_more_be_offered),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
