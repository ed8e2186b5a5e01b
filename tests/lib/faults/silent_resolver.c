/* Loaded into a daemon by LD_PRELOAD: no name server answers for names that end with
 * ".silent.invalid". The file named by HOLDFAST_TEST_ASKED is made when it is asked for one. */
#include <dlfcn.h>
#include <fcntl.h>
#include <netdb.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define SILENT ".silent.invalid"

typedef int (*getaddrinfo_cb)(const char *host, const char *port, const struct addrinfo *hints,
                              struct addrinfo **results);

static void tell(void)
{
    const char *path = getenv("HOLDFAST_TEST_ASKED");
    int fd = path == NULL ? -1 : open(path, O_WRONLY | O_CREAT | O_CLOEXEC, 0600);

    if (fd >= 0) {
        (void)close(fd);
    }
}

int getaddrinfo(const char *host, const char *port, const struct addrinfo *hints,
                struct addrinfo **results)
{
    size_t size = host == NULL ? 0 : strlen(host);
    getaddrinfo_cb real;

    if (size > strlen(SILENT) && strcmp(host + size - strlen(SILENT), SILENT) == 0) {
        tell();
        for (;;) {
            (void)pause();
        }
    }
    *(void **)&real = dlsym(RTLD_NEXT, "getaddrinfo");
    return real(host, port, hints, results);
}
