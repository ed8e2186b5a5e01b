/* All archivers of a node: one per repository. Any thread, but for opening and closing. */
#ifndef HOLDFAST_STORAGE_ARCHIVE_ARCHIVE_H
#define HOLDFAST_STORAGE_ARCHIVE_ARCHIVE_H

#include "base/core/buffer.h"
#include "storage/archive/archiver/archiver.h"

struct contents;
struct feeds;

#define ARCHIVE_REPOSITORIES 8u
/* In the list of repositories: the directory that a node has by itself, and no repository at all.
 */
#define ARCHIVE_LOCAL "local"
#define ARCHIVE_NONE  "none"

struct archive;
struct authority_file;

struct archive_options {
    const char *urls;            /* A list (word_list.h); ARCHIVE_LOCAL may be in it, or
                                    ARCHIVE_NONE be all. */
    const char *key_file;        /* master_keys.h; NULL: nothing is encrypted. */
    const char *local_directory; /* What ARCHIVE_LOCAL stands for. */
    const char *work_directory;  /* Made if it is missing. */
    struct authority_file *authority; /* contents.h */
    uint64_t local_bytes;             /* The limit of "local"; 0: none; or FORECAST_AUTO_BYTES. */
    /* See archiver.h; @archiver.url, keys, work_directory and on_turn are ours. */
    struct archiver_options archiver;
};

/* Is @urls a list that could be opened? STATUS_INVALID, with what is wrong. */
MUST_USE enum status archive_check(const char *urls, struct error *error);
/* Append a line for each of @urls, a list that was checked, in which nothing can be written now. */
void archive_look(const char *urls, struct buffer *warnings);
/* Append the URL from which a node with @urls would best be restored, without secrets; or nothing.
 */
void archive_name_for_restore(const char *urls, const char *data_directory, struct buffer *name);
/* Does @urls name no repository? */
bool archive_is_off(const char *urls);

/* STATUS_INVALID, and as master_keys_open(). STATUS_IO, STATUS_PERMISSION: the directory for work
 * cannot be made. */
MUST_USE enum status archive_open(const struct archive_options *options, struct archive **archive,
                                  struct error *error);
/* The node executes nothing more: archive what is left, for at most @most_ms. Logs a warning for
 * each repository that may lack some of it. Accepts NULL. */
void archive_finish(struct archive *archive, uint64_t most_ms);
void archive_close(struct archive *archive); /* Accepts NULL. */

size_t archive_count(const struct archive *archive); /* Accepts NULL: 0. */
struct archiver *archive_at(const struct archive *archive, size_t i);
/* Of all archivers; returns their number. Accepts NULL. */
size_t archive_statuses(const struct archive *archive,
                        struct archiver_status statuses[ARCHIVE_REPOSITORIES]);

/* For downloads of full backups (contents.h). */
struct contents *archive_contents(const struct archive *archive);

/* For state transfers (feed.h). Returns NULL if @archive is NULL. */
struct feeds *archive_feeds(const struct archive *archive);

#endif
