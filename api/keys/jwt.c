#include "api/keys/jwt.h"

#include <strings.h>

#include "base/core/check.h"
#include "base/text/base64.h"
#include "storage/json/outline.h"

#define MAX_SECONDS 253402300799.0 /* The end of the year 9999. */

static struct slice text_of(const json_t *string)
{
    return slice_of(json_string_value(string), json_string_length(string));
}

static bool is_text(const json_t *value, struct slice text)
{
    return json_is_string(value) && slice_equals(text_of(value), text);
}

/* Return the member @name, which need not be NUL-terminated, or NULL if it is missing or null. */
static const json_t *find_member(const json_t *object, struct slice name)
{
    const json_t *value =
        name.size == 0 ? NULL : json_object_getn(object, (const char *)name.data, name.size);

    return json_is_null(value) ? NULL : value;
}

/* --- Parsing --- */

/* Move the text before the next dot from @text to @part. Returns false if there is no dot. */
static bool cut_part(struct slice *text, struct slice *part)
{
    const uint8_t *dot = text->size == 0 ? NULL : memchr(text->data, '.', text->size);

    if (dot == NULL) {
        return false;
    }
    *part = slice_of(text->data, (size_t)(dot - text->data));
    *text = slice_from(*text, part->size + 1);
    return true;
}

static enum status read_object(struct slice part, const char *what, json_t **object,
                               struct error *error)
{
    struct buffer json = BUFFER_EMPTY;
    enum status status = STATUS_OK;

    if (!base64_decode(BASE64_URL, part, &json)) {
        buffer_close(&json); /* A failed decode leaves the buffer empty but allocated. */
        return error_set(error, STATUS_INVALID, "its %s is not valid base64url", what);
    }
    /* Use the lenient outline parser: unused claims may hold numbers beyond 64 bits. */
    status = outline_parse_all(buffer_slice(&json), NULL, object, error);
    buffer_close(&json);
    if (status != STATUS_OK) {
        /* Ignore the result of error_prefix(), which is STATUS_IO if @error is NULL. */
        (void)error_prefix(error, "its %s", what);
        return status;
    }
    return json_is_object(*object)
               ? STATUS_OK
               : error_set(error, STATUS_INVALID, "its %s is not a JSON object", what);
}

enum status jwt_read(struct slice text, struct jwt *jwt, struct error *error)
{
    struct slice rest = text;
    struct slice header;
    struct slice claims;
    struct jwt read = {0};
    enum status status;

    if (!cut_part(&rest, &header) || !cut_part(&rest, &claims) ||
        memchr(rest.data, '.', rest.size) != NULL) {
        return error_set(error, STATUS_INVALID,
                         "it does not have three parts, so it is opaque, encrypted or truncated");
    }
    read.text = slice_of(text.data, header.size + 1 + claims.size);
    status = read_object(header, "header", &read.header, error);
    if (status == STATUS_OK) {
        status = read_object(claims, "payload", &read.claims, error);
    }
    if (status == STATUS_OK && !base64_decode(BASE64_URL, rest, &read.signature)) {
        status = error_set(error, STATUS_INVALID, "its signature is not valid base64url");
    }
    if (status != STATUS_OK) {
        jwt_close(&read);
        return status;
    }
    *jwt = read;
    return STATUS_OK;
}

void jwt_close(struct jwt *jwt)
{
    json_decref(jwt->header);
    json_decref(jwt->claims);
    buffer_close(&jwt->signature);
}

/* --- Claims --- */

bool jwt_is_by(const struct jwt *jwt, struct slice issuer)
{
    return is_text(json_object_get(jwt->claims, "iss"), issuer);
}

bool jwt_is_for(const struct jwt *jwt, struct slice claim, struct slice audience)
{
    const json_t *value = find_member(jwt->claims, claim);
    const json_t *one;
    size_t i;

    json_array_foreach(value, i, one)
    {
        if (is_text(one, audience)) {
            return true;
        }
    }
    return is_text(value, audience);
}

bool jwt_has_claim(const struct jwt *jwt, struct slice name)
{
    return find_member(jwt->claims, name) != NULL;
}

void jwt_append_claim(const struct jwt *jwt, struct slice name, struct buffer *text)
{
    const json_t *claim = find_member(jwt->claims, name);

    if (json_is_string(claim)) {
        buffer_append_slice(text, text_of(claim));
    } else if (json_is_integer(claim)) {
        buffer_append_format(text, "%" JSON_INTEGER_FORMAT, json_integer_value(claim));
    }
}

