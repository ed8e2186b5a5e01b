/* "Did you mean": the known word that is closest to a mistyped one. Letter case does not matter,
 * nor whether there is "-" or "_". Pure. */
#ifndef HOLDFAST_BASE_SUGGESTION_H
#define HOLDFAST_BASE_SUGGESTION_H

#include "base/core/slice.h"

struct suggestion {
    /* Private. */
    struct slice word;
    const char *best;
    unsigned distance;
};

/* @word is borrowed, as are the names of the next function. */
void suggestion_start(struct suggestion *suggestion, struct slice word);
void suggestion_consider(struct suggestion *suggestion, const char *name);

/* The closest name, the first of equals; NULL if none is close. */
const char *suggestion_best(const struct suggestion *suggestion);

#endif
