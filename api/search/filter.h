/* The filter of a search, evaluated on JSON text. The clients' stores have the same rules, and the
 * same cases (clients/typescript/test/lib/store-filters.json). Any thread, one at a time. */
#ifndef HOLDFAST_API_FILTER_H
#define HOLDFAST_API_FILTER_H

#include "base/core/buffer.h"
#include "base/core/error.h"

#define FILTER_BYTES   (16U << 10)
#define FILTER_MEMBERS 32U

struct filter;

/* @text is valid JSON, and is not kept. STATUS_INVALID names the rule that it breaks. */
MUST_USE enum status filter_open(struct slice text, struct filter **filter, struct error *error);

/* Each may read the whole value. */
unsigned filter_members(const struct filter *filter);

/* @place is one of jsonwalk.h. An empty one counts as null. */
bool filter_matches(struct filter *filter, struct slice place);

void filter_close(struct filter *filter); /* Accepts NULL. */

#endif
