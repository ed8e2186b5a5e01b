#include "api/keys/jwt_keys.h"

#include <stdlib.h>

#include "api/keys/jwk.h"
#include "base/core/check.h"
#include "base/core/memory.h"
#include "storage/json/outline.h"

/* Limit on candidate keys when "kid" does not identify one: each attempt takes 0.04 to 1 ms. */
#define MAX_TRIES 8u

struct jwt_keys {
    unsigned n;
    struct jwk keys[JWT_KEYS_MOST];
};

/* --- Parsing --- */

/* Add the usable keys in @list to @keys. If there is none, @error describes the first key. */
static enum status read_keys(const json_t *list, struct jwt_keys *keys, struct error *error)
{
    const char *first_reason = NULL;
    size_t first = 0;
    const json_t *jwk;
    size_t i;

    json_array_foreach(list, i, jwk)
    {
        struct jwk key = {0};
        const char *part = jwk_find_secret(jwk);
        const char *reason = part == NULL ? jwk_read(jwk, &key) : NULL;

        if (part != NULL) {
            return error_set(error, STATUS_INVALID,
                             "key %zu is a secret key: it has the member \"%s\". Provide only "
                             "public keys; if others may have seen this key, replace it",
                             i + 1, part);
        }
        if (reason != NULL) {
            first = first_reason == NULL ? i : first;
            first_reason = first_reason == NULL ? reason : first_reason;
        } else if (keys->n == JWT_KEYS_MOST) {
            jwk_close(&key);
            return error_set(error, STATUS_INVALID, "more than %u keys", JWT_KEYS_MOST);
        } else {
            keys->keys[keys->n++] = key;
        }
    }
    if (keys->n > 0) {
        return STATUS_OK;
    }
    return first_reason == NULL ? error_set(error, STATUS_INVALID,
                                            "\"keys\" is empty: if the issuer signs with a shared "
                                            "secret (HS256), switch it to a key pair")
                                : error_set(error, STATUS_INVALID, "no key is usable; key %zu: %s",
                                            first + 1, first_reason);
}

json_t *jwt_keys_list(json_t *document)
{
    json_t *list = json_object_get(document, "keys");

    if (json_object_get(document, "kty") == NULL) {
        return json_is_array(list) ? json_incref(list) : NULL;
    }
    list = json_pack("[O]", document);
    CHECK(list != NULL);
    return list;
}

bool jwt_keys_are_unusable(struct slice json)
{
    json_t *document;
    json_t *list;
    bool are_unusable;

    if (outline_parse_all(json, NULL, &document, NULL) != STATUS_OK) {
        return false;
    }
    list = jwt_keys_list(document);
    are_unusable = list != NULL;
    for (size_t i = 0; i < json_array_size(list) && are_unusable; i++) {
        const json_t *jwk = json_array_get(list, i);
        struct jwk key = {0};

        are_unusable = json_is_string(json_object_get(jwk, "kty")) &&
                       jwk_find_secret(jwk) == NULL && jwk_read(jwk, &key) != NULL;
        jwk_close(&key);
    }
    json_decref(list);
    json_decref(document);
    return are_unusable;
}

enum status jwt_keys_parse(struct slice json, struct jwt_keys **keys, struct error *error)
{
    struct jwt_keys *read;
    json_t *document;
    json_t *list;
    enum status status = outline_parse_all(json, NULL, &document, error);

    if (status != STATUS_OK) {
        return status;
    }
    list = jwt_keys_list(document);
    read = memory_new_zeroed(1, sizeof *read);
    status = json_is_array(list)
                 ? read_keys(list, read, error)
                 : error_set(error, STATUS_INVALID,
                             "not a JWK set: expected an object with a \"keys\" array");
    json_decref(list);
    json_decref(document);
    if (status != STATUS_OK) {
        jwt_keys_free(read);
        return status;
    }
    *keys = read;
    return STATUS_OK;
}

