#include "tests/lib/api/openapi_comparison.h"

#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#define MAX_PLACE 256

/* Whose schema it is: what a client sends may be more in a later version, what it gets must not be
 * less. */
enum side { REQUEST, ANSWER };

struct comparison {
    const json_t *earlier; /* The whole documents, for references. */
    const json_t *later;
    struct buffer *broken;
};

static void report(const struct comparison *comparison, const char *place, const char *format, ...)
    __attribute__((format(printf, 3, 4)));

static void report(const struct comparison *comparison, const char *place, const char *format, ...)
{
    char what[MAX_PLACE];
    va_list args;

    va_start(args, format);
    (void)vsnprintf(what, sizeof what, format, args);
    va_end(args);
    buffer_append_format(comparison->broken, "%s: %s\n", place, what);
}

/* Put together the name of a place that is inside another one. */
static void name_place(char place[MAX_PLACE], const char *format, ...)
    __attribute__((format(printf, 2, 3)));

static void name_place(char place[MAX_PLACE], const char *format, ...)
{
    va_list args;

    va_start(args, format);
    (void)vsnprintf(place, MAX_PLACE, format, args); /* Cut is fine. */
    va_end(args);
}

/* --- Reading a document --- */

/* What @node stands for, if it is a reference; NULL if that leads nowhere. */
static const json_t *resolve(const json_t *document, const json_t *node)
{
    const char *reference = json_string_value(json_object_get(node, "$ref"));
    const json_t *components = json_object_get(document, "components");
    char kind[32];
    char name[64];

    if (reference == NULL) {
        return node;
    }
    if (sscanf(reference, "#/components/%31[^/]/%63s", kind, name) != 2) {
        return NULL;
    }
    return json_object_get(json_object_get(components, kind), name);
}

/* The object or array called @name in @schema, which is made if it is not there. */
static json_t *member(json_t *schema, const char *name, json_t *(*make)(void))
{
    json_t *found = json_object_get(schema, name);

    if (found == NULL) {
        found = make();
        (void)json_object_set_new(schema, name, found); /* Fails without memory only. */
    }
    return found;
}

static json_t *types_of(const json_t *schema);

/* A copy of the schema that @node stands for, with the parts of "allOf" in it; for json_decref().
 * "anyOf" is used only for a reference or null. */
static json_t *load_schema(const json_t *document, const json_t *node)
{
    const json_t *or_null = json_array_get(json_object_get(node, "anyOf"), 0);
    json_t *schema = json_deep_copy(resolve(document, or_null == NULL ? node : or_null));
    const json_t *parts = json_object_get(schema, "allOf");

    for (size_t i = 0; i < json_array_size(parts); i++) {
        json_t *part = load_schema(document, json_array_get(parts, i));

        (void)json_object_update(member(schema, "properties", json_object),
                                 json_object_get(part, "properties"));
        (void)json_array_extend(member(schema, "required", json_array),
                                json_object_get(part, "required"));
        json_decref(part);
    }
    if (or_null != NULL) {
        (void)json_object_set_new(schema, "type", types_of(schema));
        (void)json_array_append_new(json_object_get(schema, "type"), json_string("null"));
        (void)json_array_append_new(json_object_get(schema, "enum"), json_null());
        (void)json_object_set(schema, "description", json_object_get(node, "description"));
    }
    return schema;
}

static bool has_value(const json_t *list, const json_t *value)
{
    for (size_t i = 0; i < json_array_size(list); i++) {
        if (json_equal(json_array_get(list, i), value)) {
            return true;
        }
    }
    return false;
}

/* --- Schemas --- */

/* "type" is a name or a list of them; here always a list, for json_decref(). */
static json_t *types_of(const json_t *schema)
{
    json_t *type = json_object_get(schema, "type");

    return json_is_string(type) ? json_pack("[O]", type) : json_incref(type);
}

static bool has_type(const json_t *types, const json_t *type)
{
    json_t *number = json_string("number");
    bool is_integer = strcmp(json_string_value(type), "integer") == 0;
    bool has = has_value(types, type) || (is_integer && has_value(types, number));

    json_decref(number);
    return has;
}

static void compare_types(const struct comparison *comparison, enum side side, const char *place,
                          const json_t *earlier, const json_t *later)
{
    json_t *old = types_of(earlier);
    json_t *new = types_of(later);

    for (size_t i = 0; new != NULL &&i < json_array_size(old); i++) {
        if (!has_type(new, json_array_get(old, i))) {
            report(comparison, place, "type %s is missing",
                   json_string_value(json_array_get(old, i)));
        }
    }
    for (size_t i = 0; old != NULL && side == ANSWER && i < json_array_size(new); i++) {
        if (!has_value(old, json_array_get(new, i))) {
            report(comparison, place, "it may be of type %s now, which clients do not expect",
                   json_string_value(json_array_get(new, i)));
        }
    }
    json_decref(old);
    json_decref(new);
}

