/* Renders an import, and the errors of import operations, as JSON. Callable from any api thread. */
#ifndef HOLDFAST_API_RENDER_IMPORTS_H
#define HOLDFAST_API_RENDER_IMPORTS_H

#include "api/http/response.h"
#include "storage/schema/import/rows.h"
#include "storage/schema/result.h"

void render_import(struct buffer *text, const struct import_row *row);

/* Render the complete problem document for a failed @operation. Returns false, and renders
 * nothing, if its outcome is not related to imports. */
bool render_import_refusal(const struct operation_result *operation, struct response *response);

#endif
