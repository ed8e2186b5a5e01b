/* An invitation's text is INVITATION_PREFIX followed by these fields in hexadecimal: u8 version
 * (1), u64 expiry time, 8-byte key id, secret, node name, and the first 4 bytes of their SHA-256.
 *
 * The proof in a join request is "EXPIRY-KEY-HMAC". The HMAC covers the node's name and address,
 * and its key is the invitation's secret. */
#include "base/net/invitation.h"

#include <inttypes.h>
#include <stdio.h>

#include <openssl/crypto.h>
#include <openssl/hmac.h>
#include <openssl/sha.h>

#include "base/core/wire.h"
#include "base/text/grammar.h"
#include "base/text/hex.h"

#define FORM        1u
#define KEY_BYTES   (AUTHORITY_ID_BYTES / 2)
#define CHECK_BYTES 4u
#define HMAC_BYTES  32u
#define IDENTITY    "join "
#define MOST_BYTES  (1 + 8 + KEY_BYTES + TLS_SECRET_BYTES + LIMIT_NAME_BYTES + CHECK_BYTES)

_Static_assert(sizeof INVITATION_PREFIX + 2 * MOST_BYTES <= INVITATION_TEXT_BYTES, "it fits");
_Static_assert(20 + 1 + AUTHORITY_ID_BYTES + 1 + 2 * HMAC_BYTES < INVITATION_PROOF_BYTES,
               "it fits");
_Static_assert(sizeof IDENTITY + AUTHORITY_ID_BYTES + 1 + 20 + 1 + LIMIT_NAME_BYTES <=
                   TLS_IDENTITY_BYTES + 1,
               "it fits");

/* --- Deriving an invitation's secret --- */

void invitation_identify(const struct invitation *invitation, char identity[TLS_IDENTITY_BYTES + 1])
{
    (void)snprintf(identity, TLS_IDENTITY_BYTES + 1, IDENTITY "%s %" PRIu64 " %s", invitation->key,
                   invitation->ends_s, invitation->name); /* Cannot be truncated. */
}

bool invitation_is_identity(const char *identity)
{
    return strncmp(identity, IDENTITY, sizeof IDENTITY - 1) == 0;
}

/* Derive the invitation's secret. Returns false if @authority lacks the invitation's key. */
static bool derive(const struct authority *authority, struct invitation *invitation)
{
    char purpose[TLS_IDENTITY_BYTES + 1];

    invitation_identify(invitation, purpose);
    return authority_find(authority, slice_of_string(invitation->key), purpose, invitation->secret);
}

void invitation_make(const struct authority *authority, const char *name, uint64_t ends_s,
                     struct invitation *invitation)
{
    CHECK(grammar_is_name(slice_of_string(name)));
    *invitation = (struct invitation){.ends_s = ends_s};
    memcpy(invitation->name, name, strlen(name) + 1);
    memcpy(invitation->key, authority_id(authority, 0), sizeof invitation->key);
    CHECK(derive(authority, invitation));
}

/* Parse the key id in a TLS identity ("KEY EXPIRY NAME") or in a proof ("EXPIRY-KEY-HMAC"). */
static bool take_key(const char *text, size_t size, struct invitation *invitation)
{
    uint8_t ignored[KEY_BYTES];

    if (size != AUTHORITY_ID_BYTES) {
        return false;
    }
    memcpy(invitation->key, text, size);
    invitation->key[size] = '\0';
    return hex_read(invitation->key, ignored, sizeof ignored);
}

/* Parse the expiry time at *@text, and advance *@text past the delimiter @end that must follow. */
static bool take_end(const char **text, char end, struct invitation *invitation)
{
    const char *at = *text;
    uint64_t value = 0;

    for (; *at >= '0' && *at <= '9' && at - *text < 18; at++) {
        value = value * 10 + (uint64_t)(*at - '0');
    }
    if (at == *text || *at != end) {
        return false;
    }
    *text = at + 1;
    invitation->ends_s = value;
    return true;
}

