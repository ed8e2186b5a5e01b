/* Serves an image file through FUSE, with the limits of a cloud volume: reads and writes share one
 * budget of requests and one of bytes, and are served in the order of their arrival.
 * tools/compare/large/volume.py puts a loop device on it.
 *
 * usage: bench-volume IMAGE FILE TRACE
 *
 * The image is mounted at FILE until SIGTERM. Nothing is ever synced. FILE's extended attribute
 * "user.limits" takes the numbers of struct limits, separated by spaces. By default, all are 0.
 *
 * While there is a limit, each request appends a struct traced to the file TRACE. Those records are
 * buffered until the attribute is set again. */
#define FUSE_USE_VERSION 31
#include <fuse_lowlevel.h>

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/core/memory.h"
#include "base/core/queue.h"
#include "base/os/clock.h"
#include "base/text/quantity.h"

#define US_NS     1000U
#define SECOND_NS 1000000000U
/* More than a block device has in flight, so that no request waits in the kernel instead. */
#define MAX_IN_FLIGHT 1024U

struct limits {
    uint64_t requests_per_s; /* 0: unlimited. */
    uint64_t bytes_per_s;    /* 0: unlimited. */
    uint64_t credit_us;      /* Budget that was unused for up to this long can still be spent. */
    uint64_t read_us;        /* The latency that is added to each read, ... */
    uint64_t write_us;       /* ... and to each write. It does not delay other requests. */
};

struct traced {
    uint64_t arrival_ns; /* On the monotonic clock. */
    uint64_t wait_ns;    /* For the budget. It is calculated, and excludes the latency. */
    uint64_t offset;
    uint64_t size;
    uint64_t is_write;
};

/* A request whose reply is not due yet. */
struct delayed {
    struct link link;
    fuse_req_t request;
    struct traced facts;
    uint64_t due_ns;
};

static int image;
static FILE *trace;
static struct limits limits;
/* The times up to which each budget is spent. */
static uint64_t requests_spent_ns;
static uint64_t bytes_spent_ns;
/* Reads and writes have different latencies, so each kind has a queue in the order of due_ns. */
static struct queue reads;
static struct queue writes;

/* Returns how long a request must wait for @amount of a budget. */
static uint64_t spend(uint64_t *spent_ns, uint64_t per_s, uint64_t amount, uint64_t now_ns)
{
    if (per_s == 0) {
        return 0;
    }
    if (*spent_ns + limits.credit_us * US_NS < now_ns) {
        *spent_ns = now_ns - limits.credit_us * US_NS;
    }
    *spent_ns += amount * SECOND_NS / per_s;
    return *spent_ns > now_ns ? *spent_ns - now_ns : 0;
}

static void delay(fuse_req_t request, off_t offset, size_t size, bool is_write)
{
    const uint64_t now_ns = clock_ns();
    const uint64_t request_ns = spend(&requests_spent_ns, limits.requests_per_s, 1, now_ns);
    const uint64_t bytes_ns = spend(&bytes_spent_ns, limits.bytes_per_s, size, now_ns);
    const uint64_t wait_ns = request_ns > bytes_ns ? request_ns : bytes_ns;
    struct delayed *delayed = memory_new(sizeof *delayed);

    *delayed = (struct delayed){
        .request = request,
        .facts = {now_ns, wait_ns, (uint64_t)offset, size, is_write},
        .due_ns = now_ns + wait_ns + (is_write ? limits.write_us : limits.read_us) * US_NS,
    };
    queue_push(is_write ? &writes : &reads, &delayed->link);
    if (limits.requests_per_s != 0 || limits.bytes_per_s != 0) {
        /* The next fflush() reports a failure. */
        (void)fwrite(&delayed->facts, sizeof delayed->facts, 1, trace);
    }
}

/* In this file, a reply fails only if the kernel no longer waits for it. */
static void reply(const struct delayed *delayed)
{
    // NOLINTBEGIN(*.EnumCastOutOfRange): libfuse's enum is a set of flags.
    struct fuse_bufvec data = FUSE_BUFVEC_INIT(delayed->facts.size);

    if (delayed->facts.is_write) {
        (void)fuse_reply_write(delayed->request, delayed->facts.size);
        return;
    }
    data.buf[0].flags = FUSE_BUF_IS_FD | FUSE_BUF_FD_SEEK;
    // NOLINTEND(*.EnumCastOutOfRange)
    data.buf[0].fd = image;
    data.buf[0].pos = (off_t)delayed->facts.offset;
    (void)fuse_reply_data(delayed->request, &data, FUSE_BUF_NO_SPLICE);
}

/* Sends the replies in @queue that are due. Returns when the next one is, or UINT64_MAX. */
static uint64_t reply_due(struct queue *queue)
{
    while (!queue_is_empty(queue)) {
        struct delayed *first = CONTAINER_OF(queue_first(queue), struct delayed, link);

        if (first->due_ns > clock_ns()) {
            return first->due_ns;
        }
        queue_remove(&first->link);
        reply(first);
        free(first);
    }
    return UINT64_MAX;
}

