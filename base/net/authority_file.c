#include "base/net/authority_file.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/core/check.h"
#include "base/core/memory.h"
#include "base/os/files.h"
#include "base/os/log.h"
#include "base/os/saved_text.h"

#define MOST_BYTES (64u << 10)
#define USUAL      "/authority.pem"
#define NOTE       "/authority.path"

struct authority_file {
    char *path;
    pthread_mutex_t mutex;
    struct authority *authority; /* NULL until the file has been loaded. */
    atomic_uint version;
    /* Not guarded by @mutex: between open and close, only authority_file_look() uses these. */
    struct buffer text; /* File contents at the last successful load. */
    bool is_told;       /* The current failure to reload has been logged. */
};

static void forget_text(struct buffer *text)
{
    if (text->capacity > 0) {
        explicit_bzero(text->data, text->capacity);
    }
    buffer_close(text);
}

/* Takes over the caller's reference to @next. */
static void replace(struct authority_file *file, struct authority *next)
{
    struct authority *last;

    CHECK(pthread_mutex_lock(&file->mutex) == 0);
    last = file->authority;
    file->authority = next;
    atomic_fetch_add(&file->version, 1);
    CHECK(pthread_mutex_unlock(&file->mutex) == 0);
    authority_release(last);
}

bool authority_file_is_exposed(const char *path)
{
    struct stat facts;

    return stat(path, &facts) == 0 && (facts.st_mode & (S_IWGRP | S_IRWXO)) != 0;
}

static void warn_of_readers(const struct authority_file *file)
{
    if (authority_file_is_exposed(file->path)) {
        log_warn("tls",
                 "other users of this machine can read \"{path}%s\" and use it to impersonate the "
                 "cluster: run \"chmod 600 %s\"",
                 file->path, file->path);
    }
}

static enum status parse(const char *path, struct slice text, struct authority **authority,
                         struct error *error)
{
    return authority_parse(text, authority, error) == STATUS_OK ? STATUS_OK
                                                                : error_prefix(error, "%s", path);
}

enum status authority_file_read(const char *path, struct authority **authority, struct error *error)
{
    struct buffer text = BUFFER_EMPTY;
    enum status status = saved_text_read(path, MOST_BYTES, &text, error);

    if (status == STATUS_OK) {
        status = parse(path, buffer_slice(&text), authority, error);
        forget_text(&text);
    }
    return status;
}

/* Load the file, unless it is unchanged. Returns STATUS_NOT_FOUND if it does not exist. */
static enum status read_file(struct authority_file *file, struct error *error)
{
    struct buffer text = BUFFER_EMPTY;
    struct authority *next;
    enum status status = saved_text_read(file->path, MOST_BYTES, &text, error);

    if (status != STATUS_OK) {
        return status;
    }
    if (file->text.size > 0 && slice_equals(buffer_slice(&text), buffer_slice(&file->text))) {
        forget_text(&text);
        return STATUS_OK;
    }
    status = parse(file->path, buffer_slice(&text), &next, error);
    if (status != STATUS_OK) {
        forget_text(&text);
        return status;
    }
    warn_of_readers(file);
    forget_text(&file->text);
    file->text = text;
    replace(file, next);
    return STATUS_OK;
}

enum status authority_file_open(const char *path, struct authority_file **file, struct error *error)
{
    struct authority_file *opened = memory_new_zeroed(1, sizeof *opened);
    enum status status;

    opened->path = memory_copy_string(path);
    CHECK(pthread_mutex_init(&opened->mutex, NULL) == 0);
    status = read_file(opened, error);
    if (status != STATUS_OK && status != STATUS_NOT_FOUND) {
        authority_file_close(opened);
        return status;
    }
    *file = opened;
    return STATUS_OK;
}

void authority_file_close(struct authority_file *file)
{
    if (file != NULL) {
        authority_release(file->authority);
        forget_text(&file->text);
        CHECK(pthread_mutex_destroy(&file->mutex) == 0);
        free(file->path);
        free(file);
    }
}

struct authority *authority_file_get(struct authority_file *file)
{
    struct authority *authority;

    CHECK(pthread_mutex_lock(&file->mutex) == 0);
    authority = file->authority == NULL ? NULL : authority_hold(file->authority);
    CHECK(pthread_mutex_unlock(&file->mutex) == 0);
    return authority;
}

unsigned authority_file_version(const struct authority_file *file)
{
    return atomic_load(&file->version);
}

void authority_file_look(struct authority_file *file)
{
    unsigned version = authority_file_version(file);
    struct error error;
    enum status status = read_file(file, &error);
    bool is_missed = status == STATUS_NOT_FOUND && file->text.size > 0;

    if (version != authority_file_version(file)) {
        log_info("tls", "reloaded the authority keys=%u file=%s", authority_count(file->authority),
                 file->path);
    }
    if (status == STATUS_OK || (status == STATUS_NOT_FOUND && !is_missed)) {
        file->is_told = false;
    } else if (!file->is_told) {
        file->is_told = true;
        log_warn("tls", "keeping the previous authority: %s", error.text);
    }
}

static enum status write_note(const char *note, const char *path, struct error *error)
{
    int fd = open(note, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, S_IRUSR | S_IWUSR);
    enum status status;

    if (fd < 0) {
        return files_error("create", note, error);
    }
    status = files_write(fd, slice_of_string(path), note, error);
    if (close(fd) != 0 && status == STATUS_OK) {
        status = files_error("write", note, error);
    }
    return status;
}

void authority_file_note(const char *directory, const char *path)
{
    char *usual = files_join(directory, USUAL);
    char *note = files_join(directory, NOTE);
    struct error error;

    (void)unlink(note); /* The previous start may have left this file. */
    if (path != NULL && strcmp(path, usual) != 0 && write_note(note, path, &error) != STATUS_OK) {
        log_warn("tls",
                 "could not record the path of the authority, so \"holdfast tls ca\" will need it "
                 "as an argument: %s",
                 error.text);
    }
    free(note);
    free(usual);
}

char *authority_file_locate(const char *directory)
{
    char *note = files_join(directory, NOTE);
    struct buffer path = BUFFER_EMPTY;
    bool is_noted = saved_text_read(note, PATH_MAX, &path, NULL) == STATUS_OK && path.size > 0;

    free(note);
    if (!is_noted) {
        buffer_append_format(&path, "%s" USUAL, directory);
    }
    buffer_append_byte(&path, 0);
    return (char *)path.data;
}

enum status authority_file_store(const char *path, const struct authority *authority,
                                 struct error *error)
{
    struct buffer pem = BUFFER_EMPTY;
    enum status status;

    authority_write(authority, &pem);
    status = files_store(path, buffer_slice(&pem), error);
    forget_text(&pem);
    return status;
}
