#include "raft/log/log_end.h"

#include <inttypes.h>
#include <stdio.h>

#include "base/os/log.h"
#include "raft/log/pointers.h"
#include "raft/log/reached.h"
#include "raft/log/segments.h"

struct findings {
    struct segments_summary log;
    uint64_t reached;
    bool is_reached_wrong;      /* The file "reached" is corrupt, or points past the log's end. */
    char doubt[ERROR_MAX_TEXT]; /* Why entries may be missing; empty if nothing suggests that. */
};

static void describe_end(struct findings *findings)
{
    static const char *const causes[] = {
        [LOG_END_BAD] = "the last batch has a wrong checksum",
        [LOG_END_TRUNCATED] = "the file ends within a batch",
        [LOG_END_HOLE] = "valid batches follow an incomplete one",
    };
    const struct segments_end *end = &findings->log.end;

    if (end->kind > LOG_END_TORN) {
        (void)snprintf(findings->doubt, sizeof findings->doubt,
                       "log segment %s is unusable after index %" PRIu64 ": %s", end->file,
                       findings->log.last_index, causes[end->kind]); /* Cannot be truncated. */
    }
}

static enum status look_at_reached(const char *directory, struct findings *findings,
                                   struct error *error)
{
    const enum status status = reached_read(directory, &findings->reached, error);

    if (status == STATUS_CORRUPT) {
        (void)snprintf(findings->doubt, sizeof findings->doubt,
                       "the record of how far the log reached is damaged"); /* The text fits. */
    } else if (status != STATUS_OK) {
        return status;
    } else if (findings->reached > findings->log.last_index) {
        (void)snprintf(findings->doubt, sizeof findings->doubt,
                       "the log ends at index %" PRIu64 ", but had reached %" PRIu64,
                       findings->log.last_index, findings->reached); /* Cannot be truncated. */
    } else {
        return STATUS_OK;
    }
    findings->is_reached_wrong = true;
    findings->reached = findings->log.last_index;
    return STATUS_OK;
}

static enum status examine(const struct log_end_options *options, struct findings *findings,
                           struct error *error)
{
    enum status status =
        options->policy == LOG_END_DOUBT
            ? segments_check_to_hole(options->directory, options->state_stored, &findings->log,
                                     error)
            : segments_check(options->directory, options->state_stored, &findings->log, error);

    if (status == STATUS_OK) {
        status = pointers_check(options->directory, error);
    }
    if (status == STATUS_OK) {
        status = look_at_reached(options->directory, findings, error);
    }
    if (status == STATUS_OK) {
        describe_end(findings);
    }
    /* Treat an unknown segment format as damage. It cannot come from a newer release, because a
     * release that changes the format would have raised the feature level. */
    if (status == STATUS_UNSUPPORTED && options->policy != LOG_END_REFUSE) {
        status = error->status = STATUS_CORRUPT;
    }
    return status;
}

static enum status apply_policy(const struct log_end_options *options,
                                const struct findings *findings, struct error *error)
{
    if (findings->doubt[0] == '\0') {
        if (findings->log.end.kind == LOG_END_TORN) {
            log_info("raft",
                     "ignored an incomplete write at the end of the log, which is normal after a "
                     "crash last_index=%" PRIu64,
                     findings->log.last_index);
        }
        return STATUS_OK;
    }
    if (options->policy == LOG_END_DOUBT) {
        return identity_set_doubt(options->data_directory, findings->doubt, error);
    }
    if (options->policy == LOG_END_REFUSE && findings->log.end.kind == LOG_END_TRUNCATED) {
        return error_set(error, STATUS_CORRUPT, "in \"%s\", %s", options->directory,
                         findings->doubt);
    }
    log_warn("raft", "acknowledged writes may be lost: %s", findings->doubt);
    return STATUS_OK;
}

enum status log_end_prepare(const struct log_end_options *options, uint64_t *reached,
                            struct error *error)
{
    struct findings findings = {.reached = 0};
    enum status status = examine(options, &findings, error);

    if (status == STATUS_OK) {
        status = apply_policy(options, &findings, error);
    }
    if (status == STATUS_OK && findings.is_reached_wrong) {
        status = reached_write(options->directory, findings.reached, error);
    }
    if (status == STATUS_OK) {
        status = segments_cut(options->directory, &findings.log.end, error);
    }
    if (status == STATUS_OK) {
        /* Delete preallocated segments that were never written, as their space may be needed. */
        segments_drop_unused(options->directory);
    }
    *reached = findings.reached;
    return status;
}
