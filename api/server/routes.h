/* The routes of the API. Any thread. */
#ifndef HOLDFAST_API_ROUTES_H
#define HOLDFAST_API_ROUTES_H

#include "api/dispatch/router.h"

/* Ends with a NULL pattern. */
extern const struct route routes[];

#endif
