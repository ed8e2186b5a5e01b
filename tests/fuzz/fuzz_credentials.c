/* What strangers show to get in, and what operators paste: whatever it is, it is refused, or is
 * read again as it was written. Nobody gets in who does not know the authority. With "f" at the
 * beginning, it is a file, which takes long to read. */
#include <stdlib.h>
#include <string.h>

#include "base/core/check.h"
#include "base/net/invitation.h"
#include "base/net/node_token.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

#define NOW_S 1800000000u
#define NAME  "n2"

static void check_invitation(const char *text)
{
    struct invitation first;
    struct invitation second;
    struct error error;
    char written[INVITATION_TEXT_BYTES];

    if (invitation_read(text, NAME, NOW_S, &first, &error) != STATUS_OK) {
        CHECK(error.text[0] != '\0');
        return;
    }
    invitation_write(&first, written);
    CHECK(invitation_read(written, NAME, NOW_S, &second, NULL) == STATUS_OK);
    CHECK(memcmp(first.secret, second.secret, sizeof first.secret) == 0);
}

static void check_authority(struct slice pem)
{
    struct authority *first;
    struct authority *second;
    struct buffer written = BUFFER_EMPTY;
    struct error error;

    if (authority_parse(pem, &first, &error) != STATUS_OK) {
        CHECK(error.text[0] != '\0');
        return;
    }
    authority_write(first, &written);
    CHECK(authority_parse(buffer_slice(&written), &second, NULL) == STATUS_OK);
    CHECK(strcmp(authority_id(first, 0), authority_id(second, 0)) == 0);
    authority_release(second);
    authority_release(first);
    buffer_close(&written);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static struct authority *authority;
    struct invitation found;
    char *text;

    if (size == 0 || data[0] == 'f') {
        check_authority(slice_of(data + 1, size == 0 ? 0 : size - 1));
        return 0;
    }
    text = malloc(size + 1); /* Of the exact size, for the sanitizer to see. */
    CHECK(text != NULL);
    memcpy(text, data, size);
    text[size] = '\0';
    authority = authority == NULL ? authority_new() : authority;

    CHECK(invitation_verify(authority, text, NAME, "10.0.0.2:7081", NOW_S, &found, NULL) !=
          STATUS_OK);
    CHECK(!node_token_is_good(authority, slice_of(text, size)));
    /* The name of a key is no secret. What is made by it is. */
    CHECK(!invitation_find(authority, text, &found) || found.name[0] != '\0');
    check_invitation(text);
    free(text);
    return 0;
}
