/* Lists sorted by one of the node's rankings (storage/machine/ranking.h). The node selects the
 * top rows every few seconds; each request then refreshes their values and their order. */
#ifndef HOLDFAST_API_RANKED_LIST_H
#define HOLDFAST_API_RANKED_LIST_H

#include "api/render/page.h"
#include "storage/machine/ranking.h"

struct ranked_list {
    reads_serve_cb run;            /* The function that calls ranked_list_run(). */
    const char *const *parameters; /* The query parameters that the list accepts. */
    struct {
        const char *word; /* The value of the "sort" parameter. */
        enum ranking_kind kind;
    } sorts[2];
    /* Append the JSON row for the ranking entry @place, whose namespace is @ns. */
    enum status (*render)(struct request *request, struct view *view,
                          const struct namespace_row *ns, const struct ranked *place,
                          struct buffer *text);
};

/* Serve @list. Like page_run_list(), called first with @view NULL, and then with a view. */
void ranked_list_run(struct request *request, struct view *view, const struct ranked_list *list);

#endif
