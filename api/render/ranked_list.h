/* Lists that are sorted by one of the node's rankings (storage/machine/ranking.h). The node chooses
 * the rows every few seconds; their values and their order are those of the read. */
#ifndef HOLDFAST_API_RANKED_LIST_H
#define HOLDFAST_API_RANKED_LIST_H

#include "api/render/page.h"
#include "storage/machine/ranking.h"

struct ranked_list {
    reads_serve_cb run;            /* The function that calls ranked_list_run(). */
    const char *const *parameters; /* Those that it allows. */
    struct {
        const char *word; /* The value of "sort". */
        enum ranking_kind kind;
    } sorts[2];
    /* Append the row at @place, whose namespace is @ns. */
    enum status (*render)(struct request *request, struct view *view,
                          const struct namespace_row *ns, const struct ranked *place,
                          struct buffer *text);
};

/* As page_run_list(). */
void ranked_list_run(struct request *request, struct view *view, const struct ranked_list *list);

#endif
