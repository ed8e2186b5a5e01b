/* Continues a restore from an existing copy of the state.
 *
 * Nothing is written to the copy until it is known to share the archive's history. The archived log
 * entry or full backup at the copy's index must have the copy's time. If there is neither,
 * replaying the next entry must produce the recorded hash. */
#include <inttypes.h>

#include "base/text/timestamp.h"
#include "storage/archive/backup/full.h"
#include "storage/archive/restore/restore_private.h"

/* The time and state hash that the archive recorded at the copy's index. */
struct recorded {
    bool is_found;
    uint64_t time_ms;
    uint64_t hash[2];
};

static enum status on_step(void *data, const struct step *step, struct error *error)
{
    struct recorded *recorded = data;

    *recorded = (struct recorded){true, step->time_ms, {step->hash[0], step->hash[1]}};
    return error_set(error, STATUS_END, "the step was found");
}

static enum status find_recorded(const struct chain_reader *chain, uint64_t index,
                                 struct recorded *recorded, struct error *error)
{
    const struct catalog *catalog = &chain->catalog;
    const size_t i = catalog_find_full(catalog, index, UINT64_MAX, UINT64_MAX);
    struct manifest manifest;
    enum status status = chain_reader_steps(chain, index - 1, on_step, recorded, error);

    if (status != STATUS_OK || i == catalog->n_fulls || catalog->fulls[i].index != index) {
        return status == STATUS_END ? STATUS_OK : status;
    }
    status = full_manifest(chain->repository, catalog->fulls[i].directory, &manifest, error);
    if (status == STATUS_OK) {
        *recorded = (struct recorded){
            true, manifest.facts.state.time_ms, {manifest.state_hash[0], manifest.state_hash[1]}};
        manifest_close(&manifest);
    }
    return status;
}

/* Compare the copy with the archive at the copy's index, and fail if the times differ. A different
 * hash is only counted, because a damaged node may have recorded a wrong one. */
static enum status confirm_history(struct restore *restore, struct error *error)
{
    const struct restore_facts *facts = &restore->facts;
    struct recorded recorded = {.is_found = false};
    enum status status = STATUS_OK;

    for (size_t i = 0; i < restore->n_chains && status == STATUS_OK && !recorded.is_found; i++) {
        status = find_recorded(&restore->chains[i], facts->index, &recorded, error);
    }
    if (status != STATUS_OK || !recorded.is_found) {
        return status;
    }
    if (recorded.time_ms != facts->time_ms) {
        return error_set(error, STATUS_MISMATCH,
                         "the copy has another history than the archive at log index %" PRIu64
                         ": the cluster was rolled back or cloned",
                         facts->index);
    }
    restore->attempt.is_unconfirmed = false;
    restore_compare(restore, memcmp(recorded.hash, facts->hash, sizeof recorded.hash) == 0);
    return STATUS_OK;
}

static enum status check_position(const struct restore *restore, struct error *error)
{
    const struct restore_options *options = &restore->options;
    const struct restore_facts *facts = &restore->facts;
    const bool is_after_end = facts->index > facts->end_index && restore->damaged_end == NULL;
    char time_text[TIMESTAMP_BYTES];

    if (!is_after_end && facts->index <= options->to_index &&
        facts->revision <= options->to_revision && facts->time_ms <= options->to_time_ms) {
        return STATUS_OK;
    }
    timestamp_format(facts->time_ms, time_text);
    return error_set(error, STATUS_MISMATCH,
                     "the copy is already at revision %" PRIu64 ", %s, which is after %s",
                     facts->revision, time_text,
                     is_after_end ? "the end of the archive" : "the requested point");
}

enum status restore_continue(struct restore *restore, const char *directory, struct error *error)
{
    enum status status;

    restore->attempt = (struct restore_attempt){.chain = &restore->chains[0], .is_copy = true};
    restore->attempt.is_unconfirmed = true;
    restore->facts.is_copy_damaged = false;
    restore->facts.is_stuck = false;
    status = restore_open_state(restore, directory, error);
    if (status == STATUS_OK && restore->facts.index == 0) {
        status = error_set(error, STATUS_CORRUPT, "the copy in \"%s\" is empty", directory);
    }
    if (status == STATUS_CORRUPT) {
        restore->facts.is_copy_damaged = true;
    }
    if (status == STATUS_OK) {
        status = check_position(restore, error);
    }
    if (status == STATUS_OK) {
        status = confirm_history(restore, error);
    }
    if (status == STATUS_OK) {
        status = restore_replay(restore, error);
    }
    restore_end_attempt(restore);
    if (restore->facts.is_stuck) {
        restore->failure = *error;
    }
    return status;
}

enum status restore_explain_gap(const struct restore *restore, struct error *error)
{
    return restore_explain(restore, &restore->failure, error);
}
