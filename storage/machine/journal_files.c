/* Steps go into one open file, until it is large enough, or the next step does not go on where it
 * ends. Then it is synced, and gets the name that says what is in it. So only the open file has to
 * be read at a start. */
#include "storage/machine/journal_files.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/core/check.h"
#include "base/os/files.h"
#include "base/core/limits.h"
#include "base/os/log.h"
#include "base/core/memory.h"

#define NAME_BYTES 64
#define OPEN       "open"

/* Of a file at a time, if no step is larger; less for who wants only the next step. */
#define READ_BYTES       (256u << 10)
#define LEAST_READ_BYTES (32u << 10)

/* Files that are removed at a time. A hold can leave thousands, and a flush of the state waits for
 * whoever uses the files. */
#define TRIMMED_FILES 8u

struct file {
    uint64_t first_index;
    uint64_t last_index;
    uint64_t bytes;
    uint64_t last_ms; /* The time of its last step. A closed file has it as its time of change. */
    /* Where who reads goes on: the steps up to seen_index are in the first seen_bytes. */
    uint64_t seen_bytes;
    uint64_t seen_index;
};

struct journal_files {
    struct journal_options options;
    char *directory;
    int directory_fd;
    struct file *list; /* In order. The last one is the open file, if there is one. */
    size_t n;
    size_t capacity;
    uint64_t bytes; /* Of all of them. */

    uint64_t released_index;
    unsigned n_lifts; /* Of the size limit. */
    bool is_held;
    uint64_t unheld_index; /* The hold let go of the steps up to here, for lack of disk space. */

    int fd; /* The open file; -1: there is none. */
    /* Of the open file: what a failure goes back to. */
    uint64_t synced_bytes;
    uint64_t synced_index;
    bool is_unsynced;
    bool has_new_name; /* The directory is to be synced. */
    uint64_t begun_ms; /* The time of its first step. */
    uint64_t now_ms;   /* That of the newest one; 0: this process has written none. */
};

/* --- Names --- */

static void name_of(const struct file *file, bool is_open, char name[NAME_BYTES])
{
    if (is_open) {
        (void)snprintf(name, NAME_BYTES, "%020" PRIu64 "-" OPEN, file->first_index); /* Fits. */
    } else {
        (void)snprintf(name, NAME_BYTES, "%020" PRIu64 "-%020" PRIu64, file->first_index,
                       file->last_index);
    }
}

/* False: it is not a name of ours. */
static bool parse_name(const char *name, struct file *file, bool *is_open)
{
    char again[NAME_BYTES];

    *file = (struct file){.bytes = 0};
    if (sscanf(name, "%20" SCNu64 "-%20" SCNu64, &file->first_index, &file->last_index) < 1) {
        return false;
    }
    *is_open = file->last_index == 0;
    name_of(file, *is_open, again);
    return strcmp(name, again) == 0 && file->first_index > 0 &&
           (*is_open || file->last_index >= file->first_index);
}

static struct file *last_of(const struct journal_files *files)
{
    return files->n == 0 ? NULL : &files->list[files->n - 1];
}

static void add(struct journal_files *files, const struct file *file)
{
    if (files->n == files->capacity) {
        files->capacity = files->capacity == 0 ? 16 : 2 * files->capacity;
        files->list = memory_resize(files->list, files->capacity * sizeof *files->list);
    }
    files->list[files->n++] = *file;
    files->bytes += file->bytes;
}

/* Remove the first file, which is not open. */
static void drop_first(struct journal_files *files)
{
    char name[NAME_BYTES];

    name_of(&files->list[0], false, name);
    if (unlinkat(files->directory_fd, name, 0) != 0 && errno != ENOENT) {
        /* It comes back with the next start, and is tried again then. */
        log_warn("journal", "could not remove \"{file.directory}%s/{file.name}%s\": %s",
                 files->directory, name, strerror(errno));
    }
    files->bytes -= files->list[0].bytes;
    files->n--;
    memmove(files->list, files->list + 1, files->n * sizeof *files->list);
}

static size_t n_closed(const struct journal_files *files)
{
    return files->n - (files->fd >= 0 ? 1 : 0);
}

/* Some file systems cannot set times. That must not stop the node: the file then keeps the time of
 * its last write, which after a restart decides only when the file is old enough to be removed. */
