/* Two processes with one member's id, as after a machine or a data directory was copied.
 *
 * The one that is connected keeps its place. If the member has moved instead, its old connection
 * breaks within seconds, and the next call succeeds. */
#include "raft/net/peer_private.h"

#include "base/net/address.h"

/* Frames that arrive this long after the other's first call were not merely delayed. */
#define PROOF_MS   3000u
#define WARNING_MS 300000u

static bool is_other_process(const struct member *member, const struct frame_hello *hello,
                             const struct sockaddr_storage *origin, const char *key)
{
    if (!slice_equals_string(hello->peer_address, member->in_address)) {
        return true;
    }
    if (origin->ss_family == AF_UNSPEC || address_is_same(origin, &member->origin)) {
        return false;
    }
    /* One process can have several source addresses. But it makes a second control connection
     * only to change the key. */
    return hello->purpose == PURPOSE_CONTROL
               ? strcmp(key, channel_key(member->in)) == 0
               : member->copy_since_ms != 0 && address_is_same(origin, &member->copy_origin);
}

enum status peer_check_copy(struct member *member, const struct frame_hello *hello,
                            const struct sockaddr_storage *origin, const char *key,
                            struct error *why)
{
    uint64_t now_ms = uv_now(member->peers->loop);

    if (member->in == NULL || !is_other_process(member, hello, origin, key)) {
        return STATUS_OK;
    }
    if (member->copy_since_ms == 0 || now_ms - member->copy_called_ms > PROOF_MS) {
        member->copy_since_ms = now_ms;
    }
    member->copy_called_ms = now_ms;
    member->copy_origin = *origin;
    /* Earlier than the proof, so that all members warn although the first proof ends the copy. */
    if (member->heard_ms >= member->copy_since_ms + PROOF_MS / 2) {
        member->copy_refused_ms = now_ms;
    }
    if (member->heard_ms < member->copy_since_ms + PROOF_MS) {
        return error_set(why, STATUS_BUSY, "member \"%.*s\" is still connected from %s",
                         (int)hello->name.size, (const char *)hello->name.data, member->in_address);
    }
    return error_set(why, PEER_IS_COPY, "member \"%.*s\" is already running at %s",
                     (int)hello->name.size, (const char *)hello->name.data, member->in_address);
}

bool peers_saw_copy(const struct peers *peers, uint64_t id)
{
    const struct member *member = peer_find(peers, id);

    return member != NULL && member->copy_refused_ms != 0 &&
           uv_now(peers->loop) - member->copy_refused_ms < WARNING_MS;
}
