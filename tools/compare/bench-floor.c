/* One node of a minimal three-node cluster, with which tools/bench-compare measures the cost of the
 * machine's network and disk alone. A write goes to the leader, and is acknowledged when two of the
 * three nodes have it on disk. Any other request gets a response immediately. There is no state, no
 * validation and no failover, and all responses are the same.
 *
 * usage: bench-floor NUMBER LOG_FILE PORT LEADER_PORT
 *
 * Node 1 is the leader, and must be started first. Both ports are on loopback: PORT is for clients,
 * and LEADER_PORT is where the leader accepts the two followers. */
#include <errno.h>
#include <fcntl.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/core/buffer.h"

#define NODES            3u
#define MAJORITY         2u
#define MOST_DESCRIPTORS 4096
#define EVENTS           256
#define READ_BYTES       65536u
#define BLOCK_BYTES      4096u
#define LOG_BYTES        (8u << 20) /* The log is a ring buffer. */
#define ANSWER_BYTES     390        /* The size of Holdfast's response to a put. */
#define ANSWER_HEAD      "HTTP/1.1 200 OK\r\nContent-Length: %3zu\r\n\r\n"

enum kind {
    FORWARD,  /* Message to the leader: head.number client writes follow. */
    ENTRY,    /* Message to a follower: the entry with index head.number follows. */
    STORED,   /* Message to the leader: the entry with index head.number is on disk. */
    COMMITTED /* Message to a follower: acknowledge the oldest head.number writes. */
};

struct head {
    enum kind kind;
    uint32_t number;
    uint32_t size;
};

/* In the arrays of size NODES, index 0 is this node. On a follower, index 1 is the leader. */
static bool is_leader;
static int peers[NODES] = {-1, -1, -1};
static int events;
static struct buffer inputs[MOST_DESCRIPTORS];
static struct buffer waiting;      /* Descriptors of the clients with unacknowledged writes. */
static struct buffer gathered;     /* Writes not yet forwarded or proposed. */
static uint32_t n_gathered[NODES]; /* Number of writes in "gathered", per node of origin. */
static uint32_t n_proposed[NODES]; /* Number of writes in the last entry, per node of origin. */
static uint32_t last_index;
static unsigned n_copies = MAJORITY; /* Nodes that have stored the last entry. */
static int log_fd;
static uint8_t *log_blocks;
static char answer[ANSWER_BYTES];

static void require(bool is_true, const char *what)
{
    if (!is_true) {
        (void)fprintf(stderr, "bench-floor: could not %s: %s\n", what, strerror(errno));
        exit(EXIT_FAILURE);
    }
}

/* --- Opening and writing the log file --- */

static void store(struct slice bytes)
{
    static size_t offset;
    size_t size = (bytes.size + BLOCK_BYTES - 1) / BLOCK_BYTES * BLOCK_BYTES;

    require(size <= LOG_BYTES, "store this many writes at once");
    offset = offset + size > LOG_BYTES ? 0 : offset;
    memcpy(log_blocks, bytes.data, bytes.size);
    require(pwrite(log_fd, log_blocks, size, (off_t)offset) == (ssize_t)size, "write the log");
    offset += size;
}

/* Fill the file once, so that later writes do not involve the file system's journal. */
static void open_log(const char *path)
{
    log_fd = open(path, O_WRONLY | O_CREAT | O_DIRECT | O_DSYNC, 0600);
    log_blocks = aligned_alloc(BLOCK_BYTES, LOG_BYTES);
    require(log_fd >= 0 && log_blocks != NULL, "open the log");
    memset(log_blocks, 0, LOG_BYTES);
    require(write(log_fd, log_blocks, LOG_BYTES) == LOG_BYTES, "fill the log");
}

/* --- Clients --- */

static void send_answer(int fd)
{
    require(send(fd, answer, sizeof answer, MSG_NOSIGNAL) == sizeof answer, "answer");
}

static void answer_writes(uint32_t n)
{
    for (size_t i = 0; i < n; i++) {
        int fd;

        memcpy(&fd, waiting.data + i * sizeof fd, sizeof fd);
        send_answer(fd);
    }
    buffer_consume(&waiting, n * sizeof(int));
}

/* Handle the first request in @input. Returns its size, or 0 if it is still incomplete. */
static size_t take_request(int fd, struct slice input)
{
    static const char field[] = "Content-Length: ";
    const uint8_t *end = memmem(input.data, input.size, "\r\n\r\n", 4);
    size_t size = end == NULL ? 0 : (size_t)(end - input.data) + 4;
    const char *length = memmem(input.data, size, field, sizeof field - 1);

    size += length == NULL ? 0 : strtoul(length + sizeof field - 1, NULL, 10);
    if (size == 0 || size > input.size) {
        return 0;
    }
    if (length == NULL) {
        send_answer(fd);
        return size;
    }
    buffer_append(&gathered, input.data, size);
    buffer_append(&waiting, &fd, sizeof fd);
    n_gathered[0]++;
    return size;
}

/* --- Nodes --- */

static void tell(unsigned node, enum kind kind, uint32_t number, struct slice bytes)
{
    struct head head = {.kind = kind, .number = number, .size = (uint32_t)bytes.size};
    struct iovec parts[] = {{&head, sizeof head}, {(void *)bytes.data, bytes.size}};
    const struct msghdr message = {.msg_iov = parts, .msg_iovlen = 2};

    require(sendmsg(peers[node], &message, MSG_NOSIGNAL) == (ssize_t)(sizeof head + bytes.size),
            "send to another node");
}

