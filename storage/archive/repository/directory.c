/* A directory as a repository: an object is a file below it. Also one that several nodes share, by
 * NFS say: what is relied on is that link(2), or else renameat2(2), fails if the name is taken.
 *
 * An object is written to a file in ROOT/.new, synced, given its name, and the directories on
 * the way are synced. Names that begin with "." are not objects. What a process that was killed
 * left in ROOT/.new is removed by a later one, when it is a day old.
 *
 * What is missing may be a file system that is not mounted: nothing is made above ROOT, and an
 * archive does not begin anew in the place of one that was there. */
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <openssl/evp.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include "base/core/check.h"
#include "base/os/files.h"
#include "base/core/memory.h"
#include "base/os/mounts.h"
#include "base/core/queue.h"
#include "storage/archive/repository/repository_private.h"

#define SCHEME         "file://"
#define SHARED         "?shared"
#define NEW            "/.new"
#define COPY_BYTES     (1u << 20)
#define LEFT_OVER_S    (24 * 3600)
#define CREATE_RETRIES 3 /* If a directory is removed, as it was empty, while we enter it. */

struct directory {
    struct repository repository;
    char *root;
    bool was_there; /* ROOT/.new, ... */
    dev_t device;   /* ... on this file system. */
};

static struct directory *directory_of(struct repository *repository)
{
    return CONTAINER_OF(repository, struct directory, repository);
}

static char *path_of(const struct directory *directory, const char *name)
{
    struct buffer path = BUFFER_EMPTY;

    buffer_append_format(&path, "%s/%s", directory->root, name);
    buffer_append_byte(&path, 0);
    return (char *)path.data; /* From malloc, as buffers are. */
}

static bool is_canceled(const struct directory *directory)
{
    const struct repository_options *options = &directory->repository.options;

    return options->is_canceled != NULL && options->is_canceled(options->data);
}

/* Large objects pass through once, and would evict the state from the page cache. */
static void drop_cache(int fd, uint64_t first_bytes)
{
    if (first_bytes >= COPY_BYTES) {
        (void)posix_fadvise(fd, 0, (off_t)first_bytes, POSIX_FADV_DONTNEED); /* Only advice. */
    }
}

static enum status open_directory(const struct repository_options *options,
                                  struct repository **repository, struct error *error)
{
    const char *root = options->url + strlen(SCHEME);
    size_t size = strcspn(root, "?");
    bool is_shared = strcmp(root + size, SHARED) == 0;
    struct directory *directory;

    if (root[size] != '\0' && !is_shared) {
        return error_set(error, STATUS_INVALID,
                         "\"%s\": the only setting of a file:// URL is " SHARED, options->url);
    }
    while (size > 1 && root[size - 1] == '/') {
        size--;
    }
    if (root[0] != '/' || size < 2) {
        return error_set(error, STATUS_INVALID,
                         "\"%s\" is not a directory URL: expected the form file:///var/archive",
                         options->url);
    }
    directory = memory_new_zeroed(1, sizeof *directory);
    directory->root = memory_copy_string(root);
    directory->root[size] = '\0';
    directory->repository.path = directory->root;
    directory->repository.is_local = !is_shared;
    directory->repository.url = memory_copy_string(options->url);
    *repository = &directory->repository;
    return STATUS_OK;
}

static void close_directory(struct repository *repository)
{
    struct directory *directory = directory_of(repository);

    free(directory->root);
    free(repository->url);
    free(directory);
}

/* --- Whether it is the right file system --- */

static void note_place(struct directory *directory)
{
    char *path = files_join(directory->root, NEW);
    struct stat facts;

    if (stat(path, &facts) == 0) {
        directory->was_there = true;
        directory->device = facts.st_dev;
    }
    free(path);
}

/* That of the root, or of the directory above it if the root is missing; false: both are. */
static bool find_device(const struct directory *directory, dev_t *device)
{
    char *path = memory_copy_string(directory->root);
    struct stat facts;
    bool is_there = stat(path, &facts) == 0;

    if (!is_there) {
        *strrchr(path, '/') = '\0';
        is_there = stat(path[0] == '\0' ? "/" : path, &facts) == 0;
    }
    free(path);
    *device = is_there ? facts.st_dev : 0;
    return is_there;
}

static enum status check_place(struct directory *directory, struct error *error)
{
    enum status status = mounts_check(directory->root, error);
    dev_t before = directory->device;
    dev_t device;

