#include "api/search/ranking.h"

#include <math.h>
#include <stdlib.h>

#include "api/render/render.h"
#include "api/search/filter.h"
#include "base/core/check.h"
#include "base/core/memory.h"
#include "storage/json/jsonwalk.h"

struct hit {
    double score;
    struct buffer row;
};

struct ranking {
    const struct search_query *query;
    struct filter *filter;
    struct buffer scratch;
    struct response response;
    uint64_t n_scanned;
    uint64_t n_skipped;
    uint64_t value_bytes;
    size_t row_bytes;
    size_t n_hits;
    struct hit hits[]; /* Sorted by descending score. */
};

struct ranking *ranking_new(const struct search_query *query)
{
    struct ranking *ranking =
        memory_new_zeroed(1, sizeof *ranking + query->limit * sizeof(struct hit));

    ranking->query = query;
    /* Cannot fail: search_query_read() has validated the filter. */
    CHECK(filter_open(query->filter, &ranking->filter, NULL) == STATUS_OK);
    return ranking;
}

static bool fail_too_large(struct ranking *ranking, const char *what, unsigned limit,
                           const char *unit, const char *remedy)
{
    problem_begin(&ranking->response, PROBLEM_TOO_LARGE, "%s more than %u %s; %s", what, limit,
                  unit, remedy);
    problem_end(&ranking->response);
    return false;
}

static bool fail_invalid(struct ranking *ranking, struct slice key, struct vector_score found)
{
    struct response *response = &ranking->response;

    if (found.verdict == VECTOR_OTHER_LENGTH) {
        problem_begin(response, PROBLEM_INVALID_VECTOR,
                      "the item's vector has %zu dimensions, but the query has %zu",
                      found.dimensions, ranking->query->vector.dimensions);
    } else if (found.verdict == VECTOR_NO_DIRECTION) {
        problem_begin(response, PROBLEM_INVALID_VECTOR,
                      "the sum of squares of the item's vector is zero or overflows");
    } else {
        problem_begin(response, PROBLEM_INVALID_VECTOR,
                      "the item's member is not an array of 1 to %u numbers, a compact vector, or "
                      "an array of these",
                      VECTOR_DIMENSIONS);
    }
    problem_text(response, "key", key);
    problem_end(response);
    return false;
}

static void drop_worst(struct ranking *ranking)
{
    struct buffer *row = &ranking->hits[--ranking->n_hits].row;

    ranking->row_bytes -= row->size;
    buffer_close(row);
}

static bool keep(struct ranking *ranking, const struct item_row *row, double score)
{
    struct hit hit = {.score = score};
    size_t at = ranking->n_hits;

    while (at > 0 && ranking->hits[at - 1].score < hit.score) {
        at--;
    }
    if (at == ranking->query->limit) {
        return true;
    }
    if (ranking->n_hits == ranking->query->limit) {
        drop_worst(ranking);
    }
    render_item(&hit.row, row, ranking->query->with_values);
    memmove(&ranking->hits[at + 1], &ranking->hits[at], (ranking->n_hits++ - at) * sizeof hit);
    ranking->hits[at] = hit;
    ranking->row_bytes += hit.row.size;
    return ranking->row_bytes <= LIMIT_READ_BYTES ||
           fail_too_large(ranking, "the best rows have", LIMIT_READ_BYTES >> 20, "MiB",
                          "lower limit, or set values to false");
}

bool ranking_add(struct ranking *ranking, const struct item_row *row)
{
    const struct search_query *query = ranking->query;
    const struct slice value =
        row->content == CONTENT_JSON ? jsonwalk_start(row->value) : slice_of(NULL, 0);
    struct vector_score found;

    ranking->value_bytes += row->value.size;
    if (++ranking->n_scanned > RANKING_ITEMS) {
        return fail_too_large(ranking, "the prefix has", RANKING_ITEMS, "items",
                              "use a longer prefix");
    }
    if (ranking->value_bytes > RANKING_VALUE_BYTES) {
        return fail_too_large(ranking, "the prefix has", RANKING_VALUE_BYTES >> 20, "MiB of values",
                              "use a longer prefix, or compact vectors");
    }
    if (value.size * filter_members(ranking->filter) > RANKING_FILTER_BYTES) {
        return fail_too_large(ranking, "an item's size times the filter's members is",
                              RANKING_FILTER_BYTES >> 20, "MiB",
                              "use fewer members, or smaller items");
    }
    if (!filter_matches(ranking->filter, value)) {
        return true;
    }
    if (query->field.size == 0) {
        return keep(ranking, row, (double)row->updated_at_ms);
    }
    found = vector_score(&query->vector, jsonwalk_member(value, query->field, &ranking->scratch),
                         &ranking->scratch);
    if (found.verdict == VECTOR_SCORED) {
        /* Round to the printed precision, so that equal printed scores stay in key order. */
        return keep(ranking, row, round(found.score * 1e6) / 1e6 + 0.0);
    }
    ranking->n_skipped += found.verdict != VECTOR_NONE;
    return found.verdict < VECTOR_MALFORMED || query->skips_invalid ||
           fail_invalid(ranking, row->key, found);
}

size_t ranking_bytes(const struct ranking *ranking)
{
    return ranking->row_bytes;
}

struct response ranking_response(struct ranking *ranking)
{
    struct response response = ranking->response;

    ranking->response = (struct response){0};
    if (response.status != 0) {
        return response;
    }
    response.status = 200;
    buffer_append_string(&response.body, "{\"items\":[");
    for (size_t i = 0; i < ranking->n_hits; i++) {
        const struct hit *hit = &ranking->hits[i];

        buffer_append(&response.body, hit->row.data, hit->row.size - 1); /* Omit the last "}". */
        buffer_append_format(&response.body, ",\"score\":%.6f}%s", hit->score,
                             i + 1 < ranking->n_hits ? "," : "");
    }
    render_member_number(&response.body, "],\"scanned\":", ranking->n_scanned);
    render_member_number(&response.body, ",\"skipped\":", ranking->n_skipped);
    buffer_append_byte(&response.body, '}');
    return response;
}

void ranking_free(struct ranking *ranking)
{
    while (ranking->n_hits > 0) {
        drop_worst(ranking);
    }
    response_close(&ranking->response);
    buffer_close(&ranking->scratch);
    filter_close(ranking->filter);
    free(ranking);
}
