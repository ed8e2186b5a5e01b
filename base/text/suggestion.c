#include "base/text/suggestion.h"

#include <ctype.h>

#define MAX_BYTES         63u /* Longer words get no suggestion. */
#define BYTES_PER_MISTAKE 3u

static int fold(uint8_t c)
{
    return c == '_' ? '-' : tolower(c);
}

static unsigned least(unsigned a, unsigned b)
{
    return a < b ? a : b;
}

/* Edit distance: the number of insertions, deletions, substitutions and swaps of adjacent
 * letters (optimal string alignment). */
static unsigned distance(struct slice a, struct slice b)
{
    unsigned rows[3][MAX_BYTES + 1] = {{0}};
    unsigned *before = rows[0]; /* Matrix row i - 2; @last is row i - 1. */
    unsigned *last = rows[1];
    unsigned *row = rows[2];

    for (size_t j = 0; j <= b.size; j++) {
        last[j] = (unsigned)j;
    }
    for (size_t i = 1; i <= a.size; i++) {
        unsigned *free_row = before;

        row[0] = (unsigned)i;
        for (size_t j = 1; j <= b.size; j++) {
            bool is_same = fold(a.data[i - 1]) == fold(b.data[j - 1]);

            row[j] = least(last[j - 1] + !is_same, least(last[j], row[j - 1]) + 1);
            if (i > 1 && j > 1 && fold(a.data[i - 1]) == fold(b.data[j - 2]) &&
                fold(a.data[i - 2]) == fold(b.data[j - 1])) {
                row[j] = least(row[j], before[j - 2] + 1);
            }
        }
        before = last;
        last = row;
        row = free_row;
    }
    return last[b.size];
}

void suggestion_start(struct suggestion *suggestion, struct slice word)
{
    *suggestion = (struct suggestion){.word = word};
}

void suggestion_consider(struct suggestion *suggestion, const char *name)
{
    struct slice known = slice_of_string(name);
    unsigned found;

    if (suggestion->word.size == 0 || suggestion->word.size > MAX_BYTES || known.size > MAX_BYTES) {
        return;
    }
    found = distance(suggestion->word, known);
    if (suggestion->best == NULL || found < suggestion->distance) {
        suggestion->best = name;
        suggestion->distance = found;
    }
}

const char *suggestion_best(const struct suggestion *suggestion)
{
    size_t allowed = (suggestion->word.size + BYTES_PER_MISTAKE - 1) / BYTES_PER_MISTAKE;

    return suggestion->best != NULL && suggestion->distance <= allowed &&
                   suggestion->distance < suggestion->word.size
               ? suggestion->best
               : NULL;
}
