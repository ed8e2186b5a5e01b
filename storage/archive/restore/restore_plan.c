/* Plans a restore: selects the chains, lists the starting points, and validates the target. */
#include <inttypes.h>
#include <stdlib.h>

#include "base/core/memory.h"
#include "base/text/timestamp.h"
#include "base/text/uuid.h"
#include "storage/archive/restore/restore_private.h"

/* --- Loading backup chains and finding their ends --- */

struct choice {
    struct restore *restore;
    struct buffer clusters; /* The cluster ids found, for error messages. */
    char last_cluster[NAMES_CLUSTER_BYTES + 1];
    unsigned n_clusters;
};

static void on_base(void *data, const char *base)
{
    struct choice *choice = data;
    struct restore *restore = choice->restore;
    const struct restore_options *options = &restore->options;
    struct chain_reader *chain;

    if (strncmp(base, choice->last_cluster, NAMES_CLUSTER_BYTES) != 0) {
        memcpy(choice->last_cluster, base, NAMES_CLUSTER_BYTES);
        choice->n_clusters++;
        buffer_append_format(&choice->clusters, " %s", choice->last_cluster);
    }
    if ((options->cluster_id != NULL &&
         strncmp(base, options->cluster_id, NAMES_CLUSTER_BYTES) != 0) ||
        (options->base != NULL && strcmp(base, options->base) != 0)) {
        return;
    }
    restore->chains = memory_resize(restore->chains, (restore->n_chains + 1) * sizeof *chain);
    chain = &restore->chains[restore->n_chains++];
    *chain = (struct chain_reader){.repository = restore->repository, .keys = options->keys};
    memcpy(chain->base, base, strlen(base) + 1);
}

static enum status check_choice(struct choice *choice, struct error *error)
{
    const struct restore_options *options = &choice->restore->options;
    const char *wanted = options->base != NULL ? options->base : options->cluster_id;
    const char *url = repository_url(choice->restore->repository);

    buffer_append_byte(&choice->clusters, 0);
    if (choice->n_clusters == 0) {
        return error_set(error, STATUS_NOT_FOUND, "there is no archive in %s", url);
    }
    if (choice->restore->n_chains == 0) {
        return error_set(error, STATUS_NOT_FOUND,
                         "there is no archive of cluster %s in %s, only of:%.300s", wanted, url,
                         choice->clusters.data);
    }
    if (wanted == NULL && choice->n_clusters > 1) {
        return error_set(error, STATUS_MISMATCH,
                         "there are archives of %u clusters in %s; see \"holdfast archive list "
                         "URL\", and choose one with --cluster:%.300s",
                         choice->n_clusters, url, choice->clusters.data);
    }
    return STATUS_OK;
}

static enum status load_chains(struct restore *restore, struct error *error)
{
    struct choice choice = {.restore = restore};
    enum status status = catalog_bases(restore->repository, on_base, &choice, error);

    if (status == STATUS_OK) {
        status = check_choice(&choice, error);
    }
    buffer_close(&choice.clusters);
    for (size_t i = 0; i < restore->n_chains && status == STATUS_OK; i++) {
        struct chain_reader *chain = &restore->chains[i];

        status = catalog_load(chain->repository, chain->base, chain->keys, &chain->catalog, error);
    }
    return status;
}

/* Return the chain's newest point according to its readable backups. */
static struct restore_point end_of(const struct catalog *catalog)
{
    struct restore_point end = {catalog->last_index, catalog->last_revision, catalog->last_time_ms};

    for (size_t i = 0; i < catalog->n_fulls; i++) {
        const struct catalog_full *full = &catalog->fulls[i];

        if (full->is_whole && full->index > end.index) {
            end = (struct restore_point){full->index, full->revision, full->time_ms};
        }
    }
    return end;
}

static struct restore_point end_of_all(const struct restore *restore)
{
    struct restore_point all = {.index = 0};

    for (size_t i = 0; i < restore->n_chains; i++) {
        const struct restore_point end = end_of(&restore->chains[i].catalog);

        all = end.index > all.index ? end : all;
    }
    return all;
}

/* Cap the target time at the archive's end minus delay_ms. The cap is never earlier than the oldest
 * restorable point. */
