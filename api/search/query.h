/* The parsed body of a POST search/items request. */
#ifndef HOLDFAST_API_SEARCH_QUERY_H
#define HOLDFAST_API_SEARCH_QUERY_H

#include "api/input/input.h"
#include "api/search/vector.h"

/* A query is one allocation, so that it can be freed as request.state. Its slices point into
 * @texts. */
struct search_query {
    struct slice prefix;
    struct slice field;  /* If empty, the newest items are the best, and @vector is not set. */
    struct slice filter; /* JSON text, already validated with filter_open(). */
    size_t limit;
    bool with_values;
    bool skips_invalid;
    uint64_t deadline_ms; /* Initially 0; the caller sets it when the search starts. */
    struct vector_query vector;
    uint8_t texts[];
};

/* Parse the request and check the client's rights. Reports errors as described in input.h.
 * Release *@query with free(). */
MUST_USE enum status search_query_read(struct input *input, struct search_query **query);

#endif