static void on_init(void *data, struct fuse_conn_info *connection)
{
    (void)data;
    connection->max_background = MAX_IN_FLIGHT;
    connection->congestion_threshold = MAX_IN_FLIGHT;
    connection->want &= ~(unsigned)FUSE_CAP_SPLICE_READ;
}

static void on_getattr(fuse_req_t request, fuse_ino_t inode, struct fuse_file_info *file)
{
    struct stat facts;

    (void)inode;
    (void)file;
    (void)(fstat(image, &facts) == 0 ? fuse_reply_attr(request, &facts, 3600)
                                     : fuse_reply_err(request, errno));
}

static void on_read(fuse_req_t request, fuse_ino_t inode, size_t size, off_t offset,
                    struct fuse_file_info *file)
{
    (void)inode;
    (void)file;
    delay(request, offset, size, false);
}

static void on_write(fuse_req_t request, fuse_ino_t inode, const char *data, size_t size,
                     off_t offset, struct fuse_file_info *file)
{
    const ssize_t done = pwrite(image, data, size, offset);

    (void)inode;
    (void)file;
    if (done < 0) {
        (void)fuse_reply_err(request, errno);
    } else {
        delay(request, offset, (size_t)done, true);
    }
}

static bool parse_limits(const char *value, size_t size, struct limits *parsed)
{
    uint64_t *const fields[] = {&parsed->requests_per_s, &parsed->bytes_per_s, &parsed->credit_us,
                                &parsed->read_us, &parsed->write_us};
    char text[sizeof fields / sizeof fields[0] * QUANTITY_TEXT_BYTES];
    char *rest = text;

    /* Valid values are never truncated. */
    (void)snprintf(text, sizeof text, "%.*s", (int)size, value);
    for (size_t i = 0; i < sizeof fields / sizeof fields[0]; i++) {
        if (rest == NULL || quantity_parse_count(strsep(&rest, " "), fields[i]) != STATUS_OK) {
            return false;
        }
    }
    return rest == NULL;
}

static void on_setxattr(fuse_req_t request, fuse_ino_t inode, const char *name, const char *value,
                        size_t size, int flags)
{
    struct limits parsed;

    (void)inode;
    (void)flags;
    if (strcmp(name, "user.limits") != 0 || !parse_limits(value, size, &parsed)) {
        (void)fuse_reply_err(request, EINVAL);
        return;
    }
    limits = parsed;
    (void)fuse_reply_err(request, fflush(trace) == 0 && !ferror(trace) ? 0 : EIO);
}

static bool serve(struct fuse_session *session)
{
    struct pollfd kernel = {.fd = fuse_session_fd(session), .events = POLLIN};
    struct fuse_buf message = {0};
    int size = 0;

    while (!fuse_session_exited(session) && (size >= 0 || size == -EINTR)) {
        const uint64_t read_ns = reply_due(&reads);
        const uint64_t write_ns = reply_due(&writes);
        const uint64_t due_ns = read_ns < write_ns ? read_ns : write_ns;
        const uint64_t now_ns = clock_ns();
        const uint64_t left_ns = due_ns > now_ns ? due_ns - now_ns : 0;
        /* Waking up regularly also notices a signal that came just before ppoll(). */
        const struct timespec timeout = {.tv_nsec =
                                             left_ns < SECOND_NS ? (long)left_ns : SECOND_NS - 1};

        size =
            ppoll(&kernel, 1, &timeout, NULL) > 0 ? fuse_session_receive_buf(session, &message) : 0;
        if (size > 0) {
            fuse_session_process_buf(session, &message);
        }
    }
    free(message.mem);
    return size >= 0 || size == -EINTR;
}

int main(int argc, char *argv[])
{
    static const struct fuse_lowlevel_ops operations = {
        .init = on_init,
        .getattr = on_getattr,
        .read = on_read,
        .write = on_write,
        .setxattr = on_setxattr,
    };
    struct fuse_args arguments = FUSE_ARGS_INIT(1, argv);
    struct fuse_session *session;
    bool is_well;

    if (argc != 4) {
        (void)fputs("usage: bench-volume IMAGE FILE TRACE\n", stderr);
        return 2;
    }
    image = open(argv[1], O_RDWR | O_CLOEXEC);
    trace = image < 0 ? NULL : fopen(argv[3], "we");
    if (trace == NULL) {
        perror(image < 0 ? argv[1] : argv[3]);
        return EXIT_FAILURE;
    }
    queue_init(&reads);
    queue_init(&writes);
    (void)prctl(PR_SET_TIMERSLACK, US_NS); /* Otherwise replies are up to 50 us late. */
    session = fuse_session_new(&arguments, &operations, sizeof operations, NULL);
    /* libfuse prints the cause of each failure. */
    if (session == NULL || fuse_set_signal_handlers(session) != 0 ||
        fuse_session_mount(session, argv[2]) != 0) {
        return EXIT_FAILURE;
    }
    is_well = serve(session);
    fuse_session_unmount(session);
    return is_well ? EXIT_SUCCESS : EXIT_FAILURE;
}