static void apply_delay(struct restore *restore)
{
    struct restore_options *options = &restore->options;
    const uint64_t end_ms = end_of_all(restore).time_ms;
    uint64_t target_ms = end_ms > options->delay_ms ? end_ms - options->delay_ms : 0;
    uint64_t oldest_ms = end_ms;

    for (size_t i = 0; i < restore->n_chains; i++) {
        const struct catalog *catalog = &restore->chains[i].catalog;

        if (catalog->has_parent && catalog->parent.time_ms < oldest_ms) {
            oldest_ms = catalog->parent.time_ms;
        }
        for (size_t k = 0; k < catalog->n_fulls; k++) {
            if (catalog->fulls[k].is_whole && catalog->fulls[k].time_ms < oldest_ms) {
                oldest_ms = catalog->fulls[k].time_ms;
            }
        }
    }
    target_ms = target_ms > oldest_ms ? target_ms : oldest_ms;
    if (target_ms < options->to_time_ms) {
        options->to_time_ms = target_ms;
    }
}

/* --- Starting points --- */

static bool precedes_target(const struct restore *restore, uint64_t index, uint64_t revision,
                            uint64_t time_ms)
{
    const struct restore_options *options = &restore->options;

    return index <= options->to_index && revision <= options->to_revision &&
           time_ms <= options->to_time_ms;
}

static void add_start(struct restore *restore, struct restore_start start)
{
    restore->starts = memory_resize(restore->starts, (restore->n_starts + 1) * sizeof start);
    restore->starts[restore->n_starts++] = start;
}

static void add_starts(struct restore *restore, const struct chain_reader *chain)
{
    const struct catalog *catalog = &chain->catalog;
    const struct parent *parent = &catalog->parent;

    for (size_t i = catalog->n_fulls; i > 0; i--) {
        const struct catalog_full *full = &catalog->fulls[i - 1];

        if (full->is_whole &&
            precedes_target(restore, full->index, full->revision, full->time_ms)) {
            add_start(restore, (struct restore_start){chain, full, full->index});
        }
    }
    if (catalog->has_parent &&
        precedes_target(restore, parent->index, parent->revision, parent->time_ms)) {
        add_start(restore, (struct restore_start){chain, NULL, parent->index});
    }
}

/* Return 1 + the index of the chain's newest full backup up to the target, or 0 if it has none. */
static uint64_t rank_of_full(const struct restore *restore, const struct catalog *catalog)
{
    const struct restore_options *options = &restore->options;
    const size_t i =
        catalog_find_full(catalog, options->to_index, options->to_revision, options->to_time_ms);

    return i == catalog->n_fulls ? 0 : catalog->fulls[i].index + 1;
}

/* Prefer a chain with a full backup, then one that reaches further, then a newer full backup. */
static bool is_better(const struct restore *restore, const struct catalog *a,
                      const struct catalog *b)
{
    const uint64_t full_a = rank_of_full(restore, a);
    const uint64_t full_b = rank_of_full(restore, b);

    if ((full_a == 0) != (full_b == 0)) {
        return full_a != 0;
    }
    return end_of(a).index != end_of(b).index ? end_of(a).index > end_of(b).index : full_a > full_b;
}

static void order_chains(struct restore *restore)
{
    struct chain_reader *chains = restore->chains;

    for (size_t i = 0; i < restore->n_chains; i++) {
        for (size_t k = i + 1; k < restore->n_chains; k++) {
            if (is_better(restore, &chains[k].catalog, &chains[i].catalog)) {
                const struct chain_reader other = chains[i];

                chains[i] = chains[k];
                chains[k] = other;
            }
        }
    }
}

void restore_describe_start(struct restore *restore, const struct restore_start *start)
{
    const struct parent *parent = &start->chain->catalog.parent;
    const struct catalog_full full =
        start->full != NULL
            ? *start->full
            : (struct catalog_full){.revision = parent->revision, .time_ms = parent->time_ms};
    struct restore_facts *facts = &restore->facts;

    memcpy(facts->base, start->chain->base, sizeof facts->base);
    memcpy(facts->full_directory, full.directory, sizeof facts->full_directory);
    facts->full_index = start->index;
    facts->full_revision = full.revision;
    facts->full_bytes = full.bytes;
    facts->index = start->index;
    facts->revision = full.revision;
    facts->time_ms = full.time_ms;
}

/* --- Checking that the requested point can be restored --- */

enum status restore_refuse_target(const struct restore *restore, struct error *error)
{
    const char *damage = "";

    for (size_t i = 0; i < restore->n_chains && damage[0] == '\0'; i++) {
        damage = restore->chains[i].catalog.damage;
    }
    return error_set(error, STATUS_NOT_FOUND,
                     "there is no complete full backup at or before the requested point in %s%s%s",
                     repository_url(restore->repository), damage[0] == '\0' ? "" : ": ", damage);
}

enum status restore_check_reach(const struct restore *restore, const struct restore_point *end,
                                struct error *error)
{
    const struct restore_options *options = &restore->options;
    char wanted[TIMESTAMP_BYTES];
    char end_time[TIMESTAMP_BYTES];