static void set_time(const struct journal_files *files, int fd, const struct file *file,
                     const char *name)
{
    struct error error;

    if (files_set_time(fd, file->last_ms, name, &error) != STATUS_OK) {
        log_warn("journal", "a file in \"{file.directory}%s\" keeps this machine's time: %s",
                 files->directory, error.text);
    }
}

/* --- Opening --- */

/* An earlier process was ended while it had this file open: keep what is whole in it. */
static enum status close_left_over(struct journal_files *files, struct file *file,
                                   struct error *error)
{
    struct buffer bytes = BUFFER_EMPTY;
    struct slice walk;
    struct step step;
    uint64_t next = file->first_index;
    char name[NAME_BYTES];
    char closed[NAME_BYTES];
    enum status status;
    int fd;

    name_of(file, true, name);
    fd = openat(files->directory_fd, name, O_RDWR | O_CLOEXEC);
    if (fd < 0) {
        return files_error("open the last file in", files->directory, error);
    }
    status = files_read(fd, 0, file->bytes, name, &bytes, error);
    if (status == STATUS_IO) { /* It becomes a gap. Otherwise every start would fail here. */
        log_warn("journal", "removing an unreadable file in \"{file.directory}%s\": %s",
                 files->directory, error->text);
        buffer_clear(&bytes);
        status = STATUS_OK;
    } else if (status != STATUS_OK) {
        status = error_prefix(error, "\"%s\"", files->directory);
    }
    walk = buffer_slice(&bytes);
    while (status == STATUS_OK && step_take(&walk, &step) == STATUS_OK &&
           step.first_index == next) {
        next = step.index + 1;
        file->bytes = bytes.size - walk.size;
        file->last_ms = step.time_ms;
    }
    file->last_index = next - 1;
    if (status == STATUS_OK && next > file->first_index) {
        const bool is_cut = ftruncate(fd, (off_t)file->bytes) == 0;

        name_of(file, false, closed);
        if (is_cut) {
            set_time(files, fd, file, name);
        }
        if (!is_cut || fsync(fd) != 0 ||
            renameat(files->directory_fd, name, files->directory_fd, closed) != 0 ||
            fsync(files->directory_fd) != 0) {
            status = files_error("repair the last file in", files->directory, error);
        }
    } else if (status == STATUS_OK && unlinkat(files->directory_fd, name, 0) != 0) {
        status = files_error("remove the last file in", files->directory, error);
    }
    (void)close(fd); /* Synced where it matters. */
    buffer_close(&bytes);
    return status;
}

static enum status add_found(struct journal_files *files, const char *name, struct error *error)
{
    struct stat facts;
    struct file file;
    bool is_open;
    enum status status = STATUS_OK;

    if (!parse_name(name, &file, &is_open)) {
        return STATUS_OK;
    }
    if (fstatat(files->directory_fd, name, &facts, AT_SYMLINK_NOFOLLOW) != 0) {
        return files_error("inspect", files->directory, error);
    }
    file.bytes = (uint64_t)facts.st_size;
    file.last_ms = (uint64_t)facts.st_mtim.tv_sec * 1000;
    if (is_open) {
        status = close_left_over(files, &file, error);
    }
    if (status == STATUS_OK && file.last_index >= file.first_index) {
        add(files, &file);
    }
    return status;
}

static int compare_files(const void *a, const void *b)
{
    const struct file *left = a;
    const struct file *right = b;

    return left->first_index < right->first_index ? -1 : left->first_index > right->first_index;
}

static enum status find_files(struct journal_files *files, struct error *error)
{
    DIR *opened = opendir(files->directory);
    const struct dirent *entry;
    enum status status = STATUS_OK;

    if (opened == NULL) {
        return files_error("read", files->directory, error);
    }
    while (status == STATUS_OK && (entry = readdir(opened)) != NULL) {
        status = add_found(files, entry->d_name, error);
    }
    (void)closedir(opened); /* Only read. */
    if (status == STATUS_OK && files->n > 0) {
        qsort(files->list, files->n, sizeof *files->list, compare_files);
    }
    return status;
}

