/* Finds the known word closest to a mistyped one, for "did you mean" hints. Letter case is
 * ignored, and "-" equals "_". Pure functions. */
#ifndef HOLDFAST_BASE_SUGGESTION_H
#define HOLDFAST_BASE_SUGGESTION_H

#include "base/core/slice.h"

struct suggestion {
    /* Private. */
    struct slice word;
    const char *best;
    unsigned distance;
};

/* @word and each candidate @name are borrowed, and must stay valid while @suggestion is in use. */
void suggestion_start(struct suggestion *suggestion, struct slice word);
void suggestion_consider(struct suggestion *suggestion, const char *name);

/* The closest candidate, or the first one in a tie; NULL if none is close enough. */
const char *suggestion_best(const struct suggestion *suggestion);

#endif
