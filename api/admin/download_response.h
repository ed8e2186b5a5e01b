/* The HTTP side of a download: its conditions, its range, and the head of its response. */
#ifndef HOLDFAST_API_DOWNLOAD_RESPONSE_H
#define HOLDFAST_API_DOWNLOAD_RESPONSE_H

#include "api/http/request.h"
#include "storage/snapshot/image_receiver.h"

struct download_response {
    /* Set by the caller, and borrowed. */
    const char *noun; /* For messages: "snapshot" or "export". */
    const char *content_type;
    const char *file_name; /* NULL: it is named after its revision. */
    const char *backup_id; /* For Content-Location, or NULL. */
    /* Set by download_response_choose(). */
    unsigned status; /* 0 until then. */
    struct image_label label;
    struct image_range range; /* Of the body. Empty if the status is neither 200 nor 206. */
    /* Private. Copies of the request's header fields, or NULL. */
    char *if_match;
    char *if_none_match;
    char *if_range;
    char *wanted_range;
};

/* Copy the conditions, so that another thread can evaluate them. */
void download_response_open(struct download_response *download, const struct request *request);
void download_response_close(struct download_response *download);

/* Any thread: evaluate the conditions for the file with @label. */
void download_response_choose(struct download_response *download, const struct image_label *label);

/* Respond with what was chosen. @body is taken; it is NULL if the range is empty. */
void download_response_send(const struct download_response *download, struct request *request,
                            struct body_source *body);

/* Respond that the @noun could not be written or read; @action says which. */
void download_response_fail(struct request *request, const char *action, const char *noun,
                            enum status status, const struct error *error);

#endif