enum status journal_files_open(const struct journal_options *options, struct journal_files **files,
                               struct error *error)
{
    struct journal_files *opened = memory_new_zeroed(1, sizeof *opened);
    enum status status = STATUS_OK;

    opened->options = *options;
    opened->directory = memory_copy_string(options->directory);
    opened->fd = -1;
    opened->released_index = options->is_on_demand ? UINT64_MAX : 0;
    if (mkdir(options->directory, 0700) != 0 && errno != EEXIST) {
        status = files_error("create directory", options->directory, error);
    }
    opened->directory_fd = open(options->directory, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (status == STATUS_OK && opened->directory_fd < 0) {
        status = files_error("open", options->directory, error);
    }
    if (status == STATUS_OK) {
        status = find_files(opened, error);
    }
    if (status != STATUS_OK) {
        journal_files_close(opened);
        return status;
    }
    *files = opened;
    return STATUS_OK;
}

void journal_files_close(struct journal_files *files)
{
    if (files == NULL) {
        return;
    }
    if (files->fd >= 0) {
        (void)close(files->fd); /* What matters was synced. */
    }
    if (files->directory_fd >= 0) {
        (void)close(files->directory_fd); /* Only read. */
    }
    free(files->list);
    free(files->directory);
    free(files);
}

/* --- Writing --- */

/* The open file goes back to what is known to be on disk, and is closed; what cannot be done about
 * it is done by the next start, which reads it. */
static void give_up_unsynced(struct journal_files *files)
{
    struct file *file = last_of(files);

    CHECK(files->fd >= 0);
    files->bytes -= file->bytes - files->synced_bytes;
    file->bytes = files->synced_bytes;
    file->last_index = files->synced_index;
    file->seen_bytes = 0;
    file->seen_index = 0;
    if (ftruncate(files->fd, (off_t)files->synced_bytes) != 0) {
        log_warn("journal", "could not truncate the last file in \"{file.directory}%s\": %s",
                 files->directory, strerror(errno));
    }
    files->is_unsynced = false;
}

/* The open file gets its name, or goes if nothing is in it. It is synced. */
static enum status close_file(struct journal_files *files, struct error *error)
{
    struct file *file = last_of(files);
    char name[NAME_BYTES];
    char closed[NAME_BYTES];
    int rv;

    name_of(file, true, name);
    name_of(file, false, closed);
    set_time(files, files->fd, file, name);
    rv = file->bytes == 0 ? unlinkat(files->directory_fd, name, 0)
                          : renameat(files->directory_fd, name, files->directory_fd, closed);
    if (rv != 0) {
        return files_error("close the last file in", files->directory, error);
    }
    (void)close(files->fd); /* It is synced. */
    files->fd = -1;
    files->has_new_name = true;
    if (file->bytes == 0) {
        files->n--;
    }
    return STATUS_OK;
}

static enum status sync_open_file(struct journal_files *files, struct error *error)
{
    if (files->is_unsynced && fdatasync(files->fd) != 0) {
        enum status status = files_error("sync the last file in", files->directory, error);

        give_up_unsynced(files);
        return status;
    }
    files->is_unsynced = false;
    if (files->fd >= 0) {
        files->synced_bytes = last_of(files)->bytes;
        files->synced_index = last_of(files)->last_index;
    }
    return STATUS_OK;
}

enum status journal_files_sync(struct journal_files *files, struct error *error)
{
    enum status status = sync_open_file(files, error);

