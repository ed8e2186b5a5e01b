#include "raft/net/peer_keys.h"

#include <openssl/crypto.h>

/* Label for deriving the nodes' pre-shared key. It must be the same in all versions. */
#define PURPOSE "holdfast nodes"

/* Returns the current authority, which the caller must release; NULL if there is none. */
static struct authority *hold(const struct peer_keys *keys)
{
    return keys == NULL || keys->authority == NULL ? NULL : authority_file_get(keys->authority);
}

static bool is_invited(const struct peer_keys *keys)
{
    return keys != NULL && keys->invitation.name[0] != '\0';
}

bool peer_keys_exist(const struct peer_keys *keys)
{
    struct authority *authority = hold(keys);

    authority_release(authority);
    return authority != NULL || is_invited(keys);
}

bool peer_keys_allow_plain(const struct peer_keys *keys, bool is_loopback)
{
    if (keys == NULL) {
        return is_loopback;
    }
    return keys->allows_insecure || (is_loopback && keys->began_open);
}

static struct tls *connect_invited(const struct authority *authority, const char *identity)
{
    struct invitation invitation;
    struct tls *tls;

    if (!invitation_find(authority, identity, &invitation)) {
        return NULL; /* The key that issued the invitation has been removed. */
    }
    tls = tls_connect(identity, invitation.secret);
    OPENSSL_cleanse(&invitation, sizeof invitation);
    return tls;
}

struct tls *peer_keys_connect(const struct peer_keys *keys, const char *invitation,
                              unsigned attempt)
{
    struct authority *authority = hold(keys);
    uint8_t secret[TLS_SECRET_BYTES];
    struct tls *tls = NULL;

    if (authority != NULL && invitation[0] != '\0') {
        tls = attempt == 0 ? connect_invited(authority, invitation) : NULL;
        attempt -= attempt > 0;
    }
    if (tls == NULL && authority != NULL && attempt < authority_count(authority)) {
        authority_derive(authority, attempt, PURPOSE, secret);
        tls = tls_connect(authority_id(authority, attempt), secret);
        OPENSSL_cleanse(secret, sizeof secret);
    }
    authority_release(authority);
    return tls;
}

bool peer_keys_find(const struct peer_keys *keys, struct slice identity,
                    uint8_t secret[TLS_SECRET_BYTES])
{
    struct authority *authority = hold(keys);
    char own[TLS_IDENTITY_BYTES + 1];
    bool is_found;

    if (authority != NULL) {
        is_found = authority_find(authority, identity, PURPOSE, secret);
        authority_release(authority);
        return is_found;
    }
    if (!is_invited(keys)) {
        return false;
    }
    invitation_identify(&keys->invitation, own);
    if (!slice_equals_string(identity, own)) {
        return false;
    }
    memcpy(secret, keys->invitation.secret, TLS_SECRET_BYTES);
    return true;
}

bool peer_keys_hold(const struct peer_keys *keys, const char *identity)
{
    uint8_t secret[TLS_SECRET_BYTES];
    bool is_found = peer_keys_find(keys, slice_of_string(identity), secret);

    OPENSSL_cleanse(secret, sizeof secret);
    return is_found;
}
