/* Prunes the chains of removed members in this node's local repository, such as the node's own
 * chain under an earlier id. No archiver maintains them, so they would keep erased data forever. */
#include <inttypes.h>
#include <stdlib.h>

#include "base/core/wire.h"
#include "base/os/log.h"
#include "storage/archive/archiver/archiver_private.h"
#include "storage/archive/retention/prune.h"
#include "storage/state/view.h"

static bool on_removed(void *data, const struct removed_member_row *row)
{
    wire_put_u64(data, row->id);
    return true;
}

/* Append the ids of all removed members to @ids. */
static enum status list_removed(struct store *store, struct buffer *ids, struct error *error)
{
    struct view view = {.txn = NULL};
    enum status status = view_begin(store, &view, error);

    if (status == STATUS_OK) {
        status = view_removed_members(&view, on_removed, ids);
        view_end(&view);
        if (status != STATUS_OK) {
            (void)error_set(error, status, "could not read the removed members: %s",
                            status_text(status)); /* Returned below. */
        }
    }
    view_close(&view);
    return status;
}

static enum status prune_chain(struct archiver *archiver, uint64_t id, struct error *error)
{
    const struct retention_policy policy = archiver_policy(archiver);
    char base[NAMES_BASE_BYTES];
    struct retention_plan plan;
    struct catalog catalog;
    enum status status;

    names_base(archiver->cluster_id, id, base);
    if (strcmp(base, archiver->base) == 0) {
        return STATUS_OK; /* This node itself was removed; keep the chain that it still writes. */
    }
    status = catalog_load(archiver->repository, base, archiver->options.keys, &catalog, error);
    if (status != STATUS_OK) {
        return status;
    }
    if (retention_plan_abandoned(&catalog, &policy, archiver->status.last_full.index,
                                 archiver_time_ms(archiver), &plan)) {
        log_info("archive",
                 "removing the expired backups of a removed member repository=%s "
                 "id={member_id}%016" PRIx64,
                 archiver->status.url, id);
        status = archiver_remove_planned(archiver, base, &catalog, &plan,
                                         &(struct prune_totals){.removed = 0}, error);
        retention_plan_close(&plan);
    }
    catalog_close(&catalog);
    return status;
}

enum status archiver_prune_removed(struct archiver *archiver, struct error *error)
{
    struct buffer ids = BUFFER_EMPTY;
    enum status status = list_removed(archiver->options.store, &ids, error);
    struct wire_reader reader = wire_reader_of(buffer_slice(&ids));

    while (status == STATUS_OK && reader.rest.size > 0) {
        status = prune_chain(archiver, wire_get_u64(&reader), error);
        /* Skip an unreadable chain, such as one that was encrypted with another key. */
        if (status == STATUS_PERMISSION || status == STATUS_CORRUPT || status == STATUS_MISMATCH ||
            status == STATUS_UNSUPPORTED) {
            log_warn("archive", "keeping the backups of a removed member repository=%s: %s",
                     archiver->status.url, error->text);
            status = STATUS_OK;
        }
    }
    buffer_close(&ids);
    return status;
}
