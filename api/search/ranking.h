/* Collects the best rows of one search, and builds its response. Rows are copied, so a ranking can
 * outlive the views that they came from. */
#ifndef HOLDFAST_API_RANKING_H
#define HOLDFAST_API_RANKING_H

#include "api/search/query.h"
#include "storage/schema/rows.h"

#define RANKING_ITEMS       100000U
#define RANKING_VALUE_BYTES (256U << 20)
/* Limits the cost of filtering one item: its size multiplied by filter_members(). */
#define RANKING_FILTER_BYTES (8U << 20)

struct ranking;

/* @query is borrowed. */
struct ranking *ranking_new(const struct search_query *query);

/* Items must be added in key order. Returns false if the search has failed; ranking_response()
 * then returns the error. */
MUST_USE bool ranking_add(struct ranking *ranking, const struct item_row *row);

/* The total size of the rows that @ranking holds. */
size_t ranking_bytes(const struct ranking *ranking);

/* Build the response. Call this once, after the last item or after a failure. */
struct response ranking_response(struct ranking *ranking);

void ranking_free(struct ranking *ranking);

#endif
