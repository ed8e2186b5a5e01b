/* Serves an image file through FUSE, with the limits of a cloud volume: reads and writes share one
 * budget of requests and one of bytes. tools/compare/large/volume.py puts a loop device on it.
 *
 * usage: bench-volume IMAGE FILE
 *
 * The image is mounted at FILE until SIGTERM. FILE's extended attribute "user.limits" sets the
 * limits per second, as "REQUESTS BYTES"; the default, 0, is unlimited. Nothing is ever synced. */
#define FUSE_USE_VERSION 31
#include <fuse.h>

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/os/clock.h"
#include "base/text/quantity.h"

#define MS_NS     1000000U
#define SECOND_NS 1000000000U
/* Budget that was unused for up to this long can still be spent. This also makes up for sleeps that
 * last longer than requested. */
#define CREDIT_NS (5ULL * MS_NS)

/* A rate limit. Each request advances spent_ns by its cost, and sleeps until about that time. */
struct limit {
    uint64_t per_s;
    uint64_t spent_ns;
};

static int image;
static struct limit requests;
static struct limit bytes;

static void spend(struct limit *limit, uint64_t amount)
{
    const uint64_t now_ns = clock_ns();

    if (limit->per_s == 0) {
        return;
    }
    if (limit->spent_ns + CREDIT_NS < now_ns) {
        limit->spent_ns = now_ns - CREDIT_NS;
    }
    limit->spent_ns += amount * SECOND_NS / limit->per_s;
    if (limit->spent_ns > now_ns + MS_NS) {
        clock_sleep_ms((limit->spent_ns - now_ns) / MS_NS);
    }
}

static int on_getattr(const char *path, struct stat *facts, struct fuse_file_info *file)
{
    (void)path;
    (void)file;
    return fstat(image, facts) == 0 ? 0 : -errno;
}

static int on_read(const char *path, char *data, size_t size, off_t offset,
                   struct fuse_file_info *file)
{
    ssize_t done;

    (void)path;
    (void)file;
    spend(&requests, 1);
    spend(&bytes, size);
    done = pread(image, data, size, offset);
    return done >= 0 ? (int)done : -errno;
}

static int on_write(const char *path, const char *data, size_t size, off_t offset,
                    struct fuse_file_info *file)
{
    ssize_t done;

    (void)path;
    (void)file;
    spend(&requests, 1);
    spend(&bytes, size);
    done = pwrite(image, data, size, offset);
    return done >= 0 ? (int)done : -errno;
}

static int on_setxattr(const char *path, const char *name, const char *value, size_t size,
                       int flags)
{
    char text[2 * QUANTITY_TEXT_BYTES];
    char *second;

    (void)path;
    (void)flags;
    /* Valid values are never truncated. */
    (void)snprintf(text, sizeof text, "%.*s", (int)size, value);
    second = strchr(text, ' ');
    if (strcmp(name, "user.limits") != 0 || second == NULL) {
        return -EINVAL;
    }
    *second++ = '\0';
    return quantity_parse_count(text, &requests.per_s) == STATUS_OK &&
                   quantity_parse_count(second, &bytes.per_s) == STATUS_OK
               ? 0
               : -EINVAL;
}

int main(int argc, char *argv[])
{
    static const struct fuse_operations operations = {
        .getattr = on_getattr,
        .read = on_read,
        .write = on_write,
        .setxattr = on_setxattr,
    };
    char in_foreground[] = "-f";
    char one_thread[] = "-s";
    char *arguments[] = {argv[0], in_foreground, one_thread, argv[argc - 1], NULL};

    if (argc != 3) {
        (void)fputs("usage: bench-volume IMAGE FILE\n", stderr);
        return 2;
    }
    image = open(argv[1], O_RDWR | O_CLOEXEC);
    if (image < 0) {
        perror(argv[1]);
        return EXIT_FAILURE;
    }
    return fuse_main(4, arguments, &operations, NULL);
}
