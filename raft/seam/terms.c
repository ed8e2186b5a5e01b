#include "raft/seam/terms.h"

#include <string.h>

#include "base/core/mutation.h"
#include "base/core/wire.h"

uint64_t terms_newest(const struct terms *terms)
{
    return terms->n == 0 ? 0 : terms->ranges[terms->n - 1].term;
}

/* True if @range is valid, and follows the newest range in both term and index. */
static bool continues(const struct terms *terms, struct term_range range)
{
    return range.term > terms_newest(terms) && range.first <= range.last &&
           (terms->n == 0 || range.first > terms->ranges[terms->n - 1].last);
}

void terms_note(struct terms *terms, uint64_t index, uint64_t term)
{
    const struct term_range range = {.term = term, .first = index, .last = index};

    if (term == 0) {
        return;
    }
    while (terms->n > 0 && terms->ranges[terms->n - 1].first > index) {
        terms->n--;
    }
    if (terms_newest(terms) == term) {
        /* Extend the range. Terms never decrease, so the entries in between have this term too. */
        terms->ranges[terms->n - 1].last = index;
        return;
    }
    if (!continues(terms, range)) {
        terms->n = 0;
    } else if (terms->n == TERMS_KEPT) {
        memmove(terms->ranges, terms->ranges + 1, --terms->n * sizeof range);
    }
    terms->ranges[terms->n++] = range;
}

uint64_t terms_find(const struct terms *terms, uint64_t index)
{
    for (unsigned i = 0; i < terms->n; i++) {
        struct term_range range = terms->ranges[i];

        if (MUTATION(rule25_term_reaches_into_next)) {
            range.last++;
        }
        if (range.first <= index && index <= range.last) {
            return range.term;
        }
    }
    return 0;
}

void terms_encode(const struct terms *terms, const char *cluster_id, struct buffer *record)
{
    wire_put_bytes(record, slice_of_string(cluster_id));
    for (unsigned i = 0; i < terms->n; i++) {
        wire_put_u64(record, terms->ranges[i].term);
        wire_put_u64(record, terms->ranges[i].first);
        wire_put_u64(record, terms->ranges[i].last);
    }
}

bool terms_decode(struct slice record, const char *cluster_id, struct terms *terms)
{
    struct wire_reader reader = wire_reader_of(record);

    terms->n = 0;
    if (!slice_equals_string(wire_get_bytes(&reader), cluster_id)) {
        return false;
    }
    while (reader.rest.size > 0) {
        struct term_range range;

        range.term = wire_get_u64(&reader);
        range.first = wire_get_u64(&reader);
        range.last = wire_get_u64(&reader);
        if (reader.failed || terms->n == TERMS_KEPT || !continues(terms, range)) {
            terms->n = 0;
            return false;
        }
        terms->ranges[terms->n++] = range;
    }
    return true;
}
