/* Functions of the /v1/archives handlers that other handlers use. */
#ifndef HOLDFAST_API_ADMIN_ARCHIVES_H
#define HOLDFAST_API_ADMIN_ARCHIVES_H

#include "api/http/request.h"
#include "storage/state/view.h"

/* Respond with this node's newest full backup, provided that it contains all writes in @view
 * that are older than @max_age_ms. Returns false, without responding, if there is none. */
bool archives_answer_recent(struct request *request, const struct view *view, uint64_t max_age_ms);

#endif
