/* Detects two processes with the same member id, as after copying a machine or a data directory.
 *
 * The process that is already connected wins, and the other is refused. If the member has only
 * moved, its old connection breaks within seconds, and its next attempt to connect succeeds. */
#include "raft/net/peer_private.h"

#include "base/net/address.h"

/* If the old connection still delivers frames this long after a second process first connected,
 * both processes must be running. Earlier frames could merely have been delayed. */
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
    /* A different source address proves nothing, as one process can have several. But a process
     * opens a second control connection only to change keys, so one with the same key is a copy's.
     * Other connections are a copy's if they come from the address where a copy was seen. */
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
    /* Record the copy for warnings after only half of PROOF_MS. The copy exits as soon as any
     * member refuses it with PEER_IS_COPY, so the other members might otherwise never warn. */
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
