/* What is taken for a token has one text, and nobody who lacks the issuer's key can sign one. */
#include "api/keys/jwt.h"
#include "base/core/check.h"
#include "base/text/base64.h"

#define NOW_MS 1800000000000ull

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

/* One key of each kind: the examples of RFC 7515, A.2 and A.3, and RFC 8037, A.2. */
static const struct jwt_keys *get_keys(void)
{
    static const char set[] = "{\"keys\":[{\"kty\":\"RSA\",\"e\":\"AQAB\",\"n\":"
                              "\"ofgWCuLjybRlzo0tZWJjNiuSfb4p4fAkd_wWJcyQ"
                              "oTbji9k0l8W26mPddxHmfHQp-Vaw-4qPCJrcS2mJPMEzP1Pt0Bm4d4QlL-yRT-"
                              "SFd2lZS-pCgNMsD1W_YpRPEwOWvG6"
                              "b32690r2jZ47soMZo9wGzjb_7OMg0LOL-bSf63kpaSHSXndS5z5rexMdbBYUsLA9e-"
                              "KXBdQOS-UTo7WTBEMa2R2CapH"
                              "g665xsmtdVMTBQY4uDZlxvb3qCo5ZwKh9kG4LT6_I5IhlJH7aGhyxXFvUK-"
                              "DWNmoudF8NAco9_h9iaGNj8q2ethFkML"
                              "s91kzk2PAcDTW9gb54h4FRWyuXpoQ\"},{\"kty\":\"EC\",\"kid\":\"ec\","
                              "\"crv\":\"P-256\",\"x\":\"f83OJ"
                              "3D2xF1Bg8vub9tLe1gHMzV76e8Tus9uPHvRVEU\",\"y\":\"x_FEzRu9m36HLN_"
                              "tue659LNpXW6pCyStikYjKIWI5a0"
                              "\"},{\"kty\":\"OKP\",\"kid\":\"ed\",\"crv\":\"Ed25519\",\"x\":"
                              "\"11qYAYKxCrfVS_7TyWQHOg7hcvPapiMl"
                              "rwIaaPcHURo\"}]}";
    static struct jwt_keys *keys;

    if (keys == NULL) {
        CHECK(jwt_keys_parse(slice_of_string(set), &keys, NULL) == STATUS_OK);
    }
    return keys;
}

static void ask(const struct jwt *jwt)
{
    struct buffer subject = BUFFER_EMPTY;
    uint64_t expires_at_ms = 0;

    (void)jwt_is_by(jwt, slice_of_string("a"));
    (void)jwt_is_for(jwt, slice_of_string("aud"), slice_of_string("a"));
    jwt_append_claim(jwt, slice_of_string("sub"), &subject);
    buffer_close(&subject);
    if (jwt_check(jwt, NOW_MS, &expires_at_ms, NULL) == STATUS_OK) {
        CHECK(!jwt_has_expired(expires_at_ms, NOW_MS));
        CHECK(jwt_verify(jwt, get_keys(), NULL, NULL) == STATUS_PERMISSION);
    }
}

static void try_text(struct slice text)
{
    struct buffer again = BUFFER_EMPTY;
    struct jwt jwt;

    if (jwt_read(text, &jwt, NULL) != STATUS_OK) {
        return;
    }
    buffer_append_slice(&again, jwt.text);
    buffer_append_byte(&again, '.');
    base64_encode(BASE64_URL, buffer_slice(&jwt.signature), &again);
    CHECK(slice_equals(buffer_slice(&again), text));
    buffer_close(&again);
    ask(&jwt);
    jwt_close(&jwt);
}

/* Header, claims and signature with a NUL between them, so that the fuzzer need not learn base64.
 */
static void try_parts(struct slice parts)
{
    struct buffer text = BUFFER_EMPTY;

    for (unsigned i = 0; i < 3; i++) {
        const uint8_t *end = parts.size == 0 ? NULL : memchr(parts.data, 0, parts.size);
        size_t size = end == NULL || i == 2 ? parts.size : (size_t)(end - parts.data);

        base64_encode(BASE64_URL, slice_of(parts.data, size), &text);
        if (i < 2) {
            buffer_append_byte(&text, '.');
        }
        parts = size < parts.size ? slice_from(parts, size + 1) : slice_of(NULL, 0);
    }
    try_text(buffer_slice(&text));
    buffer_close(&text);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    try_text(slice_of(data, size));
    try_parts(slice_of(data, size));
    return 0;
}
