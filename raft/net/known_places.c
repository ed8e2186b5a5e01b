#include "raft/net/known_places.h"

#include <fcntl.h>
#include <inttypes.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/core/buffer.h"
#include "base/core/check.h"
#include "base/core/memory.h"
#include "base/net/address.h"
#include "base/os/files.h"
#include "base/os/log.h"

struct place {
    uint64_t id;
    char address[LIMIT_ADDRESS_BYTES + 1]; /* IP:PORT */
    uint64_t used;                         /* LRU stamp from @uses; 0 if the slot is free. */
};

struct known_places {
    char *path;
    char *new_path;
    pthread_mutex_t mutex;
    uint64_t uses; /* Counter that provides the LRU stamps. */
    struct place places[LIMIT_MEMBERS];
    bool is_changed;
};

static bool parse(const char *text, struct sockaddr_storage *socket)
{
    struct address address;

    return address_parse(slice_of_string(text), ADDRESS_REMOTE, 0, &address, NULL) == STATUS_OK &&
           address_is_literal(&address, socket);
}

static struct place *find(struct known_places *places, uint64_t id)
{
    for (unsigned i = 0; i < LIMIT_MEMBERS; i++) {
        if (places->places[i].id == id) {
            return &places->places[i];
        }
    }
    return NULL;
}

static struct place *least_recently_used(struct known_places *places)
{
    struct place *oldest = &places->places[0];

    for (unsigned i = 1; i < LIMIT_MEMBERS; i++) {
        if (places->places[i].used < oldest->used) {
            oldest = &places->places[i];
        }
    }
    return oldest;
}

static void set(struct known_places *places, uint64_t id, const char *address)
{
    struct place *place = find(places, id);

    if (place == NULL) {
        place = least_recently_used(places);
    }
    place->used = ++places->uses;
    if (place->id == id && strcmp(place->address, address) == 0) {
        return;
    }
    place->id = id;
    (void)snprintf(place->address, sizeof place->address, "%s", address); /* Cannot be truncated. */
    places->is_changed = true;
}

/* Read the file's lines, each a hexadecimal member id and an address. Skip invalid ones. */
static void load(struct known_places *places)
{
    FILE *file = fopen(places->path, "re");
    struct sockaddr_storage socket;
    char line[LIMIT_ADDRESS_BYTES + 32];

    while (file != NULL && fgets(line, sizeof line, file) != NULL) {
        char *address = NULL;
        uint64_t id = strtoull(line, &address, 16);

        address += strspn(address, " ");
        address[strcspn(address, "\n")] = '\0';
        if (id != 0 && strlen(address) <= LIMIT_ADDRESS_BYTES && parse(address, &socket)) {
            set(places, id, address);
        }
    }
    if (file != NULL) {
        (void)fclose(file); /* Nothing was written. */
    }
    places->is_changed = false;
}

struct known_places *known_places_open(const char *path)
{
    struct known_places *places = memory_new_zeroed(1, sizeof *places);

    places->path = memory_copy_string(path);
    places->new_path = files_join(path, ".new");
    CHECK(pthread_mutex_init(&places->mutex, NULL) == 0);
    load(places);
    return places;
}

void known_places_close(struct known_places *places)
{
    if (places != NULL) {
        CHECK(pthread_mutex_destroy(&places->mutex) == 0);
        free(places->path);
        free(places->new_path);
        free(places);
    }
}

void known_places_note(struct known_places *places, uint64_t id,
                       const struct sockaddr_storage *socket)
{
    char address[LIMIT_ADDRESS_BYTES + 1];

    address_format_socket((const struct sockaddr *)socket, address);
    CHECK(pthread_mutex_lock(&places->mutex) == 0);
    set(places, id, address);
    CHECK(pthread_mutex_unlock(&places->mutex) == 0);
}

void known_places_keep(struct known_places *places, uint64_t id)
{
    struct place *place;

    CHECK(pthread_mutex_lock(&places->mutex) == 0);
    place = find(places, id);
    if (place != NULL) {
        place->used = ++places->uses;
    }
    CHECK(pthread_mutex_unlock(&places->mutex) == 0);
}

bool known_places_find(struct known_places *places, uint64_t id, struct sockaddr_storage *socket)
{
    const struct place *place;
    bool is_known;

    CHECK(pthread_mutex_lock(&places->mutex) == 0);
    place = find(places, id);
    is_known = id != 0 && place != NULL && parse(place->address, socket);
    CHECK(pthread_mutex_unlock(&places->mutex) == 0);
    return is_known;
}

/* The file is not synced: if a power failure loses it, the node falls back to DNS. */
static enum status write_file(const struct known_places *places, struct slice text,
                              struct error *error)
{
    int fd = open(places->new_path, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
    enum status status;

    if (fd < 0) {
        return files_error("write", places->new_path, error);
    }
    status = files_write(fd, text, places->new_path, error);
    (void)close(fd); /* Errors are harmless: this is a cache, and load() skips invalid lines. */
    if (status == STATUS_OK && rename(places->new_path, places->path) != 0) {
        status = files_error("replace", places->path, error);
    }
    return status;
}

void known_places_save(struct known_places *places)
{
    struct buffer text = BUFFER_EMPTY;
    struct error error;
    bool is_changed;

    CHECK(pthread_mutex_lock(&places->mutex) == 0);
    is_changed = places->is_changed;
    places->is_changed = false;
    for (unsigned i = 0; i < LIMIT_MEMBERS && is_changed; i++) {
        if (places->places[i].id != 0) {
            buffer_append_format(&text, "%016" PRIx64 " %s\n", places->places[i].id,
                                 places->places[i].address);
        }
    }
    CHECK(pthread_mutex_unlock(&places->mutex) == 0);
    if (is_changed && write_file(places, buffer_slice(&text), &error) != STATUS_OK) {
        log_warn("peer", "%s", error.text);
    }
    buffer_close(&text);
}
