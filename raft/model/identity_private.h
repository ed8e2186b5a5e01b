/* Internal declarations, shared by identity.c, identity_marks.c and replacement.c. */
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
    int fd;                /* The open data directory. */
    int lock_fd;           /* Closing this releases the directory's lock. */
    pthread_mutex_t mutex; /* Guards @stored, @cluster and the identity file while a node runs. */
    struct identity stored;
    struct identity_cluster cluster;
};

/* --- identity.c --- */

struct identity_directory *new_directory(const char *path);

MUST_USE enum status open_directory(struct identity_directory *directory, struct error *error);

/* Set @error to "could not ACTION DIR/FILE: REASON", with the reason and status from errno. */
MUST_USE enum status file_error(const struct identity_directory *directory, const char *action,
                                const char *file, struct error *error);

/* Write @file durably and atomically, by syncing @temporary and renaming it. */
MUST_USE enum status write_durably(struct identity_directory *directory, const char *file,
                                   const char *temporary, struct slice bytes, struct error *error);

/* Append the contents of @file to @bytes. STATUS_NOT_FOUND if the file does not exist. */
MUST_USE enum status read_whole(const struct identity_directory *directory, const char *file,
                                struct buffer *bytes, struct error *error);

/* --- identity_marks.c --- */

/* Fail with @refusal if the marker @file exists. The error quotes the marker's first line. */
MUST_USE enum status refuse_if_marked(const struct identity_directory *directory, const char *file,
                                      enum status refusal, const char *what, const char *advice,
                                      struct error *error);

MUST_USE enum status refuse_if_damaged(const struct identity_directory *directory,
                                       struct error *error);

/* Check for an interrupted offline command, and fill in @unfinished. If there is one, returns
 * STATUS_INVALID unless it is @command or @is_any_allowed is set. */
MUST_USE enum status check_unfinished(const struct identity_directory *directory,
                                      bool is_any_allowed, const char *command,
                                      struct identity_unfinished *unfinished, struct error *error);

#endif
