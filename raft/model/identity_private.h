/* What identity.c and identity_marks.c share. No other file includes it. */
#ifndef HOLDFAST_RAFT_IDENTITY_PRIVATE_H
#define HOLDFAST_RAFT_IDENTITY_PRIVATE_H

#include <pthread.h>

#include "raft/model/identity.h"

#define FILE_REMOVED "removed"

struct identity_directory {
    char *path;
    char *raft;
    char *state;
    char *images;
    char *journal;
    char *archive;
    char *work;
    char *received;
    int fd;                /* Of the directory. */
    int lock_fd;           /* Closing it gives the lock back. */
    pthread_mutex_t mutex; /* Held while the identity is stored. */
    struct identity stored;
    struct identity_cluster cluster;
};

/* --- identity.c --- */

struct identity_directory *new_directory(const char *path);

MUST_USE enum status open_directory(struct identity_directory *directory, struct error *error);

/* "could not ACTION DIR/FILE: why" from errno. */
MUST_USE enum status file_error(const struct identity_directory *directory, const char *action,
                                const char *file, struct error *error);

/* Write @file so that after a crash it is there whole, or not at all. */
MUST_USE enum status write_durably(struct identity_directory *directory, const char *file,
                                   const char *temporary, struct slice bytes, struct error *error);

/* Append what @file holds. STATUS_NOT_FOUND. */
MUST_USE enum status read_whole(const struct identity_directory *directory, const char *file,
                                struct buffer *bytes, struct error *error);

/* --- identity_marks.c --- */

/* Refuse if @file is there, which says why. */
MUST_USE enum status refuse_if_marked(const struct identity_directory *directory, const char *file,
                                      enum status refusal, const char *what, const char *advice,
                                      struct error *error);

MUST_USE enum status refuse_if_damaged(const struct identity_directory *directory,
                                       struct error *error);

/* Was a command cut off in there? Only @command may have been, unless any may. */
MUST_USE enum status check_unfinished(const struct identity_directory *directory,
                                      bool is_any_allowed, const char *command,
                                      struct identity_unfinished *unfinished, struct error *error);

#endif