void jwt_keys_free(struct jwt_keys *keys)
{
    if (keys != NULL) {
        for (unsigned i = 0; i < keys->n; i++) {
            jwk_close(&keys->keys[i]);
        }
        free(keys);
    }
}

/* --- Signatures --- */

static bool may_be_meant(const struct jwk *key, const struct jwt_signature *signature)
{
    return !key->has_id || !signature->has_key_id ||
           slice_equals(buffer_slice(&key->id), signature->key_id);
}

static enum status refuse(const struct jwt_signature *signature, unsigned n_meant,
                          unsigned n_fitting, struct error *error)
{
    if (n_meant == 0) {
        return error_set(error, STATUS_PERMISSION,
                         "its \"kid\" does not match any of the issuer's keys: if the issuer has "
                         "new keys, retry in a few seconds; without a keys_url, they must be set "
                         "in the cluster");
    }
    if (n_fitting == 0) {
        return error_set(error, STATUS_PERMISSION, "its \"alg\" does not match the issuer's key");
    }
    if (n_fitting > MAX_TRIES && !signature->has_key_id) {
        return error_set(error, STATUS_PERMISSION,
                         "it has no \"kid\", and the issuer has too many keys to try them all");
    }
    if (n_fitting > MAX_TRIES) {
        return error_set(error, STATUS_PERMISSION,
                         "the issuer has too many keys to try them all: give each key its own "
                         "\"kid\"");
    }
    return error_set(error, STATUS_PERMISSION, "its signature is not valid");
}

enum status jwt_keys_verify(const struct jwt_keys *keys, const struct jwt_signature *signature,
                            uint64_t *fingerprint, struct error *error)
{
    unsigned n_meant = 0;
    unsigned n_named = 0; /* Counts keys that fit the token's algorithm and have its "kid". */
    unsigned n_other = 0; /* Counts fitting keys where the key or the token has no "kid". */

    if (!jwk_knows(signature->algorithm)) {
        return error_set(error, STATUS_PERMISSION,
                         "its \"alg\" is not a supported public-key algorithm: " JWK_ALGORITHMS
                         " are supported, but shared secrets (HS256) are not");
    }
    for (unsigned i = 0; i < keys->n; i++) {
        const struct jwk *key = &keys->keys[i];
        unsigned *n_fitting = key->has_id && signature->has_key_id ? &n_named : &n_other;

        if (!may_be_meant(key, signature)) {
            continue;
        }
        n_meant++;
        if (jwk_fits(key, signature->algorithm) && ++*n_fitting <= MAX_TRIES &&
            jwk_verify(key, signature->algorithm, signature->text, signature->bytes)) {
            if (fingerprint != NULL) {
                *fingerprint = key->fingerprint;
            }
            return STATUS_OK;
        }
    }
    return refuse(signature, n_meant, n_named > n_other ? n_named : n_other, error);
}

/* --- Comparing key sets --- */

bool jwt_keys_have(const struct jwt_keys *keys, uint64_t fingerprint)
{
    for (unsigned i = 0; i < keys->n; i++) {
        if (keys->keys[i].fingerprint == fingerprint) {
            return true;
        }
    }
    return false;
}

static bool has(const json_t *list, const json_t *key)
{
    for (size_t i = 0; i < json_array_size(list); i++) {
        if (json_equal(json_array_get(list, i), key)) {
            return true;
        }
    }
    return false;
}

static bool has_all(const json_t *list, const json_t *keys)
{
    for (size_t i = 0; i < json_array_size(keys); i++) {
        if (!has(list, json_array_get(keys, i))) {
            return false;
        }
    }
    return true;
}

bool jwt_keys_are_same(const json_t *a, const json_t *b)
{
    const json_t *keys_a = json_object_get(a, "keys");
    const json_t *keys_b = json_object_get(b, "keys");

    if (!json_is_array(keys_a) || !json_is_array(keys_b)) {
        return json_equal(a, b);
    }
    return has_all(keys_a, keys_b) && has_all(keys_b, keys_a);
}
