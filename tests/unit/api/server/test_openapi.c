/* docs/openapi.json describes every route, in a form that generators turn into usable types. */
#include <ctype.h>
#include <jansson.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include <cmocka.h>

#include "api/server/handlers.h"
#include "api/server/routes.h"

#define MAX_PATH 128

static json_t *document;

static json_t *component(const char *kind, const char *name)
{
    return json_object_get(json_object_get(json_object_get(document, "components"), kind), name);
}

/* NULL if it is not described. */
static json_t *operation_of(const struct route *route, enum method method)
{
    const char *dots = strstr(route->pattern, "...}");
    char path[MAX_PATH];
    char name[16] = "";

    (void)snprintf(path, sizeof path, "%.*s%s",
                   dots == NULL ? MAX_PATH - 2 : (int)(dots - route->pattern), route->pattern,
                   dots == NULL ? "" : "}");
    for (size_t i = 0; method_name(method)[i] != '\0'; i++) {
        name[i] = (char)tolower(method_name(method)[i]);
    }
    return json_object_get(json_object_get(json_object_get(document, "paths"), path), name);
}

static bool has_parameter(const json_t *operation, const char *name)
{
    json_t *parameter;
    size_t i;

    json_array_foreach(json_object_get(operation, "parameters"), i, parameter)
    {
        const char *reference = json_string_value(json_object_get(parameter, "$ref"));
        const json_t *found =
            reference == NULL ? parameter : component("parameters", strrchr(reference, '/') + 1);

        if (strcmp(json_string_value(json_object_get(found, "name")), name) == 0) {
            return true;
        }
    }
    return false;
}

static void check_operation(const struct route *route, enum method method)
{
    const json_t *operation = operation_of(route, method);
    struct route_handler handler = route_handler(route, method);

    if ((handler.call != NULL) != (operation != NULL)) {
        fail_msg("%s %s is served or described, not both", method_name(method), route->pattern);
    }
    if (operation == NULL) {
        return;
    }
    assert_int_equal(json_array_size(json_object_get(operation, "tags")), 1);
    if (handler.right == RIGHT_WRITE &&
        !(has_parameter(operation, "Task-Epoch") && (has_parameter(operation, "Idempotency-Key") ||
                                                     strstr(route->pattern, "/drafts") != NULL))) {
        fail_msg("%s %s lacks a header of writes", method_name(method), route->pattern);
    }
}

static void every_route_is_described(void **state)
{
    static const enum method methods[] = {METHOD_GET, METHOD_PUT, METHOD_POST, METHOD_PATCH,
                                          METHOD_DELETE};
    size_t n_routes = 0;

    (void)state;
    for (const struct route *route = routes; route->pattern != NULL; route++) {
        if (route->get.call == console_get || route->get.call == console_redirect) {
            continue; /* Pages for people, for which no client is generated. */
        }
        n_routes++;
        for (size_t i = 0; i < sizeof methods / sizeof *methods; i++) {
            check_operation(route, methods[i]);
        }
    }
    assert_int_equal(json_object_size(json_object_get(document, "paths")), n_routes);
}

static bool is_of_objects(const json_t *schema)
{
    const json_t *type = json_object_get(schema, "type");
    const char *first = json_string_value(json_is_array(type) ? json_array_get(type, 0) : type);

    return first != NULL && strcmp(first, "object") == 0;
}

/* Requests refuse unknown fields; all other objects with fields are responses. */
static void check_schema(const char *name, const json_t *schema)
{
    json_t *fields = json_object_get(schema, "properties");
    const char *field;
    json_t *inner;
    size_t i;

    if (json_object_get(schema, "default") != NULL) {
        fail_msg("%s has a default: generators make it required, or send it in a patch", name);
    }
    if (is_of_objects(schema) && json_object_get(schema, "additionalProperties") == NULL &&
        (fields == NULL || json_object_get(schema, "required") == NULL)) {
        fail_msg("%s has an object that is not free and names no required fields", name);
    }
    json_object_foreach(fields, field, inner)
    {
        check_schema(name, inner);
    }
    json_array_foreach(json_object_get(schema, "allOf"), i, inner)
    {
        check_schema(name, inner);
    }
    if (json_object_get(schema, "items") != NULL) {
        check_schema(name, json_object_get(schema, "items"));
    }
}

static void every_schema_gives_a_usable_type(void **state)
{
    const char *name;
    json_t *schema;

    (void)state;
    assert_non_null(component("schemas", "Task"));
    json_object_foreach(json_object_get(json_object_get(document, "components"), "schemas"), name,
                        schema)
    {
        check_schema(name, schema);
    }
}

static int setup(void **state)
{
    (void)state;
    document = json_load_file(HOLDFAST_SOURCE "/docs/openapi.json", JSON_REJECT_DUPLICATES, NULL);
    return document == NULL ? -1 : 0;
}

static int teardown(void **state)
{
    (void)state;
    json_decref(document);
    return 0;
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(every_route_is_described),
        cmocka_unit_test(every_schema_gives_a_usable_type),
    };

    return cmocka_run_group_tests(tests, setup, teardown);
}