    if (options->or_latest) {
        return STATUS_OK;
    }
    timestamp_format(end->time_ms, end_time);
    if (options->to_revision != UINT64_MAX && end->revision < options->to_revision) {
        return error_set(error, STATUS_NOT_FOUND,
                         "the archive does not contain revision %" PRIu64
                         ": it ends at revision %" PRIu64
                         ", %s; to restore that point, add --latest",
                         options->to_revision, end->revision, end_time);
    }
    if (options->to_time_ms != UINT64_MAX && end->time_ms < options->to_time_ms) {
        timestamp_format(options->to_time_ms, wanted);
        return error_set(error, STATUS_NOT_FOUND,
                         "the archive does not reach %s: it ends at revision %" PRIu64
                         ", %s by the cluster's clock; to restore that point, add --latest",
                         wanted, end->revision, end_time);
    }
    return STATUS_OK;
}

/* True if another node's chain has the entries that are damaged at the end of chain @damaged. */
static bool is_end_elsewhere(const struct restore *restore, const struct catalog *damaged)
{
    for (size_t i = 0; i < restore->n_chains; i++) {
        const struct catalog *other = &restore->chains[i].catalog;

        if (other != damaged && other->last_index >= damaged->end_damage_index) {
            return true;
        }
    }
    return false;
}

/* Set end_index and damaged_end. An unusable full backup also counts for end_index, because it
 * proves that the cluster reached its index. */
static void find_end(struct restore *restore, const struct restore_point *end)
{
    restore->facts.end_index = end->index;
    for (size_t i = 0; i < restore->n_chains; i++) {
        const struct catalog *catalog = &restore->chains[i].catalog;

        if (catalog->end_damage[0] != '\0' && !is_end_elsewhere(restore, catalog)) {
            restore->damaged_end = catalog->end_damage;
        }
        for (size_t k = 0; k < catalog->n_fulls; k++) {
            if (catalog->fulls[k].index > restore->facts.end_index &&
                catalog->fulls[k].revision != end->revision) {
                restore->facts.end_index = catalog->fulls[k].index;
            }
        }
    }
}

/* Refuse an impossible target before anything is fetched. */
static enum status check_target(const struct restore *restore, const struct restore_point *end,
                                struct error *error)
{
    const struct restore_options *options = &restore->options;

    if (restore->damaged_end == NULL) {
        return restore->facts.end_index > end->index ? STATUS_OK
                                                     : restore_check_reach(restore, end, error);
    }
    if (options->to_revision != UINT64_MAX || options->to_time_ms != UINT64_MAX ||
        options->to_index != UINT64_MAX) {
        return STATUS_OK;
    }
    return error_set(error, STATUS_CORRUPT,
                     "%.380s. If only the end of the archive is affected, you can restore an "
                     "earlier point with --to-revision %" PRIu64 " or lower",
                     restore->damaged_end, end->revision);
}

static void report_earlier_cluster(const struct restore *restore)
{
    const struct restore_options *options = &restore->options;
    char cluster_id[NAMES_CLUSTER_BYTES + 1] = "";

    for (size_t i = 0; i < restore->n_chains; i++) {
        const struct catalog *catalog = &restore->chains[i].catalog;

        if (catalog->has_parent &&
            options->to_time_ms < uuid_time_ms(slice_of_string(catalog->parent.cluster_id))) {
            memcpy(cluster_id, catalog->parent.old_base, NAMES_CLUSTER_BYTES);
        }
    }
    if (cluster_id[0] != '\0' && options->on_earlier_cluster != NULL) {
        options->on_earlier_cluster(options->data, cluster_id);
    }
}

enum status restore_plan(struct restore *restore, struct error *error)
{
    struct restore_point end;
    const enum status status = load_chains(restore, error);

    if (status != STATUS_OK) {
        return status;
    }
    report_earlier_cluster(restore);
    if (restore->options.delay_ms > 0) {
        apply_delay(restore);
    }
    order_chains(restore);
    for (size_t i = 0; i < restore->n_chains; i++) {
        add_starts(restore, &restore->chains[i]);
    }
    memcpy(restore->facts.cluster_id, restore->chains[0].base, NAMES_CLUSTER_BYTES);
    memcpy(restore->facts.base, restore->chains[0].base, sizeof restore->facts.base);
    if (restore->n_starts > 0) {
        restore_describe_start(restore, &restore->starts[0]);
    } else if (!restore->options.has_copy) {
        return restore_refuse_target(restore, error);
    }
    end = end_of_all(restore);
    find_end(restore, &end);
    return check_target(restore, &end, error);
}