/* Convert a claim in seconds, possibly fractional, to milliseconds. False if it is not a number. */
static bool read_time(const json_t *claim, uint64_t *time_ms)
{
    double seconds = json_number_value(claim);

    if (!json_is_number(claim)) {
        return false;
    }
    seconds = seconds < 0 ? 0 : seconds > MAX_SECONDS ? MAX_SECONDS : seconds;
    *time_ms = (uint64_t)(seconds * 1000);
    return true;
}

bool jwt_has_expired(uint64_t expires_at_ms, uint64_t now_ms)
{
    return expires_at_ms + JWT_GRACE_MS <= now_ms;
}

static enum status check_times(const struct jwt *jwt, uint64_t now_ms, uint64_t *expires_at_ms,
                               struct error *error)
{
    const json_t *not_before = find_member(jwt->claims, slice_of_string("nbf"));
    uint64_t begins_at_ms = 0;

    if (!read_time(json_object_get(jwt->claims, "exp"), expires_at_ms)) {
        return error_set(error, STATUS_PERMISSION, "its \"exp\" is missing or not a number");
    }
    if (not_before != NULL && !read_time(not_before, &begins_at_ms)) {
        return error_set(error, STATUS_PERMISSION, "its \"nbf\" is not a number");
    }
    if (jwt_has_expired(*expires_at_ms, now_ms)) {
        return error_set(error, STATUS_PERMISSION, "it has expired: get a new one");
    }
    if (begins_at_ms > now_ms + JWT_GRACE_MS) {
        return error_set(error, STATUS_PERMISSION,
                         "it is not valid yet: the issuer's clock is ahead of the cluster's, or "
                         "the token is meant for later use");
    }
    return STATUS_OK;
}

/* True if the header's "typ" is @type, ignoring a prefix like "application/" (RFC 7515, 4.1.9). */
static bool has_type(const struct jwt *jwt, const char *type)
{
    const char *given = json_string_value(json_object_get(jwt->header, "typ"));
    const char *slash = given == NULL ? NULL : strchr(given, '/');

    return given != NULL && strcasecmp(slash == NULL ? given : slash + 1, type) == 0;
}

/* Reject logout, security event and key-bound tokens. Issuers may sign them with the same key,
 * audience and subject as bearer tokens. */
static enum status check_purpose(const struct jwt *jwt, struct error *error)
{
    static const char logout[] = "http://schemas.openid.net/event/backchannel-logout";

    if (has_type(jwt, "logout+jwt") ||
        json_object_get(json_object_get(jwt->claims, "events"), logout) != NULL) {
        return error_set(error, STATUS_PERMISSION, "it is a logout token: send an access token");
    }
    if (has_type(jwt, "secevent+jwt")) {
        return error_set(error, STATUS_PERMISSION,
                         "it is a security event token: send an access token");
    }
    if (jwt_has_claim(jwt, slice_of_string("cnf"))) {
        return error_set(error, STATUS_PERMISSION,
                         "its \"cnf\" binds it to a client key (DPoP or mutual TLS), which nodes "
                         "cannot verify: send a plain bearer token");
    }
    return STATUS_OK;
}

enum status jwt_check(const struct jwt *jwt, uint64_t now_ms, uint64_t *expires_at_ms,
                      struct error *error)
{
    uint64_t ends_ms = 0;
    enum status status;

    if (json_object_get(jwt->header, "crit") != NULL) {
        return error_set(error, STATUS_PERMISSION,
                         "its header has \"crit\", but no extensions are supported");
    }
    status = check_purpose(jwt, error);
    if (status == STATUS_OK) {
        status = check_times(jwt, now_ms, &ends_ms, error);
    }
    if (status == STATUS_OK) {
        *expires_at_ms = ends_ms;
    }
    return status;
}

enum status jwt_verify(const struct jwt *jwt, const struct jwt_keys *keys, uint64_t *fingerprint,
                       struct error *error)
{
    const json_t *algorithm = json_object_get(jwt->header, "alg");
    const json_t *key_id = find_member(jwt->header, slice_of_string("kid"));
    struct jwt_signature signature = {.text = jwt->text, .bytes = buffer_slice(&jwt->signature)};

    if (!json_is_string(algorithm)) {
        return error_set(error, STATUS_PERMISSION, "its header has no \"alg\"");
    }
    if (key_id != NULL && !json_is_string(key_id)) {
        return error_set(error, STATUS_PERMISSION, "its \"kid\" is not a string");
    }
    signature.algorithm = text_of(algorithm);
    signature.has_key_id = key_id != NULL;
    signature.key_id = key_id == NULL ? slice_of(NULL, 0) : text_of(key_id);
    return jwt_keys_verify(keys, &signature, fingerprint, error);
}
