/* Reads as much as possible from a data directory that offline_inspect() rejects. */
#include <stdlib.h>

#include "base/core/memory.h"
#include "base/os/files.h"
#include "raft/log/segments.h"
#include "raft/recovery/offline.h"

static enum status on_entry(void *data, uint64_t index, uint64_t term, uint8_t type,
                            struct slice bytes, struct error *error)
{
    struct offline_facts *facts = data;

    (void)type;
    (void)bytes;
    (void)error;
    facts->last_index = index;
    facts->last_term = term;
    return STATUS_OK;
}

void offline_survey(const char *path, struct offline_facts *facts)
{
    struct identity_cluster *cluster = memory_new(sizeof *cluster); /* Too large for the stack. */
    char *log = files_join(path, "/raft");
    struct segments_summary summary;
    struct error error;

    memset(facts, 0, sizeof *facts);
    if (identity_read(path, &facts->identity, cluster, &error) != STATUS_OK) {
        memset(&facts->identity, 0, sizeof facts->identity);
    }
    /* If reading fails, @facts describes the last entry before the damage. */
    if (segments_read(log, 0, on_entry, facts, &summary, &error) == STATUS_OK &&
        summary.snapshot_index > facts->last_index) {
        facts->last_index = summary.snapshot_index;
        facts->last_term = summary.snapshot_term;
    }
    free(log);
    free(cluster);
}