static bool take_name(struct slice name, struct invitation *invitation)
{
    if (!grammar_is_name(name)) {
        return false;
    }
    memcpy(invitation->name, name.data, name.size);
    invitation->name[name.size] = '\0';
    return true;
}

bool invitation_find(const struct authority *authority, const char *identity,
                     struct invitation *invitation)
{
    struct invitation found = {.ends_s = 0};
    const char *at = identity + sizeof IDENTITY - 1;

    if (!invitation_is_identity(identity) || strlen(at) <= AUTHORITY_ID_BYTES ||
        at[AUTHORITY_ID_BYTES] != ' ' || !take_key(at, AUTHORITY_ID_BYTES, &found)) {
        return false;
    }
    at += AUTHORITY_ID_BYTES + 1;
    if (!take_end(&at, ' ', &found) || !take_name(slice_of_string(at), &found) ||
        !derive(authority, &found)) {
        return false;
    }
    *invitation = found;
    return true;
}

/* --- Text form --- */

static void sum(struct slice bytes, uint8_t check[CHECK_BYTES])
{
    uint8_t hash[SHA256_DIGEST_LENGTH];

    (void)SHA256(bytes.data, bytes.size, hash); /* The result is only a pointer to @hash. */
    memcpy(check, hash, CHECK_BYTES);
}

void invitation_write(const struct invitation *invitation, char text[INVITATION_TEXT_BYTES])
{
    struct buffer bytes = BUFFER_EMPTY;
    uint8_t key[KEY_BYTES];
    uint8_t check[CHECK_BYTES];

    CHECK(hex_read(invitation->key, key, sizeof key));
    wire_put_u8(&bytes, FORM);
    wire_put_u64(&bytes, invitation->ends_s);
    buffer_append(&bytes, key, sizeof key);
    buffer_append(&bytes, invitation->secret, sizeof invitation->secret);
    buffer_append_string(&bytes, invitation->name);
    sum(buffer_slice(&bytes), check);
    buffer_append(&bytes, check, sizeof check);
    memcpy(text, INVITATION_PREFIX, sizeof INVITATION_PREFIX);
    hex_text(bytes.data, bytes.size, text + sizeof INVITATION_PREFIX - 1);
    OPENSSL_cleanse(bytes.data, bytes.size);
    buffer_close(&bytes);
}

/* Strip white space, because pasted text may span lines. Returns false if @text is too long. */
static bool copy_without_space(const char *text, char to[INVITATION_TEXT_BYTES])
{
    size_t size = 0;

    for (; *text != '\0'; text++) {
        if (strchr(" \t\r\n", *text) != NULL) {
            continue;
        }
        if (size == INVITATION_TEXT_BYTES - 1) {
            return false;
        }
        to[size++] = *text;
    }
    to[size] = '\0';
    return true;
}

static bool parse(const char *text, struct invitation *invitation)
{
    const size_t prefix = sizeof INVITATION_PREFIX - 1;
    char copy[INVITATION_TEXT_BYTES];
    uint8_t bytes[MOST_BYTES];
    uint8_t check[CHECK_BYTES];
    struct wire_reader reader;
    struct slice name;
    size_t size;

    if (!copy_without_space(text, copy) || strncmp(copy, INVITATION_PREFIX, prefix) != 0) {
        return false;
    }
    size = strlen(copy + prefix) / 2;
    if (size > sizeof bytes || size <= MOST_BYTES - LIMIT_NAME_BYTES ||
        !hex_read(copy + prefix, bytes, size)) {
        return false;
    }
    sum(slice_of(bytes, size - CHECK_BYTES), check);
    if (memcmp(check, bytes + size - CHECK_BYTES, CHECK_BYTES) != 0) {
        return false;
    }
    reader = wire_reader_of(slice_of(bytes, size - CHECK_BYTES));
    if (wire_get_u8(&reader) != FORM) {
        return false;
    }
    invitation->ends_s = wire_get_u64(&reader);
    hex_text(wire_get_raw(&reader, KEY_BYTES).data, KEY_BYTES, invitation->key);
    memcpy(invitation->secret, wire_get_raw(&reader, TLS_SECRET_BYTES).data, TLS_SECRET_BYTES);
    name = reader.rest;
    return take_name(name, invitation);
}

