/* Any file is refused, or becomes a set of keys that can be used. */
#include "api/keys/jwt_key_files.h"
#include "api/keys/jwt_keys.h"
#include "base/core/check.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

/* With each algorithm; a key may be one that anything fits. */
static void use(const struct jwt_keys *keys)
{
    static const char *const algorithms[] = {"RS256", "ES256", "EdDSA"};
    static const uint8_t bytes[256];
    struct jwt_signature signature = {.text = slice_of_string("a.b"), .bytes = slice_of(bytes, 64)};

    for (unsigned i = 0; i < 3; i++) {
        signature.algorithm = slice_of_string(algorithms[i]);
        if (jwt_keys_verify(keys, &signature, NULL, NULL) != STATUS_OK) {
            signature.bytes.size = sizeof bytes;
        }
    }
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct buffer json = BUFFER_EMPTY;
    struct jwt_keys *keys;

    if (jwt_keys_parse(slice_of(data, size), &keys, NULL) == STATUS_OK) {
        use(keys);
        jwt_keys_free(keys);
    }
    if (jwt_keys_convert(slice_of(data, size), &json, NULL) == STATUS_OK) {
        CHECK(jwt_keys_parse(buffer_slice(&json), &keys, NULL) == STATUS_OK);
        jwt_keys_free(keys);
    } else {
        CHECK(json.size == 0);
    }
    buffer_close(&json);
    return 0;
}
