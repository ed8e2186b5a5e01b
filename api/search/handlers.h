/* The HTTP handler for item searches, and its limits. */
#ifndef HOLDFAST_API_SEARCH_HANDLERS_H
#define HOLDFAST_API_SEARCH_HANDLERS_H

#include "api/http/request.h"

/* Limits on concurrent searches and on the memory of their result rows, per api thread. */
#define SEARCHES_OF_THREAD    256U
#define SEARCHES_OF_NAMESPACE 128U
#define SEARCHES_OF_USER      4U
#define SEARCHES_ROW_BYTES    (64U << 20)

#define SEARCH_LONGEST_MS 5000U

void search_items(struct request *request);

#endif
