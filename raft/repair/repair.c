#include "raft/repair/repair.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/core/memory.h"
#include "base/os/file_tree.h"
#include "base/os/files.h"
#include "base/os/log.h"
#include "raft/log/promise.h"
#include "raft/model/identity.h"
#include "raft/repair/set_aside.h"
#include "storage/archive/archiver/archive.h"
#include "storage/kv/scrub/scrub.h"
#include "storage/machine/machine.h"
#include "storage/schema/feature.h"
#include "storage/snapshot/image_import.h"

/* Everything that is read from the data directory. Too large for the stack. */
struct findings {
    const struct repair_options *options;
    struct identity identity;
    struct identity_cluster cluster;
    struct data_mark damaged;
    struct data_mark diverged;
    struct set_aside aside;
    struct plan_facts facts;
};

static struct findings *new_findings(const struct repair_options *options)
{
    struct findings *found = memory_new_zeroed(1, sizeof *found);

    found->options = options;
    return found;
}

/* False only if @entry certainly does not exist. Any error other than ENOENT returns true. */
static bool may_exist(const char *directory, const char *entry)
{
    char *path = files_join(directory, entry);
    const bool is_absent = access(path, F_OK) != 0 && errno == ENOENT;

    free(path);
    return !is_absent;
}

/* --- Opening and checking the state database --- */

/* Returns STATUS_NOT_FOUND if the directory has no state. */
static enum status open_state(const char *directory, struct store **store, struct error *error)
{
    char *path = files_join(directory, "/state");
    const struct store_options options = {.directory = path};
    const enum status status =
        may_exist(path, "/data.mdb") ? store_open(&options, store, error) : STATUS_NOT_FOUND;

    free(path);
    return status;
}

/* Read the state's position. @position is zeroed if there is no state. */
static enum status read_position(const char *directory, struct machine_position *position,
                                 struct error *error)
{
    struct store *store = NULL;
    enum status status = open_state(directory, &store, error);

    *position = (struct machine_position){.applied_index = 0};
    if (status != STATUS_OK) {
        return status == STATUS_NOT_FOUND ? STATUS_OK : status;
    }
    status = machine_position(store, position, error);
    store_close(store);
    return status;
}

static enum status flush_without_stored(struct store *store, struct error *error)
{
    struct machine *machine;
    bool is_frozen = false;
    enum status status = machine_open(store, FEATURE_LEVEL, &machine, error);

    if (status != STATUS_OK) {
        return status;
    }
    machine_forget_stored(machine);
    status = machine_freeze(machine, &is_frozen, error);
    if (status == STATUS_OK && is_frozen) {
        status = store_flush(store, error);
    }
    machine_close(machine);
    return status;
}

/* Reset the state's record of the last persisted log index. Otherwise the new, empty log would be
 * rejected as having lost entries. */
static enum status forget_log(const char *directory, struct error *error)
{
    struct store *store = NULL;
    enum status status = open_state(directory, &store, error);

    if (status != STATUS_OK) {
        return status == STATUS_NOT_FOUND ? STATUS_OK : status;
    }
    status = flush_without_stored(store, error);
    store_close(store);
    return status;
}

static enum status scrub_state(const char *directory, struct error *error)
{
    struct store *store = NULL;
    bool was_scrubbed;
    enum status status = open_state(directory, &store, error);

    if (status == STATUS_OK) {
        status = scrub_if_small(store, &was_scrubbed, error);
        store_close(store);
    }
    if (status == STATUS_CORRUPT) {
        const struct error damage = *error;

        return identity_write_mark(directory, IDENTITY_DAMAGED, damage.text, DATA_PART_STATE,
                                   error);
    }
    return status == STATUS_NOT_FOUND ? STATUS_OK : status;
}

static bool may_have_received(const char *directory)
{
    char *path = files_join(directory, "/received");
    struct image_import *import = NULL;
    const bool is_whole =
        may_exist(path, "") && image_import_open(path, &import, NULL) != STATUS_OK;

    image_import_close(import);
    free(path);
    return is_whole;
}

/* --- Gathering facts --- */

/* Check the free space, and whether the damaged part can be moved. A symlink or mount point cannot
 * be moved aside, because the new data must be stored on the same volume as the old. */
static enum status look_at_disk(struct findings *found, struct error *error)
{
    const char *directory = found->options->directory;
    struct files_space space;
    struct stat top;
    const enum status status = files_space(directory, &space, error);

    if (status != STATUS_OK) {
        return status;
    }
    if (stat(directory, &top) != 0) {
        return files_error("examine", directory, error);
    }
    found->facts.has_room = space.free_bytes >= REPAIR_FREE_BYTES;
    found->facts.is_movable = true;
    for (const struct data_entry *entry = data_entries; entry->path != NULL; entry++) {
        char *path = files_join(directory, entry->path);
        struct stat facts;

        if (entry->part == found->damaged.part && lstat(path, &facts) == 0 &&
            (S_ISLNK(facts.st_mode) || facts.st_dev != top.st_dev)) {
            found->facts.is_movable = false;
        }
        free(path);
    }
    return STATUS_OK;
}

