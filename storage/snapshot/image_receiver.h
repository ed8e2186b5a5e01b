/* The interface through which a snapshot, an export or a full backup is sent to a download. The
 * sender calls it on a thread that may wait for disks and networks. */
#ifndef HOLDFAST_STORAGE_IMAGE_RECEIVER_H
#define HOLDFAST_STORAGE_IMAGE_RECEIVER_H

#include "storage/snapshot/image.h"

/* What is known about a file before its bytes are read. */
struct image_label {
    uint64_t bytes; /* Above 0. */
    uint64_t revision;
    char tag[IMAGE_TAG_BYTES];
};

/* The bytes from @first up to, but not including, @end. It may be empty. */
struct image_range {
    uint64_t first;
    uint64_t end;
};

struct image_receiver {
    void *data;
    bool (*is_canceled)(void *data);
    /* Called once, before any bytes. Returns the part of the file that is wanted. */
    struct image_range (*choose)(void *data, const struct image_label *label);
    /* The next bytes of that part, borrowed. It may wait for the client. A failure ends the
     * sending. */
    enum status (*take)(void *data, struct slice bytes, struct error *error);
};

#endif