static void compare_values(const struct comparison *comparison, const char *place,
                           const json_t *earlier, const json_t *later)
{
    const json_t *old = json_object_get(earlier, "enum");
    const json_t *new = json_object_get(later, "enum");

    for (size_t i = 0; new != NULL &&i < json_array_size(old); i++) {
        const json_t *value = json_array_get(old, i);

        if (!has_value(new, value)) {
            report(comparison, place, "value %s is missing",
                   json_is_null(value) ? "null" : json_string_value(value));
        }
    }
}

/* Bodies state their defaults in words, as generators misuse the keyword. Returns a new reference,
 * or NULL if there is no default, or it is not a JSON value. */
static json_t *default_of(const json_t *schema)
{
    static const char lead[] = "Default: ";
    const char *text = json_string_value(json_object_get(schema, "description"));
    const char *stated = text == NULL ? NULL : strstr(text, lead);

    if (stated == NULL) {
        return json_incref(json_object_get(schema, "default"));
    }
    stated += strlen(lead);
    return json_loadb(stated, strcspn(stated, "."), JSON_DECODE_ANY, NULL);
}

static void compare_limits(const struct comparison *comparison, const char *place,
                           const json_t *earlier, const json_t *later)
{
    static const struct {
        const char *name;
        bool is_lower;
    } limits[] = {{"minimum", true},       {"minLength", true},  {"minItems", true},
                  {"maximum", false},      {"maxLength", false}, {"maxItems", false},
                  {"maxProperties", false}};
    json_t *old_default = default_of(earlier);
    json_t *new_default = default_of(later);

    for (size_t i = 0; i < sizeof limits / sizeof limits[0]; i++) {
        const json_t *old = json_object_get(earlier, limits[i].name);
        const json_t *new = json_object_get(later, limits[i].name);

        if (old != NULL && new != NULL &&
            (limits[i].is_lower ? json_integer_value(new) > json_integer_value(old)
                                : json_integer_value(new) < json_integer_value(old))) {
            report(comparison, place, "%s was %lld and is %lld", limits[i].name,
                   (long long)json_integer_value(old), (long long)json_integer_value(new));
        }
    }
    if (old_default != NULL && !json_equal(old_default, new_default)) {
        report(comparison, place, "the default is another one");
    }
    json_decref(old_default);
    json_decref(new_default);
}

static void compare_required(const struct comparison *comparison, enum side side, const char *place,
                             const json_t *earlier, const json_t *later)
{
    const json_t *old = json_object_get(earlier, "required");
    const json_t *new = json_object_get(later, "required");

    for (size_t i = 0; side == REQUEST && i < json_array_size(new); i++) {
        if (!has_value(old, json_array_get(new, i))) {
            report(comparison, place, "field %s was optional and is required",
                   json_string_value(json_array_get(new, i)));
        }
    }
    for (size_t i = 0; side == ANSWER && i < json_array_size(old); i++) {
        if (!has_value(new, json_array_get(old, i))) {
            report(comparison, place, "field %s was always there and is optional",
                   json_string_value(json_array_get(old, i)));
        }
    }
}

static void compare_schemas(const struct comparison *comparison, enum side side, const char *place,
                            const json_t *earlier, const json_t *later);

static void compare_fields(const struct comparison *comparison, enum side side, const char *place,
                           const json_t *earlier, const json_t *later)
{
    const json_t *new = json_object_get(later, "properties");
    const char *name;
    json_t *old;

    json_object_foreach(json_object_get(earlier, "properties"), name, old)
    {
        char field[MAX_PLACE];

        name_place(field, "%s.%s", place, name);
        if (json_object_get(new, name) == NULL) {
            report(comparison, field, "the field is missing");
        } else {
            compare_schemas(comparison, side, field, old, json_object_get(new, name));
        }
    }
}

static void compare_schemas(const struct comparison *comparison, enum side side, const char *place,
                            const json_t *earlier, const json_t *later)
{
    static const char *const inner[] = {"items", "additionalProperties"};
    json_t *old = load_schema(comparison->earlier, earlier);
    json_t *new = load_schema(comparison->later, later);

    compare_types(comparison, side, place, old, new);
    compare_values(comparison, place, old, new);
    if (side == REQUEST) {
        compare_limits(comparison, place, old, new);
    }
    compare_required(comparison, side, place, old, new);
    compare_fields(comparison, side, place, old, new);
    for (size_t i = 0; i < sizeof inner / sizeof inner[0]; i++) {
        const json_t *old_inner = json_object_get(old, inner[i]);
        const json_t *new_inner = json_object_get(new, inner[i]);

        if (json_is_object(old_inner) && json_is_object(new_inner)) {
            char element[MAX_PLACE];

            name_place(element, "%s[]", place);
            compare_schemas(comparison, side, element, old_inner, new_inner);
        }
    }
    json_decref(old);
    json_decref(new);
}

/* --- Operations --- */