static enum status look_at_identity(struct findings *found, struct error *error)
{
    const char *directory = found->options->directory;
    const enum status status = identity_read(directory, &found->identity, &found->cluster, error);
    struct plan_facts *facts = &found->facts;

    if (status != STATUS_OK) {
        return status == STATUS_IO ? status : STATUS_OK; /* identity_open() reports other errors. */
    }
    facts->is_member = found->identity.stage == IDENTITY_MEMBER &&
                       strcmp(found->identity.name, found->options->name) == 0 &&
                       !may_exist(directory, "/removed") &&
                       !may_exist(directory, "/" IDENTITY_UNFINISHED);
    facts->level = found->cluster.level;
    facts->n_other_members = found->cluster.n_members > 0 ? found->cluster.n_members - 1 : 0;
    facts->n_voters = identity_cluster_voters(&found->cluster, 0);
    facts->n_other_voters = identity_cluster_voters(&found->cluster, found->identity.id);
    return STATUS_OK;
}

static enum status look_at_promise(struct findings *found, struct error *error)
{
    char *log = files_join(found->options->directory, "/raft");
    struct promise promise = {.term = 0};
    const enum status status = promises_read(log, &promise, error);

    free(log);
    found->facts.promised_term = status == STATUS_OK ? promise.term : 0;
    return status == STATUS_NOT_FOUND || status == STATUS_CORRUPT ? STATUS_OK : status;
}

static enum status read_marks(struct findings *found, struct error *error)
{
    const char *directory = found->options->directory;
    enum status status = identity_load_mark(directory, IDENTITY_DAMAGED, &found->damaged, error);

    if (status == STATUS_OK) {
        status = identity_load_mark(directory, IDENTITY_DIVERGED, &found->diverged, error);
    }
    return status == STATUS_OK ? set_aside_read(directory, &found->aside, error) : status;
}

/* Gather all facts that do not require opening the state. Call after read_marks(). */
static enum status gather(struct findings *found, struct error *error)
{
    const struct repair_options *options = found->options;
    enum status status;

    found->facts = (struct plan_facts){
        .is_on = options->is_on,
        .is_temporary = options->is_temporary,
        .is_damaged = found->damaged.is_set,
        .damaged_part = found->damaged.part,
        .has_diverged = found->diverged.is_set,
        .diverged_part = found->diverged.part,
        .stage = found->aside.stage,
        .aside_part = found->aside.mark.part,
        .has_new_data = true,
    };
    if (found->aside.mark.part == DATA_PART_NONE) {
        found->facts.has_new_data = may_exist(options->directory, "/identity") ||
                                    may_exist(options->directory, "/raft/promise");
    }
    if (!found->damaged.is_set) {
        return STATUS_OK;
    }
    status = look_at_identity(found, error);
    if (status == STATUS_OK) {
        status = look_at_disk(found, error);
    }
    return status == STATUS_OK && found->damaged.part == DATA_PART_LOG
               ? look_at_promise(found, error)
               : status;
}

/* Add the facts that require opening the state, if the plan depends on them. Call after gather(),
 * with the directory locked. */
static enum status gather_from_state(struct findings *found, struct error *error)
{
    const char *directory = found->options->directory;
    struct machine_position position;
    enum status status = STATUS_OK;
    const char *why_not;

    if (found->aside.stage == SET_ASIDE_WAITING && found->aside.mark.part == DATA_PART_STATE &&
        found->aside.has_state && !found->options->is_on && !found->damaged.is_set) {
        status = read_position(directory, &position, error);
        found->facts.has_new_data = position.applied_index > 0 || may_have_received(directory);
    } else if (found->aside.stage == SET_ASIDE_NONE && found->damaged.part == DATA_PART_LOG &&
               plan_start(&found->facts, &why_not) == PLAN_SET_ASIDE) {
        status = read_position(directory, &position, error);
        found->facts.state_term = position.applied_term;
    }
    return status;
}

bool repair_is_next(const struct repair_options *options, const struct data_mark *found,
                    struct error *why_not)
{
    struct findings *findings = new_findings(options);
    const char *reason = "it is not marked as damaged";
    bool is_next = false;
    enum status status = read_marks(findings, why_not);

    if (found != NULL) {
        findings->damaged = *found;
    }
    if (status == STATUS_OK && gather(findings, why_not) == STATUS_OK) {
        is_next = plan_start(&findings->facts, &reason) == PLAN_SET_ASIDE;
        (void)error_set(why_not, STATUS_PERMISSION, "%s",
                        is_next ? "" : reason); /* Only the text is used. */
    }
    free(findings);
    return is_next;
}

/* --- Carrying out the plan --- */

/* Write the file "doubt" before any other change, so that this node cannot vote with an incomplete
 * log, even after a crash. */
static enum status begin_log_repair(const struct findings *found, struct error *error)
{
    const char *directory = found->options->directory;
    const enum status status =
        identity_write_mark(directory, IDENTITY_DOUBT, found->damaged.reason, DATA_PART_LOG, error);

    return status == STATUS_OK ? forget_log(directory, error) : status;
}

