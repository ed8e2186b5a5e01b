/* What other handlers need from those of /v1/archives. */
#ifndef HOLDFAST_API_ADMIN_ARCHIVES_H
#define HOLDFAST_API_ADMIN_ARCHIVES_H

#include "api/http/request.h"
#include "storage/state/view.h"

/* Respond with the newest full backup of this node that has every write of @view that is older than
 * @max_age_ms. False, without a response, if there is none. */
bool archives_answer_recent(struct request *request, const struct view *view, uint64_t max_age_ms);

#endif
