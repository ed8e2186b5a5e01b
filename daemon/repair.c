#include "daemon/repair.h"

#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/core/memory.h"
#include "base/net/address.h"
#include "base/os/files.h"
#include "base/os/log.h"
#include "raft/model/damage.h"
#include "raft/recovery/set_aside.h"
#include "storage/archive/archiver/archive.h"

/* Large for a stack. */
struct identities {
    struct identity own;
    struct identity old;
    struct identity_cluster cluster;
};

static bool is_on(const struct options *options)
{
    return strcmp(options->repair, "on") == 0;
}

static bool has_authority(const struct options *options)
{
    char *usual = files_join(options->data_directory, "/authority.pem");
    const bool exists = access(options->authority != NULL ? options->authority : usual, F_OK) == 0;

    free(usual);
    return exists;
}

bool repair_is_possible(const struct options *options, const char *cause, struct error *why_not)
{
    const struct set_aside_node node = {.directory = options->data_directory,
                                        .name = options->name,
                                        .has_authority = has_authority(options)};

    if (!is_on(options) || options->temporary) {
        (void)error_set(why_not, STATUS_PERMISSION, "%s", /* Only the text is used. */
                        options->temporary ? "it is a temporary member" : "--repair is off");
        return false;
    }
    return set_aside_is_allowed(&node, cause, why_not);
}

static bool is_marked(const struct options *options, char cause[ERROR_MAX_TEXT])
{
    return identity_read_mark(options->data_directory, IDENTITY_DAMAGED, cause);
}

/* The data is set aside, and the node has not accepted a new id. */
static bool is_empty(const char *directory, struct identities *found)
{
    return set_aside_stage(directory) == SET_ASIDE_WAITING &&
           identity_read(directory, &found->own, &found->cluster, NULL) == STATUS_OK &&
           found->own.stage == IDENTITY_EMPTY;
}

/* Below feature level 5, the identity has only the members that formed the cluster. */
static bool lacks_majority(const struct identities *found)
{
    if (found->cluster.n_members == 0) {
        return found->own.n_members == 1;
    }
    return identity_cluster_voters(&found->cluster, found->own.id) <=
           identity_cluster_voters(&found->cluster, 0) / 2;
}

void repair_advise(const struct options *options)
{
    struct identities *found = memory_new(sizeof *found);
    struct buffer url = BUFFER_EMPTY;
    char *directory = realpath(options->data_directory, NULL);

    if (directory != NULL &&
        identity_read(directory, &found->own, &found->cluster, NULL) == STATUS_OK) {
        archive_name_for_restore(options->archive, directory, &url);
        if (!lacks_majority(found)) {
            log_warn("repair",
                     "to remove the member, run on another node: holdfast member remove %s",
                     options->name);
        } else if (url.size > 0) {
            log_warn("repair",
                     "no majority is left without this node; keep its data directory, and restore "
                     "the archive: holdfast restore '%.*s' --data-dir '%s.new' --name %s",
                     (int)url.size, (const char *)url.data, directory, options->name);
        }
    }
    free(directory);
    buffer_close(&url);
    free(found);
}

bool repair_find_identity(const struct options *options, struct identity *identity)
{
    const char *directory = options->data_directory;
    struct identities *found = memory_new_zeroed(1, sizeof *found);
    char cause[ERROR_MAX_TEXT];
    struct error why_not;
    bool is_found = false;

    if (set_aside_stage(directory) == SET_ASIDE_MOVING ||
        (!is_marked(options, cause) && is_empty(directory, found))) {
        is_found = set_aside_identity(directory, &found->old, &found->cluster, NULL) == STATUS_OK;
    } else if (cause[0] != '\0' && repair_is_possible(options, cause, &why_not)) {
        is_found = identity_read(directory, &found->old, &found->cluster, NULL) == STATUS_OK;
    }
    if (is_found) {
        *identity = found->old;
    }
    free(found);
    return is_found;
}

/* --- Moving --- */