static enum status set_aside(const struct findings *found, struct error *error)
{
    const char *directory = found->options->directory;
    const enum data_part part = found->damaged.part;
    enum status status;

    if (found->aside.stage == SET_ASIDE_MOVING) {
        return set_aside_move(directory, found->aside.mark.part, error);
    }
    log_error("repair", "moving the damaged {part}%s to set-aside/, to fetch it again: %s",
              data_part_name(part), found->damaged.reason);
    status = part == DATA_PART_LOG ? begin_log_repair(found, error) : STATUS_OK;
    return status == STATUS_OK ? set_aside_move(directory, part, error) : status;
}

/* Carry out the next action of the plan. Sets *@is_done when the node may try to start. */
static enum status take_step(struct findings *found, bool *has_scrubbed, bool *is_done,
                             struct error *error)
{
    const char *directory = found->options->directory;
    const char *why_not = "";

    switch (plan_start(&found->facts, &why_not)) {
    case PLAN_SET_ASIDE:
        return set_aside(found, error);
    case PLAN_MOVE_BACK:
        log_warn("repair", "moving the data back from set-aside/");
        return set_aside_undo(directory, &found->aside, error);
    case PLAN_SCRUB:
        *is_done = *has_scrubbed;
        *has_scrubbed = true;
        return *is_done ? STATUS_OK : scrub_state(directory, error);
    case PLAN_REFUSE:
        log_warn("repair", "this node cannot repair itself, because {cause}%s", why_not);
        break;
    case PLAN_START:
        break;
    }
    *is_done = true;
    return STATUS_OK;
}

static enum status prepare_locked(struct findings *found, struct error *error)
{
    bool has_scrubbed = false;
    bool is_done = false;
    enum status status = STATUS_OK;

    while (status == STATUS_OK && !is_done) {
        status = read_marks(found, error);
        if (status == STATUS_OK) {
            status = gather(found, error);
        }
        if (status == STATUS_OK) {
            status = gather_from_state(found, error);
        }
        if (status == STATUS_OK) {
            status = take_step(found, &has_scrubbed, &is_done, error);
        }
    }
    return status;
}

static enum status prepare(struct findings *found, struct error *error)
{
    struct identity_directory *locked;
    enum status status = read_marks(found, error);

    /* Ignore STATUS_PERMISSION: the checks of the settings report an inaccessible directory. */
    if (status == STATUS_PERMISSION ||
        (status == STATUS_OK && !found->damaged.is_set && !found->diverged.is_set &&
         found->aside.stage == SET_ASIDE_NONE)) {
        return STATUS_OK;
    }
    if (status == STATUS_OK) {
        status = identity_lock(found->options->directory, &locked, error);
    }
    if (status == STATUS_OK) {
        status = prepare_locked(found, error);
        identity_close(locked);
    }
    return status;
}

enum status repair_prepare(const struct repair_options *options, struct repair *repair,
                           struct error *error)
{
    struct findings *found = new_findings(options);
    char command[ERROR_MAX_TEXT];
    /* Skip a directory with an unfinished offline command, because startup will reject it. */
    const bool is_skipped = options->is_temporary ||
                            identity_read_mark(options->directory, IDENTITY_UNFINISHED, command);
    const enum status status = is_skipped ? STATUS_OK : prepare(found, error);
    struct error leftover;

    *repair = (struct repair){.damage = found->aside.mark,
                              .is_unfinished = found->aside.stage == SET_ASIDE_WAITING};
    free(found);
    /* Remove leftovers: set-aside.old, and the file in which release 0.5.0 counted read errors. */
    if (status == STATUS_OK &&
        (set_aside_clean_up(options->directory, &leftover) != STATUS_OK ||
         file_tree_remove(options->directory, "/read-errors", &leftover) != STATUS_OK)) {
        log_warn("repair", "%s", leftover.text); /* The next start retries. */
    }
    return status;
}

/* --- Advice for the operator --- */

/* True if the other voters are not a majority. Below feature level 5, the identity file lists only
 * the initial members; the result is then true only if the cluster was formed with one member. */
static bool lacks_majority(const struct findings *found)
{
    if (found->cluster.n_members == 0) {
        return found->identity.n_members == 1;
    }
    return identity_cluster_voters(&found->cluster, found->identity.id) <=
           identity_cluster_voters(&found->cluster, 0) / 2;
}

void repair_advise(const struct repair_options *options, const char *archive)
{
    struct findings *found = new_findings(options);
    struct buffer url = BUFFER_EMPTY;
    char *directory = realpath(options->directory, NULL);

    if (directory != NULL &&
        identity_read(directory, &found->identity, &found->cluster, NULL) == STATUS_OK) {
        archive_name_for_restore(archive, directory, &url);
        if (!lacks_majority(found)) {
            log_warn("repair",
                     "to remove the member, run on another node: holdfast member remove %s",
                     options->name);
        } else if (url.size > 0) {
            log_warn("repair",
                     "no majority is left without this node; keep its data directory, and restore "
                     "the archive: holdfast restore '%.*s' --data-dir '%s' --replace --latest",
                     (int)url.size, (const char *)url.data, directory);
        }
    }
    free(directory);
    buffer_close(&url);
    free(found);
}
