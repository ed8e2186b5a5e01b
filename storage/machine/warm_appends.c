/* One warmer job decodes the log entry. For each session that the entry appends to, it submits
 * another job that reads the session, unless the session had a recent append and is thus cached.
 * Errors are ignored here: execution reads the same bytes later, and reports any error. */
#include "storage/machine/warm_appends.h"

#include <stdlib.h>
#include <xxhash.h>

#include "base/core/memory.h"
#include "base/os/clock.h"
#include "storage/nouns/session_index.h"
#include "storage/schema/command.h"
#include "storage/schema/entry.h"

struct append_job {
    struct warmer_job base;
    struct warmer *warmer;
    uint64_t index;
    uint64_t namespace_id;
    uint8_t bytes[]; /* The log entry or the session id; its size is base.size_bytes. */
};

static void on_done(struct warmer_job *base)
{
    free(CONTAINER_OF(base, struct append_job, base));
}

static void submit_copy(const struct append_job *fields, struct slice bytes)
{
    struct append_job *job = memory_new(sizeof *job + bytes.size);

    *job = *fields;
    job->base.on_done = on_done;
    job->base.size_bytes = bytes.size;
    memcpy(job->bytes, bytes.data, bytes.size);
    if (!warmer_submit(job->warmer, &job->base)) {
        free(job);
    }
}

static void touch_session(struct warmer_job *base, struct view *view)
{
    const struct append_job *job = CONTAINER_OF(base, struct append_job, base);
    struct slice id = slice_of(job->bytes, base->size_bytes);
    struct session_row row;

    if (view->state->applied_index < job->index &&
        view_session(view, job->namespace_id, id, &row) == STATUS_OK) {
        session_index_warm(view->txn, job->namespace_id, &row);
    }
}

static void warm_command(const struct append_job *parent, struct view *view,
                         const struct command *command)
{
    struct append_job job = {
        .base.touch = touch_session, .warmer = parent->warmer, .index = parent->index};
    struct namespace_row ns;

    if (command->ns.size == 0 || view_namespace(view, command->ns, &ns) != STATUS_OK) {
        return;
    }
    job.namespace_id = ns.id;
    for (uint32_t i = 0; i < command->n_operations; i++) {
        const struct operation *operation = &command->operations[i];
        const struct slice *id = &operation->append.session_id;

        if (operation->kind == OPERATION_EVENTS_APPEND &&
            !warmer_note_use(job.warmer, XXH3_64bits_withSeed(id->data, id->size, ns.id),
                             clock_ms())) {
            submit_copy(&job, *id);
        }
    }
}

static void touch_entry(struct warmer_job *base, struct view *view)
{
    const struct append_job *job = CONTAINER_OF(base, struct append_job, base);
    struct command command;
    struct bundle bundle;
    struct entry entry;
    struct slice bytes;

    if (view->state->applied_index >= job->index ||
        entry_decode(slice_of(job->bytes, base->size_bytes), &entry, NULL) != STATUS_OK) {
        return;
    }
    while (entry_next_bundle(&entry.bundles, &bundle)) {
        while (bundle_next_command(&bundle.commands, &bytes) &&
               command_decode(bytes, &command, NULL) == STATUS_OK) {
            warm_command(job, view, &command);
            command_close(&command);
        }
    }
}

void warm_appends(struct warmer *warmer, uint64_t index, struct slice entry)
{
    const struct append_job job = {.base.touch = touch_entry, .warmer = warmer, .index = index};

    if (entry.size > 0 && entry.size <= WARMER_BYTES) {
        submit_copy(&job, entry);
    }
}
