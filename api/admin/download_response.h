/* The HTTP side of a download: conditional headers, byte ranges and response headers. */
#ifndef HOLDFAST_API_DOWNLOAD_RESPONSE_H
#define HOLDFAST_API_DOWNLOAD_RESPONSE_H

#include "api/http/request.h"
#include "storage/snapshot/image_receiver.h"

struct download_response {
    /* Set by the caller. The strings are borrowed. */
    const char *noun; /* The word used in messages: "snapshot" or "export". */
    const char *content_type;
    const char *file_name; /* If NULL, the file name is derived from the revision. */
    /* The id to put in the Content-Location header; NULL to omit that header. */
    const char *backup_id;
    /* Set by download_response_choose(). */
    unsigned status; /* The HTTP status; 0 until it has been chosen. */
    struct image_label label;
    struct image_range range; /* The bytes to send. Empty unless the status is 200 or 206. */
    /* Private. Copies of the request's header fields, or NULL. */
    char *if_match;
    char *if_none_match;
    char *if_range;
    char *wanted_range;
};

/* Copy the request's conditional and Range headers, so that another thread can evaluate them. */
void download_response_open(struct download_response *download, const struct request *request);
void download_response_close(struct download_response *download);

/* Choose the status and range by evaluating the copied headers against @label, the file's ETag and
 * size. Callable from any thread. */
void download_response_choose(struct download_response *download, const struct image_label *label);

/* Respond with the chosen status. Takes ownership of @body, which is NULL if the range is empty. */
void download_response_send(const struct download_response *download, struct request *request,
                            struct body_source *body);

/* Respond with the error for @status. @action ("read" or "write") and @noun go into the message. */
void download_response_fail(struct request *request, const char *action, const char *noun,
                            enum status status, const struct error *error);

#endif
