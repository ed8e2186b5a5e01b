#include "raft/node/terms_file.h"

#include <pthread.h>
#include <stdlib.h>

#include "base/core/check.h"
#include "base/core/memory.h"
#include "base/os/files.h"
#include "base/os/log.h"
#include "raft/log/note_file.h"

struct terms_file {
    char *path;
    const char *cluster_id;
    uint64_t saved_term; /* The newest term that this process has written. */
    pthread_mutex_t mutex;
    struct terms terms; /* Protected by the mutex. */
};

struct terms_file *terms_file_open(const char *directory, const char *cluster_id,
                                   struct terms *terms)
{
    struct terms_file *file = memory_new_zeroed(1, sizeof *file);
    struct buffer record = BUFFER_EMPTY;
    struct error error;
    enum status status;

    file->path = files_join(directory, "/terms");
    file->cluster_id = cluster_id;
    CHECK(pthread_mutex_init(&file->mutex, NULL) == 0);
    terms->n = 0;
    status = note_file_read(file->path, &record, &error);
    if (status == STATUS_OK && !terms_decode(buffer_slice(&record), cluster_id, terms)) {
        status = error_set(&error, STATUS_MISMATCH,
                           "\"%s\" is malformed, or belongs to another cluster", file->path);
    }
    if (status != STATUS_OK && status != STATUS_NOT_FOUND) {
        log_warn("raft", "continuing without the terms of old log entries: %s", error.text);
    }
    buffer_close(&record);
    return file;
}

void terms_file_update(struct terms_file *file, const struct terms *terms)
{
    CHECK(pthread_mutex_lock(&file->mutex) == 0);
    if (terms_newest(terms) != terms_newest(&file->terms)) {
        file->terms = *terms;
    }
    CHECK(pthread_mutex_unlock(&file->mutex) == 0);
}

enum status terms_file_save(struct terms_file *file, struct error *error)
{
    struct buffer record = BUFFER_EMPTY;
    enum status status = STATUS_OK;
    uint64_t term;

    CHECK(pthread_mutex_lock(&file->mutex) == 0);
    term = terms_newest(&file->terms);
    if (term != file->saved_term) {
        terms_encode(&file->terms, file->cluster_id, &record);
    }
    CHECK(pthread_mutex_unlock(&file->mutex) == 0);
    if (record.size > 0) {
        status = note_file_write(file->path, buffer_slice(&record), error);
    }
    if (status == STATUS_OK) {
        file->saved_term = term;
    }
    buffer_close(&record);
    return status;
}

void terms_file_close(struct terms_file *file)
{
    if (file != NULL) {
        CHECK(pthread_mutex_destroy(&file->mutex) == 0);
        free(file->path);
    }
    free(file);
}