    if (status != STATUS_OK || !directory->was_there) {
        return status;
    }
    directory->was_there = false;
    note_place(directory); /* Mounted again, the same one may have another number. */
    if (directory->was_there || (find_device(directory, &device) && device == before)) {
        return STATUS_OK;
    }
    directory->was_there = true;
    return error_set(error, STATUS_IO,
                     "the file system containing \"%s\" is no longer mounted: mount it again, or "
                     "restart this node to start a new archive",
                     directory->root);
}

static enum status refuse_root(const struct directory *directory, struct error *error)
{
    return error_set(
        error, STATUS_IO,
        "the parent directory of \"%s\" does not exist: mount its file system, or create it",
        directory->root);
}

static enum status look(struct repository *repository, struct error *error)
{
    const struct directory *directory = directory_of(repository);
    enum status status = mounts_check(directory->root, error);
    dev_t ignored;

    if (status == STATUS_OK && !find_device(directory, &ignored)) {
        status = refuse_root(directory, error);
    }
    if (status == STATUS_OK && access(directory->root, W_OK | X_OK) != 0 && errno != ENOENT) {
        status = files_error("write to", directory->root, error);
    }
    return status;
}

/* --- Creating --- */

/* The directory that contains @path. The owner is read, and the entry is made, through this one
 * descriptor, so that nobody gets a file elsewhere by swapping in a symbolic link. As open(). */
static int open_parent(const char *path)
{
    char *parent = memory_copy_string(path);
    int fd;

    strrchr(parent, '/')[1] = '\0';
    fd = open(parent, O_PATH | O_DIRECTORY | O_CLOEXEC);
    free(parent);
    return fd;
}

/* Keeps errno, and accepts -1. */
static void close_unwritten(int fd)
{
    const int number = errno;

    if (fd >= 0) {
        (void)close(fd); /* Nothing was written through it. */
    }
    errno = number;
}

/* A failure is no error: file systems such as SMB, or NFS with root_squash, choose the owner. */
static void inherit_owner(int fd, int parent_fd)
{
    struct stat facts;

    if (fd >= 0 && fstat(parent_fd, &facts) == 0 && fchown(fd, facts.st_uid, facts.st_gid) == 0) {
        (void)fsync(fd); /* Only the owner is not durable yet. */
    }
}

/* As mkdir(). */
static int make_directory(const struct directory *directory, const char *path)
{
    const char *name = strrchr(path, '/') + 1;
    const int parent_fd = open_parent(path);
    const int rv = parent_fd < 0 ? -1 : mkdirat(parent_fd, name, 0700);

    if (rv == 0 && directory->repository.options.inherits_owner) {
        const int fd = openat(parent_fd, name, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);

        inherit_owner(fd, parent_fd);
        close_unwritten(fd);
    }
    close_unwritten(parent_fd);
    return rv;
}

static enum status make_root(const struct directory *directory, struct error *error)
{
    if (make_directory(directory, directory->root) == 0) {
        return files_sync_parent(directory->root, error);
    }
    if (errno == EEXIST) {
        return STATUS_OK; /* If it is a file, what comes next tells. */
    }
    return errno == ENOENT ? refuse_root(directory, error)
                           : files_error("create directory", directory->root, error);
}

/* Make the directory @path and those above it up to the root, durably. */
static enum status make_directories(const struct directory *directory, const char *path,
                                    struct error *error)
{
    char *parent;
    enum status status;

    if (strlen(path) <= strlen(directory->root)) {
        return make_root(directory, error);
    }
    if (make_directory(directory, path) == 0) {
        return files_sync_parent(path, error);
    }
    if (errno == EEXIST) {
        return STATUS_OK; /* If it is a file, what comes next tells. */
    }
    if (errno != ENOENT) {
        return files_error("create directory", path, error);
    }
    parent = memory_copy_string(path);
    *strrchr(parent, '/') = '\0';
    status = make_directories(directory, parent, error);
    free(parent);
    if (status == STATUS_OK && make_directory(directory, path) != 0 && errno != EEXIST) {
        status = files_error("create directory", path, error);
    }
    return status == STATUS_OK ? files_sync_parent(path, error) : status;
}

