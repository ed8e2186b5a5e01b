/* Lists: the rows of one page, and where the next one begins; and what all reads answer alike. */
#ifndef HOLDFAST_API_PAGE_H
#define HOLDFAST_API_PAGE_H

#include "api/input/cursor.h"
#include "api/input/input.h"
#include "api/thread/reads.h"
#include "storage/state/view.h"

/* What every list can be asked for. */
struct page_query {
    unsigned limit;
    enum list_order order;
    uint64_t filters_hash;  /* Of what the cursor must agree with. */
    struct buffer position; /* From the cursor; empty at the start. */
    uint64_t imported_revision; /* From the cursor; that of the namespace once it was read. */
};

/* Read limit and order, whose default is @order. Then the caller collects its filters. */
MUST_USE enum status page_query_read(struct input *input, enum list_order order,
                                     struct page_query *query);
/* Read the cursor, once filters_hash is known. */
MUST_USE enum status page_query_cursor(struct input *input, struct page_query *query);

/* All of that, for a list without filters. @filters names the list, and is taken over. */
MUST_USE enum status page_query_unfiltered(struct input *input, enum list_order order,
                                           struct cursor_filters *filters,
                                           struct page_query *query);

/* A page under construction, in the body of a response. */
struct page {
    struct response response;
    const struct request *request; /* Only in a plain_list. */
    unsigned limit;
    unsigned n_rows;
    size_t row_offset;
};

void page_begin(struct page *page, const struct page_query *query);
/* False if the page is full: the row is not part of it. Else the row's text is appended to
 * page->response.body, and page_end_row() may find the page too large for it: the same. */
bool page_begin_row(struct page *page);
bool page_end_row(struct page *page);
/* Close the list that was filled with @status: members may follow, then page_respond(). False if
 * the list failed, which is answered as page_fail() does. */
MUST_USE bool page_end(struct page *page, const struct page_query *query, struct request *request,
                       struct view *view, enum status status);
void page_respond(struct page *page, struct request *request, struct view *view);

/* A list of one noun, for page_run_list(). */
struct page_list {
    reads_serve_cb run; /* The function that calls page_run_list(). */
    enum status (*read)(struct input *input, void *list);
    void (*start)(struct request *request, void *list); /* NULL: consistency_read() with run. */
    void (*answer)(struct request *request, struct view *view, void *list);
    struct page_query *query; /* In the list. */
    void *list;               /* Zeroed: the noun's own. */
};

/* Twice for a request: when it comes, with @view NULL, and when it may look. What the request asks
 * for is read each time, as the list is on the stack. */
void page_run_list(struct request *request, struct view *view, const struct page_list *list);

/* A list that takes no filters. */
struct plain_list {
    reads_serve_cb run;    /* The function that calls page_run_plain(). */
    const char *name;      /* "tokens": their cursors are of no use to other lists. */
    enum list_order order; /* The default. */
    bool is_in_namespace;
    /* Give each row to page_begin_row() and page_end_row(). @namespace_id: 0 outside of any. */
    enum status (*walk)(struct view *view, uint64_t namespace_id, struct page_query *query,
                        struct page *page);
};

/* As page_run_list(). */
void page_run_plain(struct request *request, struct view *view, const struct plain_list *list);

/* GET of one thing, which takes the parameters of all reads and no others. */
void page_get(struct request *request, reads_serve_cb serve);

/* The cluster's time, for a read that is served from @view. */
uint64_t page_now_ms(struct request *request, const struct view *view);

/* The request's namespace; false if that is answered with 404, or with 503 during its import. */
bool page_namespace(struct request *request, struct view *view, struct namespace_row *row);
/* The same in any mode, for a request that reads nothing of the contents. */
bool page_any_namespace(struct request *request, struct view *view, struct namespace_row *row);

/* Answer a GET with @response, which has the row of this @revision and is taken; or with 412 if the
 * request's If-Match names another revision. */
void page_respond_row(struct request *request, const struct view *view, uint64_t revision,
                      struct response *response);

/* Answer what went wrong while reading: 404, 410 or 500, with the revision that was read. */
void page_fail(struct request *request, struct view *view, enum status status);

#endif
