#include "api/admin/token_fields.h"

#include <stdio.h>

#include "api/input/words.h"
#include "base/text/hex.h"
#include "storage/nouns/token.h"
#include "storage/schema/rights.h"

const struct outline token_outline[] = {
    OUTLINE_ARRAY("rights", RIGHTS_BYTES, NULL), OUTLINE_ARRAY("sha256", TOKEN_HASHES, NULL), {0}};

/* Reject the request, naming element @index of the array @name as the invalid field. */
static enum status refuse_at(const struct place *place, const char *name, size_t index,
                             const char *detail)
{
    char element[32];

    (void)snprintf(element, sizeof element, "%s/%zu", name, index); /* Cannot be truncated. */
    return place_refuse(place, element, detail);
}

static enum status append_right(struct slice word, struct buffer *words, struct error *error)
{
    enum status status = rights_check(word, error);

    if (status == STATUS_OK) {
        buffer_append_slice(words, word);
    }
    return status;
}

static const struct words_rule rights_rule = {
    .name = "rights",
    .example = "[\"write:shop\",\"monitor\"]",
    .append = append_right,
    .most_bytes = RIGHTS_BYTES,
};

static enum status take_hashes(const struct place *place, struct text_field *field)
{
    const json_t *list = place_get(place, "sha256");
    uint8_t hashes[TOKEN_HASHES][TOKEN_HASH_BYTES];
    size_t n = json_array_size(list);

    if (!json_is_array(list) || n == 0 || n > TOKEN_HASHES) {
        return place_refuse(place, "sha256",
                            "sha256 must be an array with the SHA-256 hash of the token, or with "
                            "the old and the new hash during a rotation");
    }
    for (size_t i = 0; i < n; i++) {
        const json_t *element = json_array_get(list, i);

        if (!json_is_string(element) ||
            !hex_read(json_string_value(element), hashes[i], TOKEN_HASH_BYTES)) {
            return refuse_at(place, "sha256", i,
                             "the SHA-256 hash of a token must be 64 hexadecimal digits; never "
                             "send the token itself here");
        }
    }
    if (n == 2 && memcmp(hashes[0], hashes[1], TOKEN_HASH_BYTES) == 0) {
        return place_refuse(place, "sha256", "the two hashes must be different");
    }
    *field = (struct text_field){
        FIELD_SET, arena_copy(&place->input->arena, slice_of(hashes, n * TOKEN_HASH_BYTES))};
    return STATUS_OK;
}

/* The token "anonymous" holds the rights of requests without a token: it has no hash and no TTL. */
static enum status check_anonymous(const struct place *place)
{
    if (json_array_size(place_get(place, "sha256")) > 0) {
        return place_refuse(place, "sha256",
                            "\"" TOKEN_ANONYMOUS "\" applies to requests without a token, so it "
                            "cannot have a hash: choose another name");
    }
    return place_get(place, "ttl_ms") == NULL
               ? STATUS_OK
               : place_refuse(place, "ttl_ms", "\"" TOKEN_ANONYMOUS "\" cannot expire");
}

enum status token_fields(struct input *input, const json_t *object, enum fields_use use,
                         struct token_operation *token)
{
    static const char *const names[] = {"rights", "sha256", "ttl_ms", NULL};
    const struct place place = {input, object, ""};
    bool is_anonymous = slice_equals_string(token->name, TOKEN_ANONYMOUS);
    enum status status = fields_allow(input, object, "", names);

    if (status == STATUS_OK && (use == FIELDS_PUT || json_object_get(object, "rights") != NULL)) {
        status = words_take(&place, &rights_rule, &token->rights);
    }
    if (status == STATUS_OK && is_anonymous) {
        return check_anonymous(&place);
    }
    if (status == STATUS_OK && (use == FIELDS_PUT || json_object_get(object, "sha256") != NULL)) {
        status = take_hashes(&place, &token->hashes);
    }
    return status == STATUS_OK ? fields_ttl(input, object, "", &token->ttl) : status;
}