    if (status == STATUS_OK && files->has_new_name) {
        if (fsync(files->directory_fd) != 0) {
            return files_error("sync", files->directory, error);
        }
        files->has_new_name = false;
    }
    return status;
}

static bool is_short_of_disk(const struct journal_files *files)
{
    struct files_space space;

    return files_space(files->directory, &space, NULL) == STATUS_OK &&
           space.free_bytes < files->options.reserve_bytes &&
           (files->bytes >= files->options.low_disk_bytes ||
            space.free_bytes / 2 < files->options.low_disk_bytes) &&
           files_free_soon(&files->options.temporary, space.free_bytes) <
               files->options.reserve_bytes;
}

static bool is_old(const struct journal_files *files, const struct file *file)
{
    return files->now_ms >= file->last_ms + LIMIT_LOG_AGE_MS;
}

static bool is_held(const struct journal_files *files, const struct file *file)
{
    return files->is_held && file->last_index > files->unheld_index && !is_old(files, file);
}

/* The hold lets go of all files, not only of the oldest: the member will need another snapshot, and
 * there must be room for that. */
static void end_hold_for_space(struct journal_files *files)
{
    files->unheld_index = journal_files_last_index(files);
    log_warn("journal",
             "stopped keeping entries up to {index}%" PRIu64
             " for a state transfer: not enough free disk space for \"{file.directory}%s\"",
             files->unheld_index, files->directory);
}

static void warn_of_drop(const struct journal_files *files, const struct file *file, bool is_short)
{
    char why[64] = "has reached its size limit";
    struct files_space space;

    if (is_short && files_space(files->directory, &space, NULL) == STATUS_OK) {
        (void)snprintf(why, sizeof why, "is on a disk with only %" PRIu64 " MiB free", /* Fits. */
                       space.free_bytes >> 20);
    }
    log_warn("journal",
             "dropped entries up to {index}%" PRIu64
             " although some may not be archived: \"{file.directory}%s\" %s",
             file->last_index, files->directory, why);
}

static void keep_in_bounds(struct journal_files *files)
{
    for (unsigned n = 0; n_closed(files) > 0; n++) {
        const struct file *first = &files->list[0];
        bool is_full = files->n_lifts == 0 &&
                       files->bytes + files->options.file_bytes > files->options.max_bytes;
        bool is_short = is_short_of_disk(files);

        if (is_short) {
            if (is_held(files, first)) {
                end_hold_for_space(files);
            }
        } else if (!is_full || is_held(files, first) || n >= TRIMMED_FILES) {
            return;
        }
        if (first->last_index > files->released_index) {
            warn_of_drop(files, first, is_short);
        }
        drop_first(files);
    }
}

static enum status open_file(struct journal_files *files, uint64_t first_index, struct error *error)
{
    struct file file = {.first_index = first_index, .last_index = first_index - 1};
    char name[NAME_BYTES];
    int fd;

    keep_in_bounds(files);
    if (is_short_of_disk(files)) {
        return error_set(error, STATUS_DISK_FULL, "not enough free disk space for \"%s\"",
                         files->directory);
    }
    name_of(&file, true, name);
    fd = openat(files->directory_fd, name, O_RDWR | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
    if (fd < 0) {
        return files_error("create a file in", files->directory, error);
    }
    files->fd = fd;
    files->synced_bytes = 0;
    files->synced_index = first_index - 1;
    files->is_unsynced = false;
    files->has_new_name = true;
    add(files, &file);
    return STATUS_OK;
}

/* Steps that go into one file. */
struct run {
    struct slice bytes;
    uint64_t first_index;
    uint64_t last_index;
    uint64_t first_ms;
    uint64_t last_ms;
};

/* There is an open file in which @run may come next. */
static enum status make_place(struct journal_files *files, const struct run *run,
                              struct error *error)
{
    enum status status = STATUS_OK;

    if (files->fd >= 0 && (last_of(files)->bytes >= files->options.file_bytes ||
                           last_of(files)->last_index + 1 != run->first_index ||
                           run->first_ms >= files->begun_ms + LIMIT_LOG_FILE_MS)) {
        status = sync_open_file(files, error);
        status = status == STATUS_OK ? close_file(files, error) : status;
    }
    if (status == STATUS_OK && files->fd < 0) {
        status = open_file(files, run->first_index, error);
        files->begun_ms = run->first_ms;
    }
    return status;
}

static enum status append_to_file(struct journal_files *files, const struct run *run,
                                  struct error *error)
{
    struct slice bytes = run->bytes;
    struct file *file = last_of(files);
    size_t done = 0;

