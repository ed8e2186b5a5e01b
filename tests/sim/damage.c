#include "tests/sim/damage.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "base/core/check.h"
#include "base/core/memory.h"
#include "base/core/wire.h"
#include "raft/log/log_batch.h"
#include "raft/model/identity.h"
#include "tests/sim/cluster_private.h"

#define SECTOR_BYTES LOG_BATCH_SECTOR_BYTES
#define SAVE_MS      1000U /* As in raft/node/node_damage.c. */
#define TICK_MS      10U

struct old_copy {
    struct sim_disk disk;
    struct executor_state state;
    struct condition_start notes;
    struct directory directory;
};

/* --- What a node stores about doubt --- */

void damage_store_doubt(void *data, const char *reason)
{
    struct node *node = data;

    node->cluster->counts.doubts += reason != NULL && node->notes.reason[0] == '\0' ? 1 : 0;
    (void)snprintf(node->notes.reason, sizeof node->notes.reason, "%s",
                   reason == NULL ? "" : reason); /* Fits. */
    node->notes.is_refilling = node->notes.is_refilling && reason != NULL;
    sim_trace(node->cluster->sim, "node %u: doubt: %s", node->number,
              reason == NULL ? "none" : reason);
}

void damage_save_notes(struct node *node)
{
    const unsigned level = cluster_feature_level(node->cluster, node->number);

    if (sim_now_ms(node->cluster->sim) % SAVE_MS < TICK_MS) {
        condition_sightings(agreement_condition(node->agreement), &node->notes.sightings);
    }
    if (level < FEATURE_LEVEL_REACH) {
        return;
    }
    node->notes.level = MAX(node->notes.level, level); /* The identity file has it. */
    if (terms_newest(seam_terms(node->seam)) != terms_newest(&node->directory.terms)) {
        node->directory.terms = *seam_terms(node->seam);
    }
}

static void drop_copy(struct node *node)
{
    if (node->copy != NULL) {
        sim_disk_close(&node->copy->disk);
        free(node->copy);
        node->copy = NULL;
    }
}

void damage_forget(struct node *node)
{
    drop_copy(node);
    node->notes = (struct condition_start){.level = 0};
    node->directory = (struct directory){.stage = SET_ASIDE_NONE};
}

bool damage_is_in_doubt(const struct cluster *cluster, unsigned node)
{
    return cluster->nodes[node].notes.reason[0] != '\0';
}

bool damage_has_doubt(const struct cluster *cluster)
{
    for (unsigned i = 0; i < MAX_NODES; i++) {
        if (damage_is_in_doubt(cluster, i)) {
            return true;
        }
    }
    return false;
}

bool damage_has_missed_change(const struct cluster *cluster)
{
    uint64_t oldest_in_doubt = UINT64_MAX;
    uint64_t newest = 0;

    for (unsigned i = 0; i < cluster_size(cluster); i++) {
        struct seam_view view;

        if (cluster_is_alive(cluster, i)) {
            seam_view(cluster->nodes[i].seam, &view);
            newest = MAX(newest, view.configuration_index);
            if (damage_is_in_doubt(cluster, i)) {
                oldest_in_doubt = MIN(oldest_in_doubt, view.configuration_index);
            }
        }
    }
    return oldest_in_doubt < newest;
}

void damage_accept_loss(struct cluster *cluster, unsigned node)
{
    doubt_give_up(&agreement_condition(cluster->nodes[node].agreement)->doubt);
}

/* --- The end of a segment --- */

struct tail {
    struct buffer bytes; /* With the zeros that follow. */
    size_t first;        /* Offsets of its first batch, ... */
    size_t last;         /* ... of its last one, ... */
    size_t end;          /* ... and after that. */
    uint64_t first_index;
};

static void put_zeros(struct buffer *bytes, size_t n)
{
    for (size_t i = 0; i < n; i++) {
        wire_put_u8(bytes, 0);
    }
}

static void put_batch(struct buffer *bytes, const struct sim_entry *entries, size_t n)
{
    struct buffer header = BUFFER_EMPTY;
    struct buffer data = BUFFER_EMPTY;

    wire_put_u64(&header, n);
    for (size_t i = 0; i < n; i++) {
        const size_t padding = (8 - entries[i].bytes.size % 8) % 8;

        wire_put_u64(&header, entries[i].term);
        wire_put_u32(&header, (uint32_t)entries[i].type);
        wire_put_u32(&header, (uint32_t)(entries[i].bytes.size + padding));
        buffer_append_slice(&data, buffer_slice(&entries[i].bytes));
        put_zeros(&data, padding);
    }
    wire_put_u32(bytes, log_batch_checksum(header.data, header.size, 0));
    wire_put_u32(bytes, log_batch_checksum(data.data, data.size, 0));
    buffer_append_slice(bytes, buffer_slice(&header));
    buffer_append_slice(bytes, buffer_slice(&data));
    buffer_close(&header);
    buffer_close(&data);
}

/* The last @n entries of the node's log, from anywhere in a sector on. */
static struct tail write_tail(const struct node *node, size_t n)
{
    const struct sim_entry *entries = &node->disk.entries[node->disk.n_entries - n];
    struct tail tail = {.first = (size_t)8 * sim_between(node->cluster->sim, 0, 63),
                        .first_index = node->disk.start + node->disk.n_entries - n};
    size_t n_together;

    put_zeros(&tail.bytes, tail.first);
    for (size_t i = 0; i < n; i += n_together) {
        n_together = 1;
        while (i + n_together < n && !entries[i + n_together].begins_batch) {
            n_together++;
        }
        tail.last = tail.bytes.size;
        put_batch(&tail.bytes, &entries[i], n_together);
    }
    tail.end = tail.bytes.size;
    put_zeros(&tail.bytes, (size_t)2 * SECTOR_BYTES);
    return tail;
}