/* Remove what was left in ROOT/.new a day ago or longer. */
static void remove_left_overs(const char *new_directory)
{
    const int fd = open(new_directory, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
    DIR *opened = fd < 0 ? NULL : fdopendir(fd);
    const struct dirent *entry;
    struct stat facts;
    time_t now = time(NULL);

    if (opened == NULL) {
        close_unwritten(fd);
        return;
    }
    while ((entry = readdir(opened)) != NULL) {
        if (entry->d_name[0] != '.' &&
            fstatat(dirfd(opened), entry->d_name, &facts, AT_SYMLINK_NOFOLLOW) == 0 &&
            now - facts.st_mtime > LEFT_OVER_S) {
            (void)unlinkat(dirfd(opened), entry->d_name, 0); /* The next one tries again. */
        }
    }
    (void)closedir(opened); /* Only read. */
}

/* A new file in ROOT/.new; gives its path. */
static enum status open_new(const struct directory *directory, char **path, int *fd,
                            struct error *error)
{
    char *parent = files_join(directory->root, NEW);
    char *wanted = files_join(parent, "/XXXXXX");
    enum status status = make_directories(directory, parent, error);
    int opened;

    if (status == STATUS_OK) {
        remove_left_overs(parent);
        opened = mkostemp(wanted, O_CLOEXEC);
        if (opened < 0) {
            status = files_error("create a file in", parent, error);
        } else {
            *fd = opened;
            *path = wanted;
            wanted = NULL;
        }
    }
    free(wanted);
    free(parent);
    return status;
}

/* Copy @content to @fd, and see that it is what its hash says. */
static enum status copy_blocks(const struct directory *directory,
                               const struct repository_content *content, int fd, const char *path,
                               EVP_MD_CTX *hash, struct error *error)
{
    uint8_t *block = memory_new(COPY_BYTES);
    uint64_t offset = 0;
    enum status status = STATUS_OK;

    while (status == STATUS_OK && offset < content->size_bytes) {
        uint64_t left = content->size_bytes - offset;
        ssize_t n =
            pread(content->fd, block, left < COPY_BYTES ? (size_t)left : COPY_BYTES, (off_t)offset);

        if (is_canceled(directory)) {
            status = error_set(error, STATUS_CANCELED, "the node is shutting down");
        } else if (n < 0 && errno != EINTR) {
            status = files_error("read the content for", path, error);
        } else if (n == 0) {
            status = error_set(error, STATUS_CORRUPT, "the content for \"%s\" was truncated", path);
        } else if (n > 0) {
            CHECK(EVP_DigestUpdate(hash, block, (size_t)n) == 1);
            status = files_write_gently(fd, offset, slice_of(block, (size_t)n), path, error);
            offset += (uint64_t)n;
        }
    }
    free(block);
    return status;
}

static enum status copy_content(const struct directory *directory,
                                const struct repository_content *content, int fd, const char *path,
                                struct error *error)
{
    EVP_MD_CTX *hash = EVP_MD_CTX_new();
    uint8_t sha256[EVP_MAX_MD_SIZE];
    enum status status;

    CHECK(hash != NULL && EVP_DigestInit_ex(hash, EVP_sha256(), NULL) == 1);
    status = copy_blocks(directory, content, fd, path, hash, error);
    CHECK(EVP_DigestFinal_ex(hash, sha256, NULL) == 1);
    EVP_MD_CTX_free(hash);
    if (status == STATUS_OK && memcmp(sha256, content->sha256, sizeof content->sha256) != 0) {
        status = error_set(error, STATUS_CORRUPT, "the content for \"%s\" does not match its hash",
                           path);
    }
    if (status == STATUS_OK && fsync(fd) != 0) {
        status = files_error("sync", path, error);
    }
    return status;
}

/* Give the file @from the name @to, unless something has it. Where there are no hard links, as on
 * SMB shares and sticks, it loses its own. @owned_fd: the file, if it inherits its owner; else -1.
 * As link(). */
static int put_name(const char *from, int owned_fd, const char *to)
{
    const char *name = strrchr(to, '/') + 1;
    const int parent_fd = open_parent(to);
    int rv;

    if (parent_fd < 0) {
        return -1;
    }
    inherit_owner(owned_fd, parent_fd);
    rv = linkat(AT_FDCWD, from, parent_fd, name, 0);
    if (rv != 0 && (errno == EPERM || errno == EOPNOTSUPP || errno == ENOSYS)) {
        rv = renameat2(AT_FDCWD, from, parent_fd, name, RENAME_NOREPLACE);
        errno = rv != 0 && errno == EINVAL ? EOPNOTSUPP : errno;
    }
    close_unwritten(parent_fd);
    return rv;
}

/* The same, in a directory that may be missing. STATUS_EXISTS: something has the name. */
static enum status link_to(const struct directory *directory, const char *from, int owned_fd,
                           const char *to, struct error *error)
{
    char *parent = memory_copy_string(to);
    enum status status = STATUS_OK;
    int rv = -1;

    *strrchr(parent, '/') = '\0';
    for (int i = 0; rv != 0 && i < CREATE_RETRIES && status == STATUS_OK; i++) {
        status = make_directories(directory, parent, error);
        if (status == STATUS_OK) {
            rv = put_name(from, owned_fd, to);
            if (rv != 0 && errno != ENOENT) {
                status = files_error("create", to, error);
            }
        }
    }
    if (status == STATUS_OK && rv != 0) {
        status = files_error("create", to, error);
    }
    free(parent);
    return status;
}

/* @path has its object, perhaps since a call that could not make that durable. Gives @status. */
static enum status settle(enum status status, const char *path, struct error *error)
{
    if (files_sync_parent(path, error) != STATUS_OK) {
        return error_set(error, STATUS_UNCERTAIN, "could not make \"%s\" durable", path);
    }
    return status == STATUS_OK ? STATUS_OK
                               : error_set(error, status, "\"%s\" already exists", path);
}

static enum status create(struct repository *repository, const char *name,
                          const struct repository_content *content, struct error *error)
{
    struct directory *directory = directory_of(repository);
    char *path = path_of(directory, name);
    char *from = NULL;
    int fd = -1;
    int owned_fd = -1;
    enum status status;

    if (access(path, F_OK) == 0) {
        status = settle(STATUS_EXISTS, path, error);
        goto out;
    }
    status = check_place(directory, error);
    if (status == STATUS_OK) {
        status = open_new(directory, &from, &fd, error);
    }
    if (status != STATUS_OK) {
        goto out;
    }
    note_place(directory);
    status = copy_content(directory, content, fd, from, error);
    drop_cache(fd, content->size_bytes);
    if (status == STATUS_OK && repository->options.inherits_owner) {
        owned_fd = fcntl(fd, F_DUPFD_CLOEXEC, 0);
        status = owned_fd < 0 ? files_error("open", from, error) : STATUS_OK;
    }
    if (close(fd) != 0 && status == STATUS_OK) {
        status = files_error("close", from, error);
    }
    if (status == STATUS_OK) {
        status = link_to(directory, from, owned_fd, path, error);
    }
    close_unwritten(owned_fd);
    if (status == STATUS_OK || status == STATUS_EXISTS) {
        status = settle(status, path, error);
    }
    (void)unlink(from); /* What stays is removed when it is a day old. */

out:
    free(from);
    free(path);
    return status;
}

/* --- Reading and removing --- */

static enum status read_object(struct repository *repository, const char *name, uint64_t offset,
                               size_t size, struct buffer *bytes, struct error *error)
{
    struct directory *directory = directory_of(repository);
    char *path = path_of(directory, name);
    enum status status;
    int fd = open(path, O_RDONLY | O_CLOEXEC);

    if (fd < 0) {
        status = files_error("open", path, error);
        if (status == STATUS_NOT_FOUND && check_place(directory, error) != STATUS_OK) {
            status = STATUS_IO;
        }
    } else {
        status = repository->options.reads_gently
                     ? files_read_gently(fd, offset, size, path, bytes, error)
                     : files_read(fd, offset, size, path, bytes, error);
        if (status == STATUS_IO && errno == EIO) { /* A bad sector concerns only this object. */
            status =
                error_set(error, STATUS_CORRUPT, "could not read \"%s\": %s", path, strerror(EIO));
        }
        drop_cache(fd, offset);
        (void)close(fd); /* Only read. */
    }
    free(path);
    return status;
}

/* Directories in which nothing is left go too, up to the root, which stays. */
static void remove_empty_parents(const struct directory *directory, char *path)
{
    size_t root_size = strlen(directory->root);
    char *end = strrchr(path, '/');

    while (end != NULL && end > path + root_size) {
        *end = '\0';
        if (rmdir(path) != 0) {
            return;
        }
        end = strrchr(path, '/');
    }
}

static enum status remove_object(struct repository *repository, const char *name,
                                 struct error *error)
{
    struct directory *directory = directory_of(repository);
    char *path = path_of(directory, name);
    enum status status = STATUS_OK;

    if (unlink(path) == 0) {
        status = files_sync_parent(path, error);
        remove_empty_parents(directory, path);
    } else if (errno != ENOENT && errno != ENOTDIR) {
        status = files_error("remove", path, error);
    }
    free(path);
    return status;
}

/* --- Listing --- */

struct found {
    char *name;
    uint64_t size_bytes;
};

struct listing {
    struct directory *directory;
    const char *prefix;
    const char *after;
    struct found *found;
    size_t n;
    size_t capacity;
};

static int compare_found(const void *a, const void *b)
{
    return strcmp(((const struct found *)a)->name, ((const struct found *)b)->name);
}

static void add_found(struct listing *listing, const char *name, uint64_t size_bytes)
{
    if (strncmp(name, listing->prefix, strlen(listing->prefix)) != 0 ||
        !repository_is_name(name, false) || /* Somebody else's. */
        (listing->after != NULL && strcmp(name, listing->after) <= 0)) {
        return;
    }
    if (listing->n == listing->capacity) {
        listing->capacity = listing->capacity == 0 ? 64 : 2 * listing->capacity;
        listing->found = memory_resize(listing->found, listing->capacity * sizeof *listing->found);
    }
    listing->found[listing->n++] =
        (struct found){.name = memory_copy_string(name), .size_bytes = size_bytes};
}

/* Whether names in the directory @name can begin with the prefix. */
static bool may_hold(const struct listing *listing, const char *name)
{
    size_t size = strlen(name);
    size_t prefix_size = strlen(listing->prefix);

    return strncmp(name, listing->prefix, size < prefix_size ? size : prefix_size) == 0 &&
           (size >= prefix_size || listing->prefix[size] == '/');
}

static enum status walk(struct listing *listing, const char *name, struct error *error);

static enum status look_at(struct listing *listing, DIR *opened, const char *name,
                           const char *entry_name, struct error *error)
{
    struct stat facts;

    if (listing->after != NULL && strncmp(name, listing->after, strlen(name)) < 0) {
        return STATUS_OK; /* Neither it nor anything below it is wanted. */
    }
    if (fstatat(dirfd(opened), entry_name, &facts, AT_SYMLINK_NOFOLLOW) != 0) {
        /* It was removed meanwhile. */
        return errno == ENOENT ? STATUS_OK : files_error("access", name, error);
    }
    if (S_ISDIR(facts.st_mode)) {
        return may_hold(listing, name) ? walk(listing, name, error) : STATUS_OK;
    }
    if (S_ISREG(facts.st_mode)) {
        add_found(listing, name, (uint64_t)facts.st_size);
    }
    return STATUS_OK;
}

static enum status walk_entries(struct listing *listing, DIR *opened, const char *name,
                                struct error *error)
{
    struct buffer below = BUFFER_EMPTY;
    const struct dirent *entry;
    enum status status = STATUS_OK;

    errno = 0;
    while (status == STATUS_OK && (entry = readdir(opened)) != NULL) {
        if (entry->d_name[0] != '.') {
            buffer_clear(&below);
            buffer_append_format(&below, "%s%s%s", name, name[0] == '\0' ? "" : "/", entry->d_name);
            buffer_append_byte(&below, 0);
            status = look_at(listing, opened, (const char *)below.data, entry->d_name, error);
        }
        errno = 0;
    }
    if (status == STATUS_OK && errno != 0) {
        status = files_error("list", listing->directory->root, error);
    }
    buffer_close(&below);
    return status;
}

static enum status walk(struct listing *listing, const char *name, struct error *error)
{
    char *path = path_of(listing->directory, name);
    DIR *opened;
    enum status status = STATUS_OK;

    if (is_canceled(listing->directory)) {
        status = error_set(error, STATUS_CANCELED, "the node is shutting down");
    } else {
        opened = opendir(path);
        if (opened != NULL) {
            status = walk_entries(listing, opened, name, error);
            (void)closedir(opened); /* Only read. */
        } else if (errno != ENOENT) {
            status = files_error("list", path, error);
        }
    }
    free(path);
    return status;
}

static enum status list(struct repository *repository, const char *prefix, const char *after,
                        repository_list_cb cb, void *data, struct error *error)
{
    struct directory *directory = directory_of(repository);
    struct listing listing = {.directory = directory, .prefix = prefix, .after = after};
    enum status status = check_place(directory, error);
    bool goes_on;

    if (status == STATUS_OK) {
        note_place(directory);
        status = walk(&listing, "", error);
    }
    goes_on = status == STATUS_OK;
    if (listing.n > 0) {
        qsort(listing.found, listing.n, sizeof *listing.found, compare_found);
    }
    for (size_t i = 0; i < listing.n; i++) {
        struct repository_object object = {.name = listing.found[i].name,
                                           .size_bytes = listing.found[i].size_bytes};

        goes_on = goes_on && cb(data, &object);
        free(listing.found[i].name);
    }
    free(listing.found);
    return status;
}

const struct repository_kind repository_directory = {
    .schemes = {"file"},
    .open = open_directory,
    .look = look,
    .create = create,
    .read = read_object,
    .list = list,
    .remove = remove_object,
    .close = close_directory,
};
