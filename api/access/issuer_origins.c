#include "api/access/issuer_origins.h"

#include <stdlib.h>

#include "api/thread/context.h"
#include "api/thread/reads.h"
#include "base/core/memory.h"
#include "base/text/word_list.h"
#include "storage/nouns/issuer.h"

struct issuer_origins {
    uint64_t revision; /* The revision of the last change to any issuer; 0 if there was none. */
    struct buffer list;
};

struct issuer_origins *issuer_origins_new(void)
{
    return memory_new_zeroed(1, sizeof(struct issuer_origins));
}

void issuer_origins_free(struct issuer_origins *origins)
{
    if (origins != NULL) {
        buffer_close(&origins->list);
        free(origins);
    }
}

static bool add(void *data, const struct issuer_row *row)
{
    struct buffer *list = data;

    buffer_append_slice(list, row->origins);
    buffer_append_byte(list, ' ');
    return true;
}

/* Reload the cached origins if any issuer has changed. */
static enum status update(struct issuer_origins *origins, struct view *view)
{
    struct issuers_row issuers;
    enum status status = view_issuers_summary(view, &issuers);

    if (status != STATUS_OK || issuers.revision == origins->revision) {
        return status;
    }
    buffer_clear(&origins->list);
    status = view_all_issuers(view, add, &origins->list);
    origins->revision = status == STATUS_OK ? issuers.revision : 0;
    return status;
}

bool issuer_origins_have(struct api_thread *thread, struct slice origin)
{
    struct issuer_origins *origins = thread->issuer_origins;
    struct view *view = origins == NULL ? NULL : reads_view_begin(thread->reads);
    enum status status;
    struct slice list;
    struct slice one;

    if (view == NULL) {
        return false;
    }
    status = update(origins, view);
    reads_view_end(thread->reads);
    list = buffer_slice(&origins->list);
    if (status != STATUS_OK || list.size == 0) {
        return false;
    }
    while (word_list_next(&list, &one)) {
        if (slice_equals(one, origin)) {
            return true;
        }
    }
    return false;
}
