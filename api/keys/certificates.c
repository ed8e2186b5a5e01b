#include "api/keys/certificates.h"

#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>

#include "api/keys/certificate_files.h"
#include "api/keys/server_names.h"
#include "base/core/check.h"
#include "base/core/memory.h"
#include "base/net/address.h"
#include "base/net/authority_file.h"
#include "base/net/certificate.h"
#include "base/os/clock.h"

#define DAY_S      86400
#define WARN_DAYS  14
#define MAX_SIGNED 64u /* Size of the LRU cache of issued certificates. */

/* The host name that a client requested (SNI) and the local address that it connected to. Each
 * is "" if unknown. */
struct names {
    char asked[ADDRESS_HOST_BYTES + 1];
    char reached[ADDRESS_HOST_BYTES + 1];
};

struct signed_certificate {
    struct certificate *certificate; /* NULL if this cache slot is free. */
    struct names names;
    unsigned version; /* The version of the authority that signed the certificate. */
    int64_t made_s;
    uint64_t used; /* Sequence number of the last use, for LRU eviction. */
};

struct certificates {
    struct certificate_files *files; /* NULL without --tls-cert. */
    struct authority_file *authority;
    char advertised[ADDRESS_HOST_BYTES + 1]; /* The advertised API host; "" if there is none. */
    struct server_names given;
    pthread_mutex_t mutex;
    uint64_t uses;
    struct signed_certificate made[MAX_SIGNED];
};

/* --- Names --- */

static struct names find_names(const char *asked, const struct sockaddr *reached)
{
    struct names names = {.reached = ""};

    server_names_copy(asked, names.asked);
    if ((reached->sa_family == AF_INET || reached->sa_family == AF_INET6) &&
        uv_ip_name(reached, names.reached, sizeof names.reached) != 0) {
        names.reached[0] = '\0';
    }
    return names;
}

/* --- Certificates issued by the cluster's authority --- */

static void add_once(const char **list, unsigned *n, const char *name)
{
    bool is_new = name[0] != '\0';

    for (unsigned i = 0; i < *n && is_new; i++) {
        is_new = strcmp(list[i], name) != 0;
    }
    if (is_new) {
        list[(*n)++] = name;
    }
}

static struct certificate *sign(const struct certificates *certificates,
                                const struct authority *authority, const struct names *names,
                                int64_t now_s)
{
    /* Always include localhost: clients use it with tunnels and published container ports. */
    const char *const always[] = {names->asked, names->reached, certificates->advertised,
                                  "localhost",  "127.0.0.1",    "::1"};
    const char *used[sizeof always / sizeof *always + SERVER_NAMES_MAX];
    unsigned n = 0;

    for (size_t i = 0; i < sizeof always / sizeof *always; i++) {
        add_once(used, &n, always[i]);
    }
    for (unsigned i = 0; i < certificates->given.n; i++) {
        add_once(used, &n, certificates->given.list[i]);
    }
    return authority_certify(authority, used, n, now_s);
}

/* Find a cached certificate that is less than a day old. The caller must hold the mutex. */
static struct signed_certificate *find_signed(struct certificates *certificates,
                                              const struct names *names, unsigned version,
                                              int64_t now_s)
{
    for (unsigned i = 0; i < MAX_SIGNED; i++) {
        struct signed_certificate *made = &certificates->made[i];

        if (made->certificate != NULL && made->version == version &&
            llabs(now_s - made->made_s) < DAY_S && strcmp(made->names.asked, names->asked) == 0 &&
            strcmp(made->names.reached, names->reached) == 0) {
            return made;
        }
    }
    return NULL;
}

static struct certificate *get_signed(struct certificates *certificates, const struct names *names,
                                      unsigned version, int64_t now_s)
{
    struct certificate *certificate = NULL;
    struct signed_certificate *made;

    CHECK(pthread_mutex_lock(&certificates->mutex) == 0);
    made = find_signed(certificates, names, version, now_s);
    if (made != NULL) {
        made->used = ++certificates->uses;
        certificate = certificate_hold(made->certificate);
    }
    CHECK(pthread_mutex_unlock(&certificates->mutex) == 0);
    return certificate;
}

/* Add @made to the cache, evicting the least recently used certificate. */
static void keep_signed(struct certificates *certificates, const struct signed_certificate *made)
{
    struct signed_certificate *place = &certificates->made[0];

    CHECK(pthread_mutex_lock(&certificates->mutex) == 0);
    for (unsigned i = 1; i < MAX_SIGNED; i++) {
        if (certificates->made[i].used < place->used) {
            place = &certificates->made[i];
        }
    }
    certificate_release(place->certificate);
    *place = *made;
    place->used = ++certificates->uses;
    place->certificate = certificate_hold(made->certificate);
    CHECK(pthread_mutex_unlock(&certificates->mutex) == 0);
}

static struct certificate *choose_signed(struct certificates *certificates,
                                         const struct authority *authority, unsigned version,
                                         const struct names *names)
{
    struct signed_certificate made = {
        .names = *names, .version = version, .made_s = (int64_t)(clock_wall_ms() / 1000)};

    made.certificate = get_signed(certificates, names, version, made.made_s);
    if (made.certificate == NULL) {
        made.certificate = sign(certificates, authority, names, made.made_s);
        if (made.certificate != NULL) {
            keep_signed(certificates, &made);
        }
    }
    return made.certificate;
}