/* "content" of a request or an answer: a schema per content type. */
static void compare_content(const struct comparison *comparison, enum side side, const char *place,
                            const json_t *earlier, const json_t *later)
{
    const json_t *new = json_object_get(later, "content");
    const char *type;
    json_t *old;

    json_object_foreach(json_object_get(earlier, "content"), type, old)
    {
        if (json_object_get(new, type) == NULL) {
            report(comparison, place, "content type %s is missing", type);
        } else {
            compare_schemas(comparison, side, place, json_object_get(old, "schema"),
                            json_object_get(json_object_get(new, type), "schema"));
        }
    }
}

/* Those of the path and of the operation, with references resolved; for json_decref(). */
static json_t *load_parameters(const json_t *document, const json_t *path, const json_t *operation)
{
    const json_t *const lists[] = {json_object_get(path, "parameters"),
                                   json_object_get(operation, "parameters")};
    json_t *parameters = json_object();

    for (size_t i = 0; i < sizeof lists / sizeof lists[0]; i++) {
        for (size_t k = 0; k < json_array_size(lists[i]); k++) {
            const json_t *parameter = resolve(document, json_array_get(lists[i], k));
            char name[MAX_PLACE];

            name_place(name, "%s parameter %s", json_string_value(json_object_get(parameter, "in")),
                       json_string_value(json_object_get(parameter, "name")));
            (void)json_object_set(parameters, name, (json_t *)parameter);
        }
    }
    return parameters;
}

static void compare_parameters(const struct comparison *comparison, const char *place,
                               const json_t *earlier, const json_t *later)
{
    const char *name;
    json_t *parameter;

    json_object_foreach((json_t *)earlier, name, parameter)
    {
        const json_t *same = json_object_get(later, name);
        char whole[MAX_PLACE];

        name_place(whole, "%s: %s", place, name);
        if (same == NULL) {
            report(comparison, whole, "it is missing");
        } else {
            compare_schemas(comparison, REQUEST, whole, json_object_get(parameter, "schema"),
                            json_object_get(same, "schema"));
        }
    }
    json_object_foreach((json_t *)later, name, parameter)
    {
        if (json_is_true(json_object_get(parameter, "required")) &&
            !json_is_true(json_object_get(json_object_get(earlier, name), "required"))) {
            report(comparison, place, "%s was optional and is required", name);
        }
    }
}

static void compare_answers(const struct comparison *comparison, const char *place,
                            const json_t *earlier, const json_t *later)
{
    const json_t *new = json_object_get(later, "responses");
    const char *status;
    json_t *old;

    json_object_foreach(json_object_get(earlier, "responses"), status, old)
    {
        const json_t *same = resolve(comparison->later, json_object_get(new, status));
        char whole[MAX_PLACE];

        name_place(whole, "%s: answer %s", place, status);
        if (same == NULL) {
            report(comparison, whole, "it is missing");
        } else {
            compare_content(comparison, ANSWER, whole, resolve(comparison->earlier, old), same);
        }
    }
}

static void compare_operations(const struct comparison *comparison, const char *place,
                               const json_t *earlier, const json_t *later)
{
    const json_t *old = json_object_get(earlier, "requestBody");
    const json_t *new = json_object_get(later, "requestBody");
    char body[MAX_PLACE];

    name_place(body, "%s: body", place);
    if (json_is_true(json_object_get(new, "required")) &&
        !json_is_true(json_object_get(old, "required"))) {
        report(comparison, body, "it was optional and is required");
    }
    compare_content(comparison, REQUEST, body, old, new);
    compare_answers(comparison, place, earlier, later);
}

static void compare_paths(const struct comparison *comparison, const char *path,
                          const json_t *earlier, const json_t *later)
{
    const char *method;
    json_t *old;

    json_object_foreach((json_t *)earlier, method, old)
    {
        const json_t *new = json_object_get(later, method);
        json_t *old_parameters;
        json_t *new_parameters;
        char place[MAX_PLACE];

        if (strcmp(method, "parameters") == 0) {
            continue; /* Of all methods. */
        }
        name_place(place, "%s %s", method, path);
        if (new == NULL) {
            report(comparison, place, "the method is missing");
            continue;
        }
        old_parameters = load_parameters(comparison->earlier, earlier, old);
        new_parameters = load_parameters(comparison->later, later, new);
        compare_parameters(comparison, place, old_parameters, new_parameters);
        compare_operations(comparison, place, old, new);
        json_decref(old_parameters);
        json_decref(new_parameters);
    }
}

void openapi_compare(const json_t *earlier, const json_t *later, struct buffer *broken)
{
    const struct comparison comparison = {.earlier = earlier, .later = later, .broken = broken};
    const json_t *new = json_object_get(later, "paths");
    const char *path;
    json_t *old;

    json_object_foreach(json_object_get(earlier, "paths"), path, old)
    {
        if (json_object_get(new, path) == NULL) {
            report(&comparison, path, "the path is missing");
        } else {
            compare_paths(&comparison, path, old, json_object_get(new, path));
        }
    }
}