static enum status take_back(const char *directory, struct identities *found, struct error *error)
{
    if (set_aside_stage(directory) != SET_ASIDE_MOVING && !is_empty(directory, found)) {
        return STATUS_OK;
    }
    log_warn("repair", "--repair is off: moving the data back from set-aside/");
    return set_aside_undo(directory, error);
}

static enum status move_if_possible(const struct options *options, struct error *error)
{
    char cause[ERROR_MAX_TEXT];
    struct error why_not;

    if (set_aside_stage(options->data_directory) != SET_ASIDE_MOVING) {
        if (!is_marked(options, cause)) {
            return STATUS_OK;
        }
        if (!repair_is_possible(options, cause, &why_not)) {
            log_warn("repair", "this node cannot repair itself, because {cause}%s", why_not.text);
            return STATUS_OK;
        }
        log_error("repair",
                  "moving the damaged data to set-aside/, to join the cluster again as a new "
                  "member: %s",
                  cause);
    }
    return set_aside_move(options->data_directory, error);
}

static enum status move_files(const struct options *options, struct identities *found,
                              struct error *error)
{
    struct identity_directory *locked;
    enum status status = identity_lock(options->data_directory, &locked, error);

    if (status == STATUS_OK) {
        status = is_on(options) ? move_if_possible(options, error)
                                : take_back(options->data_directory, found, error);
        identity_close(locked);
    }
    return status;
}

/* --- Whom to ask --- */

static size_t count_addresses(const char *list)
{
    size_t n = 1;

    for (; *list != '\0'; list++) {
        n += *list == ',';
    }
    return n;
}

static void list_members(const struct options *options, const struct identities *found,
                         struct buffer *list)
{
    size_t n = 0;

    if (options->join != NULL) {
        buffer_append_string(list, options->join);
        n = count_addresses(options->join);
    }
    for (unsigned i = 0; i < found->cluster.n_members && n < LIMIT_JOIN_ADDRESSES; i++) {
        const struct identity_member *member = &found->cluster.members[i].member;
        struct address ignored;

        if (member->id != found->old.id &&
            address_parse(slice_of_string(member->api_address), ADDRESS_REMOTE, 0, &ignored,
                          NULL) == STATUS_OK) {
            buffer_append_format(list, "%s%s", n++ == 0 ? "" : ",", member->api_address);
        }
    }
    buffer_append_byte(list, 0);
}

static enum status plan(const struct options *options, struct identities *found,
                        struct repair *repair, struct error *error)
{
    const char *directory = options->data_directory;
    enum status status;

    set_aside_cause(directory, repair->cause);
    if (set_aside_stage(directory) != SET_ASIDE_WAITING) {
        return STATUS_OK;
    }
    status = identity_read(directory, &found->own, &found->cluster, error);
    if (status != STATUS_OK || found->own.stage == IDENTITY_MEMBER) {
        return status;
    }
    status = set_aside_identity(directory, &found->old, &found->cluster, error);
    if (status != STATUS_OK) {
        return status;
    }
    repair->old_id = found->old.id;
    memcpy(repair->cluster_id, found->old.cluster_id, sizeof repair->cluster_id);
    repair->is_of_log = strncmp(repair->cause, DAMAGE_OF_LOG, strlen(DAMAGE_OF_LOG)) == 0;
    list_members(options, found, &repair->members);
    return STATUS_OK;
}

enum status repair_prepare(const struct options *options, struct repair *repair,
                           struct error *error)
{
    const enum set_aside_stage stage = set_aside_stage(options->data_directory);
    struct identities *found;
    char cause[ERROR_MAX_TEXT];
    enum status status;

    if (options->temporary || (stage == SET_ASIDE_NONE && !is_marked(options, cause))) {
        if (set_aside_clean_up(options->data_directory, error) != STATUS_OK) {
            log_warn("repair", "%s", error->text); /* The next start tries again. */
        }
        return STATUS_OK;
    }
    found = memory_new_zeroed(1, sizeof *found);
    status = move_files(options, found, error);
    if (status == STATUS_OK) {
        status = plan(options, found, repair, error);
    }
    free(found);
    return status;
}

void repair_close(struct repair *repair)
{
    buffer_close(&repair->members);
}
