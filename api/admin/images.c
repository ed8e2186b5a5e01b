/* A request gets a file that exists, or waits until one has been written. Then download.c sends it.
 *
 * A request that names a file by If-Range or If-Match gets that one while it exists, so that a
 * download can be resumed. */
#include "api/admin/images.h"

#include <stdio.h>
#include <stdlib.h>

#include "api/admin/download.h"
#include "api/admin/download_response.h"
#include "api/thread/context.h"
#include "api/http/problem.h"
#include "api/input/ranges.h"
#include "base/core/memory.h"

struct images_waiting {
    struct image_spool_request asked;
    struct request *request;
    struct image_spools *spools;
    const char *noun; /* The spools may be closed before the result arrives. */
};

static void finish(struct images_waiting *waiting)
{
    struct request *request = waiting->request;

    if (waiting->asked.status == STATUS_OK) {
        download_spool(request, waiting->asked.spool);
    } else {
        download_response_fail(request, "write", waiting->noun, waiting->asked.status,
                               &waiting->asked.error);
    }
}

static void on_image(struct message *message)
{
    struct images_waiting *waiting = CONTAINER_OF(message, struct images_waiting, asked.message);

    waiting->request->thread->outstanding--;
    finish(waiting);
}

static void on_gone(struct request *request)
{
    struct images_waiting *waiting = request->state;

    image_spools_cancel(waiting->spools, &waiting->asked);
}

/* The image that the client has a part of already, or NULL. */
static struct image_spool *find_named(struct request *request, struct image_spools *spools,
                                      const char *source)
{
    struct slice list;
    struct slice tag;
    bool is_weak;

    if (!request_header(request, "if-range", &list) &&
        !request_header(request, "if-match", &list)) {
        return NULL;
    }
    return tag_next(&list, &tag, &is_weak) && !is_weak ? image_spools_find(spools, source, tag)
                                                       : NULL;
}

static struct images_waiting *images_wait_for(struct request *request, struct image_spools *spools)
{
    struct images_waiting *waiting = memory_new_zeroed(1, sizeof *waiting);

    waiting->request = request;
    waiting->spools = spools;
    waiting->noun = image_spools_noun(spools);
    waiting->asked.message.deliver = on_image;
    waiting->asked.home = &request->thread->mailbox;
    request->state = waiting; /* Released with the request. */
    return waiting;
}

static void images_ask(struct images_waiting *waiting)
{
    struct request *request = waiting->request;

    if (image_spools_request(waiting->spools, &waiting->asked)) {
        finish(waiting);
        return;
    }
    request->thread->outstanding++;
    request->on_gone = on_gone;
    request->awaits_file = true;
}

static bool copy_cluster_id(struct node *node, char cluster_id[IMAGE_CLUSTER_BYTES + 1])
{
    struct node_status *status = memory_new(sizeof *status); /* Large for a stack. */
    bool is_formed;

    node_status(node, status);
    is_formed = status->cluster_id[0] != '\0';
    memcpy(cluster_id, status->cluster_id, IMAGE_CLUSTER_BYTES + 1);
    free(status);
    return is_formed;
}

void images_ask_of_state(struct request *request, struct image_spools *spools, const char *source,
                         const struct view *view)
{
    struct images_waiting *waiting = images_wait_for(request, spools);

    (void)snprintf(waiting->asked.source, sizeof waiting->asked.source, "%s", source); /* Fits. */
    waiting->asked.min_index = view->state->applied_index;
    if (copy_cluster_id(request->thread->node, waiting->asked.cluster_id)) {
        images_ask(waiting);
    } else {
        request_fail(
            request, PROBLEM_NOT_READY,
            "this node does not belong to a cluster yet; /readyz shows what it is waiting for");
    }
}

bool images_answer_named(struct request *request, struct image_spools *spools, const char *source)
{
    struct image_spool *spool = find_named(request, spools, source);

    if (spool != NULL) {
        download_spool(request, spool);
    }
    return spool != NULL;
}