static enum status refuse_ended(const struct invitation *invitation, uint64_t now_s,
                                struct error *error)
{
    return error_set(
        error, STATUS_PERMISSION,
        "the invitation for \"%s\" expired %" PRIu64
        " minutes ago: create a new one on a member with \"holdfast member invite %s\"",
        invitation->name, (now_s - invitation->ends_s) / 60, invitation->name);
}

enum status invitation_read(const char *text, const char *name, uint64_t now_s,
                            struct invitation *invitation, struct error *error)
{
    struct invitation read = {.ends_s = 0};

    if (!parse(text, &read)) {
        return error_set(error, STATUS_INVALID,
                         "the invitation is incomplete: copy the entire text that \"holdfast "
                         "member invite %s\" prints, starting with \"" INVITATION_PREFIX "\"",
                         name);
    }
    if (strcmp(read.name, name) != 0) {
        return error_set(error, STATUS_INVALID,
                         "the invitation is for a node named \"%s\", not \"%s\": start this node "
                         "with --name %s, or run \"holdfast member invite %s\" on a member",
                         read.name, name, read.name, name);
    }
    if (now_s >= read.ends_s) {
        return refuse_ended(&read, now_s, error);
    }
    *invitation = read;
    return STATUS_OK;
}

/* --- Proving possession of an invitation --- */

static void seal(const struct invitation *invitation, const char *peer_address,
                 uint8_t hmac[HMAC_BYTES])
{
    struct buffer bytes = BUFFER_EMPTY;
    unsigned size = HMAC_BYTES;

    wire_put_bytes(&bytes, slice_of_string("add a member"));
    wire_put_bytes(&bytes, slice_of_string(invitation->name));
    wire_put_bytes(&bytes, slice_of_string(peer_address));
    CHECK(HMAC(EVP_sha256(), invitation->secret, TLS_SECRET_BYTES, bytes.data, bytes.size, hmac,
               &size) != NULL);
    buffer_close(&bytes);
}

void invitation_prove(const struct invitation *invitation, const char *peer_address,
                      char proof[INVITATION_PROOF_BYTES])
{
    uint8_t hmac[HMAC_BYTES];
    char text[2 * HMAC_BYTES + 1];

    seal(invitation, peer_address, hmac);
    hex_text(hmac, sizeof hmac, text);
    (void)snprintf(proof, INVITATION_PROOF_BYTES, "%" PRIu64 "-%s-%s", invitation->ends_s,
                   invitation->key, text); /* Cannot be truncated. */
}

enum status invitation_verify(const struct authority *authority, const char *proof,
                              const char *name, const char *peer_address, uint64_t now_s,
                              struct invitation *invitation, struct error *error)
{
    struct invitation claimed = {.ends_s = 0};
    uint8_t expected[HMAC_BYTES];
    uint8_t hmac[HMAC_BYTES];
    const char *at = proof;

    if (!take_end(&at, '-', &claimed) || strlen(at) != AUTHORITY_ID_BYTES + 1 + 2 * HMAC_BYTES ||
        at[AUTHORITY_ID_BYTES] != '-' || !take_key(at, AUTHORITY_ID_BYTES, &claimed) ||
        !hex_read(at + AUTHORITY_ID_BYTES + 1, hmac, sizeof hmac) ||
        !take_name(slice_of_string(name), &claimed) || !derive(authority, &claimed)) {
        goto refused;
    }
    seal(&claimed, peer_address, expected);
    if (CRYPTO_memcmp(hmac, expected, sizeof hmac) != 0) {
        goto refused;
    }
    if (now_s >= claimed.ends_s) {
        return refuse_ended(&claimed, now_s, error);
    }
    *invitation = claimed;
    return STATUS_OK;

refused:
    return error_set(error, STATUS_PERMISSION,
                     "the invitation for \"%s\" was not issued by this cluster, or the key that "
                     "issued it has been replaced: run \"holdfast member invite %s\" on a member",
                     name, name);
}
