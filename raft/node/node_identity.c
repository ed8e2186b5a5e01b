/* Opens the node's data directory and the cluster's shared keys, and checks that the settings match
 * the directory's cluster. Runs before the consensus thread starts. */
#include "raft/node/node_private.h"

#include <stdlib.h>

#include "base/core/check.h"
#include "base/core/memory.h"
#include "base/net/address.h"
#include "base/os/log.h"
#include "raft/model/initial_cluster.h"

/* --- The data directory --- */

static void list_join_addresses(struct node *node)
{
    const struct identity *identity = &node->identity;
    struct address ignored;

    for (unsigned i = 0; identity->is_joining && i < identity->n_members; i++) {
        if (identity->members[i].id != identity->id &&
            address_parse(slice_of_string(identity->members[i].api_address), ADDRESS_REMOTE, 0,
                          &ignored, NULL) == STATUS_OK) {
            buffer_append_format(&node->join_addresses, "%s%s",
                                 node->join_addresses.size == 0 ? "" : ",",
                                 identity->members[i].api_address);
        }
    }
    buffer_append_byte(&node->join_addresses, 0);
}

/* If the directory belongs to no cluster yet, the settings must say how to form or join one. */
static enum status check_settings(const struct node *node, struct error *error)
{
    const char *list = node->options.initial_cluster;

    if (node->identity.stage == IDENTITY_MEMBER) {
        return STATUS_OK;
    }
    if (node->identity.stage == IDENTITY_PENDING && node->identity.is_joining) {
        return STATUS_OK; /* An interrupted join resumes, regardless of the settings. */
    }
    if (node->identity.stage == IDENTITY_PENDING && list == NULL) {
        return error_set(
            error, STATUS_INVALID,
            "the node in data directory \"%s\" has started forming a cluster: restart it with the "
            "same --initial-cluster, or move the directory away to use the node in another cluster",
            node->data_directory);
    }
    if (list == NULL && !node->options.joins) {
        return error_set(error, STATUS_INVALID,
                         "data directory \"%s\" does not belong to a cluster yet: set "
                         "--initial-cluster to form one, or --join to join one",
                         node->data_directory);
    }
    return STATUS_OK;
}

enum status node_open_identity(struct node *node, struct error *error)
{
    enum status status =
        identity_open(node->data_directory, node->name, &node->directory, &node->identity, error);

    if (status == STATUS_OK) {
        identity_stored_cluster(node->directory, &node->remembered);
        status = check_settings(node, error);
    }
    list_join_addresses(node);
    return status;
}

/* --- The initial cluster --- */

/* Compare --initial-cluster with the current members, since the operator may have updated it. */
static enum status compare_with_table(struct node *node, enum initial_cluster_fit *fit,
                                      struct error *error)
{
    struct identity_member *members = memory_new_zeroed(LIMIT_MEMBERS, sizeof *members);
    struct membership_table table = {0};
    struct view view = {0};
    enum status status = view_begin(node->storage.store, &view, error);

    if (status == STATUS_OK) {
        status = membership_table_read(&table, &view);
        view_end(&view);
    }
    for (unsigned i = 0; i < table.n_rows; i++) {
        memcpy(members[i].name, table.rows[i].name, sizeof members[i].name);
        memcpy(members[i].peer_address, table.rows[i].peer_address, sizeof members[i].peer_address);
    }
    if (status == STATUS_OK && table.n_rows > 0) {
        status = initial_cluster_compare(node->options.initial_cluster, members, table.n_rows, fit,
                                         error);
    }
    view_close(&view);
    membership_table_close(&table);
    free(members);
    return status;
}

/* Check --initial-cluster on a node that is already a member, and so no longer needs it. A list
 * that differs from the current members causes a warning. A list that names none of them is meant
 * for another cluster, and is an error. */
enum status node_check_initial_cluster(struct node *node, struct error *error)
{
    const struct identity *identity = &node->identity;
    enum initial_cluster_fit fit = INITIAL_CLUSTER_SAME;
    enum status status = STATUS_OK;

    if (identity->stage != IDENTITY_MEMBER || node->options.initial_cluster == NULL) {
        return STATUS_OK;
    }
    status = initial_cluster_compare(node->options.initial_cluster, identity->members,
                                     identity->n_members, &fit, error);
    if (status == STATUS_OK && fit != INITIAL_CLUSTER_SAME) {
        status = compare_with_table(node, &fit, error);
    }
    if (status == STATUS_OK && fit == INITIAL_CLUSTER_DIFFERS) {
        log_warn(
            "cluster",
            "the initial cluster differs from the members of cluster=%s: it changes no member, "
            "and its addresses are only tried while there is no leader",
            identity->cluster_id);
    }
    if (status != STATUS_OK || fit != INITIAL_CLUSTER_FOREIGN) {
        return status;
    }
    return error_set(error, STATUS_MISMATCH,
                     "data directory \"%s\" belongs to cluster %s, but the initial cluster lists "
                     "none of its members: use the correct directory, or omit --initial-cluster",
                     node->data_directory, identity->cluster_id);
}

/* --- Keys --- */

/* Read --invitation, which only an empty node without the cluster's keys needs. */
static enum status read_invitation(struct node *node, struct error *error)
{
    enum status status;

    if (node->options.invitation == NULL || node->identity.stage != IDENTITY_EMPTY ||
        peer_keys_exist(&node->keys)) {
        return STATUS_OK;
    }
    CHECK(node->authority != NULL); /* The received keys need a file to be stored in. */
    status = invitation_read(node->options.invitation, node->name, node_wall_ms() / 1000,
                             &node->keys.invitation, error);
    return status == STATUS_OK ? STATUS_OK : error_prefix(error, "--invitation");
}

enum status node_open_keys(struct node *node, struct error *error)
{
    enum status status = STATUS_OK;

    if (node->options.authority != NULL) {
        node->authority_path = memory_copy_string(node->options.authority);
        status = authority_file_open(node->authority_path, &node->authority, error);
    }
    if (status != STATUS_OK) {
        return status;
    }
    node->keys.authority = node->authority;
    node->keys.allows_insecure = node->options.allow_insecure_peers;
    status = read_invitation(node, error);
    node->keys.began_open = !peer_keys_exist(&node->keys);
    return status;
}