    files->is_unsynced = true;
    while (done < bytes.size) {
        ssize_t n =
            pwrite(files->fd, bytes.data + done, bytes.size - done, (off_t)(file->bytes + done));

        if (n < 0 && errno != EINTR) {
            enum status status = files_error("write a file in", files->directory, error);

            if (ftruncate(files->fd, (off_t)file->bytes) != 0) {
                log_warn("journal",
                         "could not truncate the last file in \"{file.directory}%s\": %s",
                         files->directory, strerror(errno)); /* The next write goes over it. */
            }
            return status;
        }
        done += n > 0 ? (size_t)n : 0;
    }
    /* Now, or the log would wait behind megabytes when the file is synced. Without waiting, this
     * leaves errors of the disk to that sync. */
    (void)sync_file_range(files->fd, (off_t)file->bytes, (off_t)bytes.size, SYNC_FILE_RANGE_WRITE);
    file->bytes += bytes.size;
    file->last_index = run->last_index;
    file->last_ms = run->last_ms;
    files->now_ms = run->last_ms;
    files->bytes += bytes.size;
    return STATUS_OK;
}

/* Steps at the start of @walk that go into one file: taken off @walk. */
static struct run take_run(const struct journal_files *files, struct slice *walk)
{
    struct slice start = *walk;
    struct slice before;
    uint64_t room = files->options.file_bytes;
    struct step step;
    struct run run;

    CHECK(step_take(walk, &step) == STATUS_OK); /* They are our own. */
    run.first_index = step.first_index;
    run.first_ms = step.time_ms;
    do {
        run.last_index = step.index;
        run.last_ms = step.time_ms;
        before = *walk;
    } while (start.size - walk->size < room && step_take(walk, &step) == STATUS_OK &&
             step.first_index == run.last_index + 1);
    *walk = before;
    run.bytes = slice_of(start.data, start.size - before.size);
    return run;
}

enum status journal_files_write(struct journal_files *files, struct slice steps,
                                struct error *error)
{
    enum status status = STATUS_OK;

    while (steps.size > 0 && status == STATUS_OK) {
        struct run run = take_run(files, &steps);

        status = make_place(files, &run, error);
        if (status == STATUS_OK) {
            status = append_to_file(files, &run, error);
        }
    }
    return status;
}

/* --- Reading --- */

/* The file that holds what comes behind @after; n: none. */
static size_t find(const struct journal_files *files, uint64_t after)
{
    size_t i = 0;

    while (i < files->n && files->list[i].last_index <= after) {
        i++;
    }
    return i < files->n && files->list[i].first_index <= after + 1 ? i : files->n;
}

/* Append the steps of @bytes that are behind @after. They come where @file was read last. What is
 * at the end may be the start of a step only. STATUS_CORRUPT: they do not go on behind @after. */
static enum status take_steps(struct file *file, struct slice bytes, uint64_t *after,
                              size_t max_bytes, struct buffer *steps)
{
    size_t before = steps->size;
    struct slice rest = bytes;
    struct step step;

    while (steps->size - before < max_bytes && step_take(&rest, &step) == STATUS_OK) {
        struct slice encoded = slice_of(bytes.data, bytes.size - rest.size);

        bytes = rest;
        file->seen_bytes += encoded.size;
        file->seen_index = step.index;
        if (step.index <= *after) {
            continue;
        }
        if (step.first_index == *after + 1) {
            buffer_append_slice(steps, encoded);
        } else if (step.entry.size == 0 && step.first_index <= *after) {
            step.first_index = *after + 1; /* The rest of a run. */
            step_append(steps, &step);
        } else {
            return STATUS_CORRUPT;
        }
        *after = step.index;
    }
    return STATUS_OK;
}

/* The same of a part of @file that has at least one whole step. */
static enum status read_part(struct file *file, int fd, const char *name, uint64_t *after,
                             size_t max_bytes, struct buffer *steps, struct error *error)
{
    struct buffer bytes = BUFFER_EMPTY;
    size_t size = max_bytes < LEAST_READ_BYTES ? LEAST_READ_BYTES : READ_BYTES;
    uint64_t offset;
    enum status status;

    if (file->seen_index > *after) {
        file->seen_bytes = 0;
        file->seen_index = 0;
    }
    offset = file->seen_bytes;
    do {
        uint64_t rest = file->bytes - offset;

        buffer_clear(&bytes);
        status = files_read(fd, offset, rest < size ? (size_t)rest : size, name, &bytes, error);
        if (status == STATUS_OK) {
            status = take_steps(file, buffer_slice(&bytes), after, max_bytes, steps);
        }
        if (status == STATUS_OK && file->seen_bytes == offset && size >= rest) {
            status = STATUS_CORRUPT;
        }
        size *= 2;
    } while (status == STATUS_OK && file->seen_bytes == offset);
    buffer_close(&bytes);
    return status;
}

static enum status read_file(struct journal_files *files, size_t i, uint64_t *after,
                             size_t max_bytes, struct buffer *steps, struct error *error)
{
    struct file *file = &files->list[i];
    size_t before = steps->size;
    char name[NAME_BYTES];
    enum status status = STATUS_OK;
    int fd;

    name_of(file, i == n_closed(files), name);
    fd = openat(files->directory_fd, name, O_RDONLY | O_CLOEXEC);
    if (fd < 0) {
        return error_set(error, status_from_errno(errno), "could not open \"%s/%s\": %s",
                         files->directory, name, strerror(errno));
    }
    while (status == STATUS_OK && *after < file->last_index && steps->size - before < max_bytes) {
        status = read_part(file, fd, name, after, max_bytes - (steps->size - before), steps, error);
    }
    (void)close(fd); /* Only read. */
    if (status == STATUS_CORRUPT || status == STATUS_IO) {
        return error_set(error, STATUS_NOT_FOUND, "the entries after %" PRIu64 " are %s in \"%s\"",
                         *after, status == STATUS_IO ? "unreadable" : "damaged", files->directory);
    }
    return status == STATUS_OK ? STATUS_OK : error_prefix(error, "\"%s\"", files->directory);
}

enum status journal_files_read(struct journal_files *files, uint64_t after, size_t max_bytes,
                               struct buffer *steps, struct error *error)
{
    size_t before = steps->size;
    size_t i = find(files, after);
    enum status status = STATUS_OK;

