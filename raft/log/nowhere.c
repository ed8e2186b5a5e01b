#include "raft/log/nowhere.h"

static int init_transport(struct raft_uv_transport *transport, raft_id id, const char *address)
{
    (void)transport;
    (void)id;
    (void)address;
    return 0;
}

static int listen_nowhere(struct raft_uv_transport *transport, raft_uv_accept_cb cb)
{
    (void)transport;
    (void)cb;
    return 0;
}

static int connect_never(struct raft_uv_transport *transport, struct raft_uv_connect *request,
                         raft_id id, const char *address, raft_uv_connect_cb cb)
{
    (void)transport;
    (void)request;
    (void)id;
    (void)address;
    (void)cb;
    return RAFT_NOCONNECTION;
}

static void close_transport(struct raft_uv_transport *transport, raft_uv_transport_close_cb cb)
{
    cb(transport);
}

struct raft_uv_transport nowhere_transport(void)
{
    return (struct raft_uv_transport){.version = 1,
                                      .init = init_transport,
                                      .listen = listen_nowhere,
                                      .connect = connect_never,
                                      .close = close_transport};
}
