#include "api/input/words.h"

#include <stdio.h>

static enum status refuse_list(const struct place *place, const struct words_rule *rule)
{
    char detail[128];

    (void)snprintf(detail, sizeof detail, "%s must be a list of strings, like %s", rule->name,
                   rule->example); /* Cannot be truncated. */
    return place_refuse(place, rule->name, detail);
}

static enum status take_word(const struct place *place, const struct words_rule *rule, size_t index,
                             const json_t *element, struct buffer *words)
{
    struct error error = {.text = "each element must be a string"};
    char name[32];

    buffer_append_string(words, index == 0 ? "" : " ");
    if (json_is_string(element) &&
        rule->append(place_string(element), words, &error) == STATUS_OK) {
        return STATUS_OK;
    }
    (void)snprintf(name, sizeof name, "%s/%zu", rule->name, index); /* Cannot be truncated. */
    return place_refuse(place, name, error.text);
}

enum status words_take(const struct place *place, const struct words_rule *rule,
                       struct text_field *words)
{
    const json_t *list = place_get(place, rule->name);
    struct buffer text = BUFFER_EMPTY;
    enum status status = STATUS_OK;
    char detail[64];

    if (!json_is_array(list)) {
        return refuse_list(place, rule);
    }
    for (size_t i = 0; i < json_array_size(list) && status == STATUS_OK; i++) {
        status = take_word(place, rule, i, json_array_get(list, i), &text);
    }
    if (status == STATUS_OK && text.size > rule->most_bytes) {
        (void)snprintf(detail, sizeof detail, "%s must be at most %zu bytes in total", rule->name,
                       rule->most_bytes); /* Cannot be truncated. */
        status = place_refuse(place, rule->name, detail);
    }
    *words = (struct text_field){FIELD_SET, arena_copy(&place->input->arena, buffer_slice(&text))};
    buffer_close(&text);
    return status;
}
