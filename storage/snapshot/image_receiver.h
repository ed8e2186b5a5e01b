/* The callbacks through which a download receives a snapshot, an export or a full backup. They run
 * on a thread that may block on disk and network I/O. */
#ifndef HOLDFAST_STORAGE_IMAGE_RECEIVER_H
#define HOLDFAST_STORAGE_IMAGE_RECEIVER_H

#include "storage/snapshot/image.h"

/* The metadata of a file, available before its contents. */
struct image_label {
    uint64_t bytes; /* The file's size; never 0. */
    uint64_t revision;
    char tag[IMAGE_TAG_BYTES];
};

/* The byte range [@first, @end), which may be empty. */
struct image_range {
    uint64_t first;
    uint64_t end;
};

struct image_receiver {
    void *data;
    bool (*is_canceled)(void *data);
    /* Called once, before any data. Returns the byte range to send. */
    struct image_range (*choose)(void *data, const struct image_label *label);
    /* Receives the next chunk of the range; @bytes is borrowed. May block on the client. An error
     * aborts the download. */
    enum status (*take)(void *data, struct slice bytes, struct error *error);
};

#endif
