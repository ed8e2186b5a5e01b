/* Which handler answers a request: by a table of routes, which ends with a NULL pattern. */
#ifndef HOLDFAST_API_ROUTER_H
#define HOLDFAST_API_ROUTER_H

#include <limits.h>

#include "api/http/problem.h"
#include "api/http/request.h"
#include "storage/schema/rights.h"

/* A pattern is a path with {captures}; a last "{key...}" takes the rest. The same pattern stands
 * once, with a handler per method; HEAD uses GET's, OPTIONS and 405 come from the table. */
struct route {
    const char *pattern;
    struct route_handler get;
    struct route_handler put;
    struct route_handler post;
    struct route_handler patch;
    struct route_handler delete;
    /* Also for who has the right for a part of the namespace: the handlers ask scope.h for which.
     */
    bool in_part;
    bool local; /* Answered also when the node is not ready: health, metrics, problem pages. */
};

#define ROUTE_NONE UINT_MAX /* request->route_number where no pattern matched. */

/* Why a target leads nowhere. */
struct route_failure {
    enum problem problem;
    char field[128]; /* Of PROBLEM_INVALID_FIELD; else empty. */
    const char *detail;
};

/* Take request->target apart: fill in ns, captures, parameters, route and route_number. NULL with
 * the reason if it is not valid or matches no pattern of @table. Pure, but for request->decoded,
 * which the caller closes. Also for the targets inside a transaction. */
const struct route *router_resolve(const struct route *table, struct request *request,
                                   struct route_failure *failure);

/* The handler of @route for @method; its call is NULL if there is none. */
struct route_handler route_handler(const struct route *route, enum method method);

/* Resolve by @table and call the handler, or answer 400, 404, 405 or OPTIONS. With @local_only,
 * only local routes are there. */
void router_dispatch(const struct route *table, bool local_only, struct request *request);

#endif
