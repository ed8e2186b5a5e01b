/* An import as JSON, and the refusals of its operations. Any api thread. */
#ifndef HOLDFAST_API_RENDER_IMPORTS_H
#define HOLDFAST_API_RENDER_IMPORTS_H

#include "api/http/response.h"
#include "storage/schema/import/rows.h"
#include "storage/schema/result.h"

void render_import(struct buffer *text, const struct import_row *row);

/* The whole problem document. False, and nothing is rendered, if the outcome of @operation is not
 * one that only imports have. */
bool render_import_refusal(const struct operation_result *operation, struct response *response);

#endif
