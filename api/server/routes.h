/* The route table of the API. Constant, so any thread may read it. */
#ifndef HOLDFAST_API_ROUTES_H
#define HOLDFAST_API_ROUTES_H

#include "api/dispatch/router.h"

/* The last entry has a NULL pattern. */
extern const struct route routes[];

#endif
