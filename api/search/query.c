#include "api/search/query.h"

#include <stdlib.h>

#include "api/access/scope.h"
#include "api/input/fields.h"
#include "api/search/filter.h"
#include "base/core/memory.h"
#include "base/text/grammar.h"

#define FIELD_BYTES   256U
#define DEFAULT_LIMIT 10U

static struct slice text_of(const json_t *body, const char *name)
{
    const json_t *member = json_object_get(body, name);

    return slice_of(json_string_value(member), json_string_length(member));
}

static struct slice filter_of(const json_t *body)
{
    return json_object_get(body, "filter") == NULL ? slice_of_string("{}")
                                                   : text_of(body, "filter");
}

static enum status check_fields(struct input *input, const json_t *body)
{
    static const char *const flags[] = {"/values", "/skip_invalid"};
    const json_t *limit = json_object_get(body, "limit");
    const size_t field_bytes = text_of(body, "field").size;
    const bool is_by_vector =
        json_object_get(body, "vector") != NULL || json_object_get(body, "field") != NULL;
    struct filter *filter;
    struct error error;

    if (!grammar_is_item_key(text_of(body, "prefix"))) {
        return input_refuse_body(input, PROBLEM_INVALID_FIELD, "/prefix",
                                 "prefix must be a string of 1 to %u bytes without NUL characters",
                                 LIMIT_ITEM_KEY_BYTES);
    }
    if (is_by_vector && (field_bytes == 0 || field_bytes > FIELD_BYTES)) {
        return input_refuse_body(input, PROBLEM_INVALID_FIELD, "/field",
                                 "field must be a string of 1 to %u bytes", FIELD_BYTES);
    }
    if (limit != NULL &&
        (json_integer_value(limit) < 1 || json_integer_value(limit) > LIMIT_PAGE_ROWS)) {
        return input_refuse_body(input, PROBLEM_INVALID_FIELD, "/limit",
                                 "limit must be an integer from 1 to %u", LIMIT_PAGE_ROWS);
    }
    for (size_t i = 0; i < sizeof flags / sizeof flags[0]; i++) {
        const json_t *flag = json_object_get(body, flags[i] + 1);

        if (flag != NULL && !json_is_boolean(flag)) {
            return input_refuse_body(input, PROBLEM_INVALID_FIELD, flags[i],
                                     "%s must be true or false", flags[i] + 1);
        }
    }
    if (filter_open(filter_of(body), &filter, &error) != STATUS_OK) {
        return input_refuse_body(input, PROBLEM_INVALID_FIELD, "/filter", "filter is invalid: %s",
                                 error.text);
    }
    filter_close(filter);
    return scope_items(input, text_of(body, "prefix"));
}

static struct slice copy_to(uint8_t **room, struct slice text)
{
    if (text.size > 0) {
        memcpy(*room, text.data, text.size);
    }
    *room += text.size;
    return slice_of(*room - text.size, text.size);
}

static struct search_query *query_of(const json_t *body)
{
    const struct slice prefix = text_of(body, "prefix");
    const struct slice field = text_of(body, "field");
    const struct slice filter = filter_of(body);
    const json_t *limit = json_object_get(body, "limit");
    struct search_query *query = memory_new(sizeof *query + prefix.size + field.size + filter.size);
    uint8_t *room = query->texts;

    query->prefix = copy_to(&room, prefix);
    query->field = copy_to(&room, field);
    query->filter = copy_to(&room, filter);
    query->limit = limit == NULL ? DEFAULT_LIMIT : (size_t)json_integer_value(limit);
    query->with_values = !json_is_false(json_object_get(body, "values"));
    query->skips_invalid = json_is_true(json_object_get(body, "skip_invalid"));
    query->deadline_ms = 0;
    return query;
}

enum status search_query_read(struct input *input, struct search_query **query)
{
    static const char *const parameters[] = {"consistency", "min_revision", NULL};
    static const char *const fields[] = {"prefix", "field",  "vector",       "filter",
                                         "limit",  "values", "skip_invalid", NULL};
    static const struct outline outline[] = {OUTLINE_TEXT("vector"), OUTLINE_TEXT("filter"), {0}};
    const json_t *body;
    struct search_query *read;

    if (input_allow(input, parameters) != STATUS_OK ||
        input_object(input, false, outline, &body) != STATUS_OK ||
        fields_allow(input, body, "", fields) != STATUS_OK ||
        check_fields(input, body) != STATUS_OK) {
        return STATUS_INVALID;
    }
    read = query_of(body);
    if (read->field.size > 0 && !vector_read_query(text_of(body, "vector"), &read->vector)) {
        free(read);
        return input_refuse_body(input, PROBLEM_INVALID_FIELD, "/vector",
                                 "vector must be an array of 1 to %u numbers, whose sum of squares "
                                 "is not zero and does not overflow",
                                 VECTOR_DIMENSIONS);
    }
    *query = read;
    return STATUS_OK;
}
