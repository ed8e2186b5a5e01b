/* Requests for a snapshot or an export, which the node first writes to a file (image_spool.h). */
#ifndef HOLDFAST_API_IMAGES_H
#define HOLDFAST_API_IMAGES_H

#include "api/http/request.h"
#include "storage/snapshot/image_spool.h"
#include "storage/state/view.h"

/* Answer with the image from @source ("": of the state) that the client has a part of already, if
 * it names one that is there; else false. */
bool images_answer_named(struct request *request, struct image_spools *spools, const char *source);

/* Respond, now or later, with a file of this node's state that is at least as new as @view. */
void images_ask_of_state(struct request *request, struct image_spools *spools, const char *source,
                         const struct view *view);

#endif