static void count_copy(uint32_t index)
{
    if (index != last_index || ++n_copies != MAJORITY) {
        return;
    }
    for (unsigned node = 1; node < NODES; node++) {
        if (n_proposed[node] > 0) {
            tell(node, COMMITTED, n_proposed[node], slice_of(NULL, 0));
        }
    }
    answer_writes(n_proposed[0]);
}

/* Handle the first message in @input from @node. Returns its size, or 0 if it is incomplete. */
static size_t take_message(unsigned node, struct slice input)
{
    struct head head;
    struct slice bytes;

    if (input.size < sizeof head) {
        return 0;
    }
    memcpy(&head, input.data, sizeof head);
    if (input.size - sizeof head < head.size) {
        return 0;
    }
    bytes = slice_of(input.data + sizeof head, head.size);
    switch (head.kind) {
    case FORWARD:
        buffer_append_slice(&gathered, bytes);
        n_gathered[node] += head.number;
        break;
    case ENTRY:
        store(bytes);
        tell(node, STORED, head.number, slice_of(NULL, 0));
        break;
    case STORED:
        count_copy(head.number);
        break;
    case COMMITTED:
        answer_writes(head.number);
        break;
    }
    return sizeof head + head.size;
}

/* Forward the gathered writes, or on the leader, propose them. The leader has one entry in flight
 * at a time, and sends it to the followers before writing it to its own disk. */
static void send_gathered(void)
{
    if (gathered.size == 0 || n_copies < MAJORITY) {
        return;
    }
    if (is_leader) {
        last_index++;
        memcpy(n_proposed, n_gathered, sizeof n_proposed);
        for (unsigned node = 1; node < NODES; node++) {
            tell(node, ENTRY, last_index, buffer_slice(&gathered));
        }
        store(buffer_slice(&gathered));
        n_copies = 1;
    } else {
        tell(1, FORWARD, n_gathered[0], buffer_slice(&gathered));
    }
    buffer_clear(&gathered);
    memset(n_gathered, 0, sizeof n_gathered);
}

/* --- Sockets --- */

static int watch(int fd)
{
    struct epoll_event event = {.events = EPOLLIN, .data.fd = fd};
    int on = 1;

    require(fd >= 0 && fd < MOST_DESCRIPTORS &&
                setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on) == 0 &&
                epoll_ctl(events, EPOLL_CTL_ADD, fd, &event) == 0,
            "accept a connection");
    return fd;
}

static struct sockaddr_in address_of(const char *port)
{
    return (struct sockaddr_in){.sin_family = AF_INET,
                                .sin_port = htons((uint16_t)strtoul(port, NULL, 10)),
                                .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
}

static int listen_at(const char *port)
{
    struct sockaddr_in address = address_of(port);
    int fd = socket(AF_INET, SOCK_STREAM, 0);

    require(fd >= 0 && bind(fd, (struct sockaddr *)&address, sizeof address) == 0 &&
                listen(fd, MOST_DESCRIPTORS) == 0,
            "listen");
    return fd;
}

static int connect_to(const char *port)
{
    struct sockaddr_in address = address_of(port);
    int fd = socket(AF_INET, SOCK_STREAM, 0);

    require(fd >= 0 && connect(fd, (struct sockaddr *)&address, sizeof address) == 0,
            "reach the leader");
    return fd;
}

static void receive(int fd)
{
    static uint8_t bytes[READ_BYTES];
    struct buffer *input = &inputs[fd];
    unsigned node = fd == peers[1] ? 1 : fd == peers[2] ? 2 : 0;
    ssize_t got = read(fd, bytes, sizeof bytes);
    size_t taken = 1;

    if (got <= 0) {
        buffer_clear(input);
        require(close(fd) == 0, "close a connection");
        return;
    }
    buffer_append(input, bytes, (size_t)got);
    while (input->size > 0 && taken > 0) {
        taken = node == 0 ? take_request(fd, buffer_slice(input))
                          : take_message(node, buffer_slice(input));
        buffer_consume(input, taken);
    }
}

static void accept_one(int listener, bool is_node)
{
    int fd = watch(accept(listener, NULL, NULL));

    if (is_node) {
        peers[peers[1] < 0 ? 1 : 2] = fd;
    }
}

int main(int argc, char **argv)
{
    struct epoll_event ready[EVENTS];
    int nodes = -1;
    int clients;

    if (argc != 5) {
        (void)fprintf(stderr, "usage: bench-floor NUMBER LOG_FILE PORT LEADER_PORT\n");
        return 2;
    }
    (void)snprintf(answer, sizeof answer, ANSWER_HEAD,
                   sizeof answer - (size_t)snprintf(NULL, 0, ANSWER_HEAD, sizeof answer));
    is_leader = strcmp(argv[1], "1") == 0;
    events = epoll_create1(0);
    open_log(argv[2]);
    if (is_leader) {
        nodes = watch(listen_at(argv[4]));
    } else {
        peers[1] = watch(connect_to(argv[4]));
    }
    clients = watch(listen_at(argv[3]));
    for (;;) {
        int n = epoll_wait(events, ready, EVENTS, -1);

        require(n >= 0 || errno == EINTR, "wait");
        for (int i = 0; i < n; i++) {
            int fd = ready[i].data.fd;

            if (fd == nodes || fd == clients) {
                accept_one(fd, fd == nodes);
            } else {
                receive(fd);
            }
        }
        send_gathered();
    }
}
