/* The best rows of one search so far, and its response. It keeps nothing that a view has lent. */
#ifndef HOLDFAST_API_RANKING_H
#define HOLDFAST_API_RANKING_H

#include "api/search/query.h"
#include "storage/schema/rows.h"

#define RANKING_ITEMS        100000U
#define RANKING_VALUE_BYTES  (256U << 20)
#define RANKING_FILTER_BYTES (8U << 20) /* One value's size, times the filter's members. */

struct ranking;

/* @query is borrowed. */
struct ranking *ranking_new(const struct search_query *query);

/* Items come in the order of their keys. False: the search has failed, and the response says why.
 */
MUST_USE bool ranking_add(struct ranking *ranking, const struct item_row *row);

/* Of the rows that it holds. */
size_t ranking_bytes(const struct ranking *ranking);

/* Once, after the last item or a failure. */
struct response ranking_response(struct ranking *ranking);

void ranking_free(struct ranking *ranking);

#endif