/* --- Choosing the certificate for a client --- */

static struct authority *get_authority(struct certificates *certificates)
{
    return certificates->authority == NULL ? NULL : authority_file_get(certificates->authority);
}

bool certificates_have_authority(struct certificates *certificates)
{
    struct authority *authority = certificates == NULL ? NULL : get_authority(certificates);

    authority_release(authority);
    return authority != NULL;
}

bool certificates_are_there(struct certificates *certificates)
{
    return certificates_have_authority(certificates) || certificates->files != NULL;
}

static bool is_for_unsent(const struct certificate *own, const char *name)
{
    return server_names_may_be_unsent(name) && certificate_is_for(own, name);
}

/* True if the --tls-cert certificate @own covers the client's SNI name. Without SNI, the name is
 * unknown, so it is enough that @own covers the local address, or an entry of --tls-names that
 * clients may omit from SNI. */
static bool is_wanted(const struct certificates *certificates, const struct certificate *own,
                      const struct names *names)
{
    if (names->asked[0] != '\0') {
        return certificate_is_for(own, names->asked);
    }
    for (unsigned i = 0; i < certificates->given.n; i++) {
        if (is_for_unsent(own, certificates->given.list[i])) {
            return true;
        }
    }
    return is_for_unsent(own, names->reached);
}

struct certificate *certificates_choose(struct certificates *certificates, const char *name,
                                        const struct sockaddr *reached)
{
    struct names names = find_names(name, reached);
    struct certificate *own =
        certificates->files == NULL ? NULL : certificate_files_get(certificates->files);
    struct certificate *made;
    struct authority *authority;
    unsigned version;

    if (own != NULL && is_wanted(certificates, own, &names)) {
        return own;
    }
    /* Read the version before the authority. Otherwise, a concurrent key change could cache a
     * certificate from the old authority under the new version. */
    version = certificates->authority == NULL ? 0 : authority_file_version(certificates->authority);
    authority = get_authority(certificates);
    if (authority == NULL) {
        return own; /* Possibly for the wrong name; the client decides whether to accept it. */
    }
    made = choose_signed(certificates, authority, version, &names);
    authority_release(authority);
    certificate_release(own);
    return made;
}

/* --- Monitoring --- */

bool certificates_end_s(struct certificates *certificates, int64_t *end_s)
{
    struct certificate *own;

    if (certificates == NULL || certificates->files == NULL) {
        return false;
    }
    own = certificate_files_get(certificates->files);
    *end_s = certificate_end_s(own);
    certificate_release(own);
    return true;
}

static bool warn_of_end(struct certificates *certificates, int64_t now_s, char text[ERROR_MAX_TEXT])
{
    int64_t end_s;

    if (!certificates_end_s(certificates, &end_s) || end_s - now_s >= WARN_DAYS * DAY_S) {
        return false;
    }
    if (end_s <= now_s) {
        (void)snprintf(text, ERROR_MAX_TEXT,
                       "the certificate in --tls-cert has expired: replace its files");
    } else {
        (void)snprintf(text, ERROR_MAX_TEXT,
                       "the certificate in --tls-cert expires in %lld days: replace its files",
                       (long long)((end_s - now_s) / DAY_S));
    }
    return true;
}

bool certificates_warn(struct certificates *certificates, enum certificates_warning warning,
                       int64_t now_s, char text[ERROR_MAX_TEXT])
{
    if (certificates == NULL || certificates->files == NULL) {
        return false;
    }
    return warning == CERTIFICATES_WARNING_EXPIRES
               ? warn_of_end(certificates, now_s, text)
               : certificate_files_is_unusable(certificates->files, text);
}

const char *certificates_warning_code(enum certificates_warning warning)
{
    return warning == CERTIFICATES_WARNING_EXPIRES ? "certificate-expires" : "certificate-unusable";
}

/* --- Opening and closing --- */

static void set_advertised(struct certificates *certificates, const char *advertised)
{
    struct address address;

    if (advertised != NULL &&
        address_parse(slice_of_string(advertised), ADDRESS_LISTEN, 0, &address, NULL) ==
            STATUS_OK &&
        !address_is_any(&address)) {
        server_names_copy(address.host, certificates->advertised);
    }
}

enum status certificates_open(const struct certificates_options *options,
                              struct certificates **certificates, struct error *error)
{
    const struct certificate_files_options files = {.certificate = options->certificate_file,
                                                    .key = options->key_file,
                                                    .look_ms = options->look_ms};
    struct certificates *opened = memory_new_zeroed(1, sizeof *opened);
    enum status status = server_names_parse(options->names, &opened->given, error);

    if (status == STATUS_OK && options->certificate_file != NULL) {
        status = certificate_files_open(&files, &opened->files, error);
    }
    if (status != STATUS_OK) {
        free(opened);
        return status;
    }
    opened->authority = options->authority;
    set_advertised(opened, options->advertised);
    CHECK(pthread_mutex_init(&opened->mutex, NULL) == 0);
    *certificates = opened;
    return STATUS_OK;
}

void certificates_close(struct certificates *certificates)
{
    if (certificates == NULL) {
        return;
    }
    certificate_files_close(certificates->files);
    for (unsigned i = 0; i < MAX_SIGNED; i++) {
        certificate_release(certificates->made[i].certificate);
    }
    CHECK(pthread_mutex_destroy(&certificates->mutex) == 0);
    free(certificates);
}
