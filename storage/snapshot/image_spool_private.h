/* What image_spool.c (who asks, and who gets which) and image_spool_make.c (making one) share. */
#ifndef HOLDFAST_STORAGE_IMAGE_SPOOL_PRIVATE_H
#define HOLDFAST_STORAGE_IMAGE_SPOOL_PRIVATE_H

#include <pthread.h>

#include "base/core/limits.h"
#include "base/core/pace.h"
#include "storage/snapshot/image_file.h"
#include "storage/snapshot/image_spool.h"

struct image_spool {
    struct link link; /* In spools->list, if is_listed; in spools->dead, if nobody has it. */
    struct image_spools *spools;
    struct image_file *file;
    int download_fd; /* The same file without read-ahead, which state transfers need. Or -1. */
    char *path;
    char source[IMAGE_SOURCE_BYTES];
    char tag[IMAGE_TAG_BYTES];
    struct image_facts facts;
    struct image_totals totals;
    uint64_t made_ms;
    uint64_t used_ms; /* The last user came or went. */
    unsigned refs;
    bool is_listed;
    bool is_for_member;
    atomic_bool is_too_old;
    atomic_uint_least64_t read_bytes; /* By all users together. */
};

/* The last snapshot that did not fit. Members keep asking, and each attempt would fill the disk. */
struct image_shortage {
    uint64_t until_ms;
    uint64_t free_bytes;
    uint64_t state_bytes;
    struct error error;
};

/* A file that was removed, and counts in image_spools_disk_bytes() until @until_ms. */
struct image_removal {
    uint64_t bytes;
    uint64_t until_ms;
};

struct image_spools {
    struct image_spools_options options;
    char *directory;
    const char *prefix; /* Of the names of their files. */
    pthread_t thread;
    struct image_shortage shortage; /* Only the thread uses it. */

    pthread_mutex_t mutex; /* Guards what follows, and the counts of each spool. */
    pthread_cond_t wake;
    struct queue requests;
    unsigned n_requests;
    struct queue list; /* The newest last. */
    struct queue dead; /* Their files are to be removed, by the thread: that may take a while. */
    unsigned n_spools; /* All whose files are there. */
    uint64_t next_number;
    struct image_removal removals[LIMIT_SPOOL_FILES];
    unsigned n_removals; /* The array is a ring. */
    uint64_t refused_until_ms; /* image_spools_refuse() */
    struct error refusal;
    pthread_cond_t made;      /* is_making has become false. */
    bool is_making;           /* The thread is in image_spool_make(). */
    atomic_bool is_discarded; /* That file is to be given up; see image_spools_discard(). */
    atomic_bool is_closing;
    bool is_closed; /* The thread has ended. The release of the last image frees this struct. */
    atomic_uint_least64_t progress;
    struct image_spools_statistics statistics;
};

/* image_spool.c */

void image_spools_lock(struct image_spools *spools);
void image_spools_unlock(struct image_spools *spools);
/* Wait until woken, or until @ms by clock_ms() (UINT64_MAX: without end). With the lock held. */
void image_spools_wait_until(struct image_spools *spools, uint64_t ms);

/* Whether a member or a waiting request needs @spool, which is being made. With the lock held. */
bool image_spool_is_awaited(const struct image_spool *spool);

/* image_spool_files.c. Without the lock. */

/* Create @path, and remove the files with @prefix that an earlier process left in it. */
MUST_USE enum status image_spools_prepare_directory(const char *path, const char *prefix,
                                                    struct error *error);
/* UINT64_MAX if it is unknown. The lock may be held for these two. */
uint64_t image_spools_free_bytes(const struct image_spools *spools);
uint64_t image_spools_spare_bytes(const struct image_spools *spools); /* Above the reserve. */
/* Remove its file, and free it. */
void image_spool_release_file(struct image_spool *spool);

/* image_spool_make.c. On the thread of the images, without the lock. */

/* What @request wants, which may be gone before it is made; with no file yet. With the lock held.
 */
struct image_spool *image_spool_new(struct image_spools *spools,
                                    const struct image_spool_request *request);
/* Write its file. Releases @spool if it fails. STATUS_CANCELED: nobody can use it any more. */
MUST_USE enum status image_spool_make(struct image_spools *spools, struct image_spool *spool,
                                      struct error *error);

struct image_making {
    struct image_spools *spools;
    struct image_spool *spool; /* Its facts.state is set before the first advance. */
    struct pace pace;
    uint64_t reserve_bytes; /* For this file. */
    uint64_t next_check_ms; /* Of whether anybody can still use it. */
};

/* @bytes more were read: wait for the rate. STATUS_CANCELED, STATUS_DISK_FULL: give up. */
MUST_USE enum status image_making_advance(struct image_making *making, uint64_t bytes,
                                          struct error *error);

/* image_spool_export.c. Likewise. */

/* Write the export that @spool names to @fd, and set its facts and totals. */
MUST_USE enum status image_spool_write_export(struct image_making *making,
                                              struct image_spool *spool, int fd,
                                              struct error *error);

#endif