    if (i == files->n) {
        return after >= journal_files_last_index(files)
                   ? STATUS_END
                   : error_set(error, STATUS_NOT_FOUND,
                               "the entries after %" PRIu64 " are missing in \"%s\"", after,
                               files->directory);
    }
    while (status == STATUS_OK && i < files->n && files->list[i].first_index <= after + 1 &&
           steps->size - before < max_bytes) {
        status = read_file(files, i++, &after, max_bytes - (steps->size - before), steps, error);
    }
    return steps->size > before ? STATUS_OK : status; /* The rest is told when it is asked for. */
}

/* --- Removing --- */

void journal_files_release(struct journal_files *files, uint64_t index)
{
    files->released_index = index;
}

void journal_files_hold(struct journal_files *files, bool is_held)
{
    files->is_held = is_held;
}

void journal_files_lift_limit(struct journal_files *files, bool is_lifted)
{
    CHECK(is_lifted || files->n_lifts > 0);
    files->n_lifts = is_lifted ? files->n_lifts + 1 : files->n_lifts - 1;
}

static bool may_drop_first(const struct journal_files *files)
{
    const struct file *first = files->list;

    return n_closed(files) > 0 && first->last_index <= files->released_index &&
           !is_held(files, first) &&
           (files->bytes - first->bytes >= files->options.kept_bytes || is_old(files, first));
}

bool journal_files_trim(struct journal_files *files)
{
    struct error error;

    /* No more steps will come to fill the open file. It is about to be removed, so it is not
     * synced. */
    if (files->options.is_on_demand && !files->is_held && files->fd >= 0) {
        files->is_unsynced = false;
        if (close_file(files, &error) != STATUS_OK) {
            log_warn("journal", "%s", error.text);
        }
    }
    if (n_closed(files) > 0 && is_held(files, files->list) && is_short_of_disk(files)) {
        end_hold_for_space(files);
    }
    for (unsigned n = 0; n < TRIMMED_FILES && may_drop_first(files); n++) {
        drop_first(files);
    }
    return may_drop_first(files);
}

uint64_t journal_files_last_index(const struct journal_files *files)
{
    return files->n == 0 ? 0 : last_of(files)->last_index;
}

size_t journal_files_count(const struct journal_files *files)
{
    return files->n;
}

uint64_t journal_files_bytes(const struct journal_files *files)
{
    return files->bytes;
}

uint64_t journal_files_bytes_after(const struct journal_files *files, uint64_t after)
{
    uint64_t bytes = 0;

    for (size_t i = 0; i < files->n; i++) {
        bytes += files->list[i].last_index > after ? files->list[i].bytes : 0;
    }
    return bytes;
}
