#include "api/keys/key_merge.h"

#include "api/keys/jwk.h"
#include "api/keys/jwt_keys.h"
#include "base/core/check.h"
#include "base/core/limits.h"
#include "storage/json/document.h"
#include "storage/json/outline.h"

#define USUAL_LIFETIME_S 300U
/* Minimum time for which a key that is missing from a response is kept: enough for three fetches
 * per node, 4 s apart. */
#define LEAST_LIFETIME_S 15U
#define MOST_LIFETIME_S  86400U

static uint64_t lifetime_ms(unsigned max_age_s)
{
    const unsigned seconds = max_age_s == 0 ? USUAL_LIFETIME_S : max_age_s;

    if (seconds < LEAST_LIFETIME_S) {
        return 1000ULL * LEAST_LIFETIME_S;
    }
    return 1000ULL * (seconds < MOST_LIFETIME_S ? seconds : MOST_LIFETIME_S);
}

/* Return an array of the keys in @text that can verify signatures, at most JWT_KEYS_MOST. */
static json_t *usable_keys(struct slice text)
{
    json_t *usable = json_array();
    json_t *document = NULL;
    json_t *list;
    json_t *jwk;
    size_t i;

    CHECK(usable != NULL);
    if (outline_parse_all(text, NULL, &document, NULL) != STATUS_OK) {
        return usable; /* An unparsable set has no usable keys. */
    }
    list = jwt_keys_list(document);
    json_array_foreach(list, i, jwk)
    {
        struct jwk key;

        if (json_array_size(usable) < JWT_KEYS_MOST && jwk_read(jwk, &key) == NULL) {
            jwk_close(&key);
            CHECK(json_array_append(usable, jwk) == 0);
        }
    }
    json_decref(list);
    json_decref(document);
    return usable;
}

/* Return the time at which @jwk is marked for removal, or UINT64_MAX if it is not marked. */
static uint64_t mark_of(const json_t *jwk)
{
    const json_t *mark = json_object_get(jwk, KEY_MERGE_MARK);

    return json_is_number(mark) && json_number_value(mark) >= 0 && json_number_value(mark) < 0x1p53
               ? (uint64_t)json_number_value(mark)
               : UINT64_MAX;
}

/* Return the index of the key with the earliest removal mark, or the array size if none has one. */
static size_t find_first_marked(const json_t *keys)
{
    size_t first = json_array_size(keys);

    for (size_t i = 0; i < json_array_size(keys); i++) {
        if (mark_of(json_array_get(keys, i)) < mark_of(json_array_get(keys, first))) {
            first = i;
        }
    }
    return first;
}

/* Return the key in @keys that has the same fingerprint as @jwk, or NULL. */
static const json_t *find_same(const json_t *keys, const json_t *jwk)
{
    const uint64_t fingerprint = jwk_fingerprint(jwk);

    for (size_t i = 0; i < json_array_size(keys); i++) {
        if (jwk_fingerprint(json_array_get(keys, i)) == fingerprint) {
            return json_array_get(keys, i);
        }
    }
    return NULL;
}

static bool has_all(const json_t *keys, const json_t *others)
{
    for (size_t i = 0; i < json_array_size(others); i++) {
        const json_t *other = json_array_get(others, i);
        const json_t *same = find_same(keys, other);

        if (same == NULL || mark_of(same) != mark_of(other)) {
            return false;
        }
    }
    return true;
}

static void keep_missing(json_t *keys, const json_t *stored, const struct key_response *response)
{
    const json_int_t mark_ms =
        (json_int_t)response->arrived_ms + (json_int_t)lifetime_ms(response->max_age_s);

    for (size_t i = 0; i < json_array_size(stored); i++) {
        const json_t *old = json_array_get(stored, i);
        json_t *kept;

        if (find_same(keys, old) != NULL || mark_of(old) <= response->asked_ms) {
            continue;
        }
        kept = json_deep_copy(old);
        CHECK(kept != NULL && json_array_append_new(keys, kept) == 0);
        if (mark_of(old) == UINT64_MAX) {
            CHECK(json_object_set_new(kept, KEY_MERGE_MARK, json_integer(mark_ms)) == 0);
        }
    }
}

/* Serialize @keys, dropping marked keys, earliest first, until the set is within its limits. */
static void write_set(json_t *keys, struct buffer *text)
{
    json_t *set = json_pack("{sO}", "keys", keys);

    CHECK(set != NULL);
    do {
        buffer_clear(text);
        document_write(set, text);
    } while ((json_array_size(keys) > JWT_KEYS_MOST || text->size > LIMIT_ISSUER_KEYS_BYTES) &&
             json_array_remove(keys, find_first_marked(keys)) == 0);
    json_decref(set);
}

void key_merge(struct slice stored, const struct key_response *response, struct buffer *merged)
{
    json_t *old = usable_keys(stored);
    json_t *keys = usable_keys(response->keys);
    struct buffer text = BUFFER_EMPTY;

    for (size_t i = 0; i < json_array_size(keys); i++) {
        /* Drop any removal mark from the response, which may be a copy of the stored set. */
        (void)json_object_del(json_array_get(keys, i), KEY_MERGE_MARK);
    }
    keep_missing(keys, old, response);
    write_set(keys, &text);
    if (!has_all(keys, old) || !has_all(old, keys)) {
        /* Reserializing can exceed the size limit; if so, store the provider's own text. */
        buffer_append_slice(merged, text.size > LIMIT_ISSUER_KEYS_BYTES ? response->keys
                                                                        : buffer_slice(&text));
    }
    buffer_close(&text);
    json_decref(keys);
    json_decref(old);
}

uint64_t key_merge_first_mark(struct slice stored)
{
    json_t *document = NULL;
    const json_t *keys;
    uint64_t mark_ms;

    if (outline_parse_all(stored, NULL, &document, NULL) != STATUS_OK) {
        return UINT64_MAX;
    }
    keys = json_object_get(document, "keys");
    mark_ms = mark_of(json_array_get(keys, find_first_marked(keys)));
    json_decref(document);
    return mark_ms;
}
