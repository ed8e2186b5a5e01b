/* Loaded into a daemon by LD_PRELOAD: each TLS write counts as 4 GiB. For each update of a key, it
 * prints how much was written with that key. */
#include <dlfcn.h>
#include <stdint.h>
#include <stdio.h>

#include <openssl/ssl.h>

#define WRITE_GIB 4U

static __typeof__(SSL_write_ex) *real_write;
static __typeof__(SSL_key_update) *real_update;

__attribute__((constructor)) static void prepare(void)
{
    *(void **)&real_write = dlsym(RTLD_NEXT, "SSL_write_ex");
    *(void **)&real_update = dlsym(RTLD_NEXT, "SSL_key_update");
}

/* The count is kept in a limit for early data, which these connections never send. */
int SSL_write_ex(SSL *s, const void *buf, size_t num, size_t *written)
{
    const int result = real_write(s, buf, num, written);

    *written = (size_t)WRITE_GIB << 30;
    return result == 1 ? SSL_set_max_early_data(s, SSL_get_max_early_data(s) + WRITE_GIB) : result;
}

int SSL_key_update(SSL *s, int updatetype)
{
    (void)fprintf(stderr, "{\"msg\":\"key updated after %u GiB\"}\n", SSL_get_max_early_data(s));
    return SSL_set_max_early_data(s, 0) == 1 ? real_update(s, updatetype) : 0;
}