/* As a start reads it. Gives the index of the first entry that is lost, and releases @tail. */
static uint64_t read_tail(struct tail *tail, enum log_end_kind *kind)
{
    const struct slice content = buffer_slice(&tail->bytes);
    uint64_t index = tail->first_index;
    size_t offset = tail->first;
    struct log_batch batch;

    while (log_batch_read(slice_from(content, offset), &batch)) {
        offset += batch.size;
        index += batch.n_entries;
    }
    *kind = slice_is_zero(slice_from(content, offset)) ? LOG_END_WHOLE
                                                       : log_batch_judge_end(content, offset);
    buffer_close(&tail->bytes);
    return index;
}

/* A node records no doubt before it has seen FEATURE_LEVEL_REACH (LOG_END_REFUSE). */
static bool can_doubt(const struct node *node)
{
    return node->notes.level >= FEATURE_LEVEL_REACH;
}

static void shorten(struct node *node, uint64_t index, enum log_end_kind kind)
{
    struct sim *sim = node->cluster->sim;

    sim_trace(sim, "node %u loses its log from %" PRIu64 " on, with an end of kind %d",
              node->number, index, (int)kind);
    SIM_EXPECT(sim, kind != LOG_END_DAMAGED, "node %u takes the end of its log for damage",
               node->number);
    node->cluster->counts.torn += kind == LOG_END_TORN ? 1 : 0;
    if (kind > LOG_END_TORN && can_doubt(node)) {
        damage_store_doubt(node, "the end of the log is bad");
    }
    sim_disk_cut(&node->disk, index);
}

/* --- Faults --- */

static void tear(struct sim *sim, struct tail *tail)
{
    if (sim_once_in(sim, 3)) {
        const size_t from = sim_between(sim, (unsigned)tail->last, (unsigned)tail->end - 1);
        const size_t to = sim_between(sim, (unsigned)from + 1, (unsigned)tail->end);

        for (size_t i = from; i < to; i++) {
            tail->bytes.data[i] = (uint8_t)(sim_random(sim) >> 24);
        }
        return;
    }
    for (size_t offset = 0; offset < tail->end; offset += SECTOR_BYTES) {
        if (sim_once_in(sim, 2)) {
            memset(tail->bytes.data + offset, 0, SECTOR_BYTES);
        }
    }
}

void damage_cut_power(struct cluster *cluster)
{
    for (unsigned i = 0; i < MAX_NODES; i++) {
        struct node *node = &cluster->nodes[i];
        const size_t n = node->is_alive ? sim_io_write_last(node->io) : 0;

        cluster_crash(cluster, i);
        if (n > 0) {
            struct tail tail = write_tail(node, n);
            enum log_end_kind kind;
            uint64_t index;

            tear(cluster->sim, &tail);
            index = read_tail(&tail, &kind);
            shorten(node, index, kind);
        }
    }
}

/* The node refuses to start if its log ends below this index. */
static uint64_t least_end(const struct node *node)
{
    const uint64_t stored = node->executor.durable.stored;
    const uint64_t checkpoint = node->disk.has_snapshot ? node->disk.snapshot_index : 1;

    return stored > checkpoint ? stored : checkpoint;
}

bool damage_flip_bit(struct cluster *cluster, unsigned number)
{
    struct node *node = &cluster->nodes[number];
    enum log_end_kind kind;
    struct tail tail;
    uint64_t index;
    size_t n = 1;

    CHECK(!node->is_alive);
    if (node->disk.n_entries == 0 || !can_doubt(node)) {
        return false;
    }
    while (n < node->disk.n_entries && !node->disk.entries[node->disk.n_entries - n].begins_batch) {
        n++;
    }
    tail = write_tail(node, n);
    tail.bytes.data[sim_between(cluster->sim, (unsigned)tail.last, (unsigned)tail.end - 1)] ^=
        (uint8_t)(1U << sim_between(cluster->sim, 0, 7));
    index = read_tail(&tail, &kind);
    if (index <= least_end(node) || kind == LOG_END_TORN) {
        return false;
    }
    shorten(node, index, kind);
    return true;
}

/* The file "reached" has the first index of each segment. */
bool damage_remove_segment(struct cluster *cluster, unsigned number)
{
    struct node *node = &cluster->nodes[number];
    const uint64_t last = node->disk.start + node->disk.n_entries - 1;

    CHECK(!node->is_alive);
    if (last <= least_end(node) || !can_doubt(node)) {
        return false;
    }
    shorten(node, sim_between(cluster->sim, (unsigned)least_end(node) + 1, (unsigned)last),
            LOG_END_TRUNCATED);
    return true;
}

void damage_take_copy(struct cluster *cluster, unsigned number)
{
    struct node *node = &cluster->nodes[number];

    CHECK(!cluster->options.has_state);
    drop_copy(node);
    node->copy = memory_new(sizeof *node->copy);
    node->copy->state = node->executor.durable;
    node->copy->notes = node->notes;
    node->copy->directory = node->directory;
    sim_disk_copy(&node->disk, &node->copy->disk);
}

void damage_revert(struct cluster *cluster, unsigned number)
{
    struct node *node = &cluster->nodes[number];

    CHECK(!node->is_alive);
    sim_trace(cluster->sim, "node %u returns to an old copy of its data directory", number);
    sim_disk_close(&node->disk);
    sim_disk_copy(&node->copy->disk, &node->disk);
    node->executor.durable = node->copy->state;
    node->executor.has_received = false;
    node->notes = node->copy->notes;
    node->directory = node->copy->directory;
}
