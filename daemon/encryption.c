#include "daemon/encryption.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "base/net/address.h"
#include "base/net/authority_file.h"
#include "base/net/invitation.h"
#include "base/os/clock.h"
#include "base/os/files.h"
#include "base/os/log.h"
#include "base/text/word_list.h"

/* False only for a literal non-loopback address. Host names are checked when the node listens. */
static bool is_on_loopback(const char *text)
{
    struct sockaddr_storage socket;
    struct address address;

    return address_parse(slice_of_string(text), ADDRESS_LISTEN, 0, &address, NULL) != STATUS_OK ||
           !address_is_literal(&address, &socket) ||
           address_is_loopback((const struct sockaddr *)&socket);
}

/* True if this node will form a new cluster that consists only of itself. */
static bool forms_alone(const struct options *options, const struct identity *identity)
{
    struct slice list =
        slice_of_string(options->initial_cluster == NULL ? "" : options->initial_cluster);
    struct slice word;

    return identity->stage == IDENTITY_EMPTY && options->join == NULL &&
           word_list_next(&list, &word) && !word_list_next(&list, &word);
}

/* Determine the authority file's path, and whether the file exists. The path is set even if it
 * does not, because the file may appear while the node runs. */
static enum status find_authority(struct options *options, const struct identity *identity,
                                  bool *is_there, struct error *error)
{
    bool is_given = options->authority != NULL;
    struct authority *authority;
    enum status status;

    if (!is_given) {
        options->authority = files_join(options->data_directory, "/authority.pem");
    }
    status = authority_file_read(options->authority, &authority, error);
    *is_there = status == STATUS_OK || status == STATUS_PERMISSION;
    if (status == STATUS_OK) {
        authority_release(authority);
    } else if (status == STATUS_PERMISSION) {
        buffer_append_format(&options->warnings,
                             "the current user cannot read the authority file: %s\n", error->text);
    } else if (status == STATUS_NOT_FOUND && !options->allow_insecure_peers &&
               forms_alone(options, identity)) {
        options->makes_authority = true;
    } else if (status != STATUS_NOT_FOUND || (is_given && options->invitation == NULL)) {
        return error_prefix(error, "--authority");
    }
    return STATUS_OK;
}

/* Validate --invitation. Drop it instead if the node already has an authority file or an
 * identity, because a used invitation often stays in the settings. */
static enum status check_invitation(struct options *options, const struct identity *identity,
                                    bool has_authority, struct error *error)
{
    struct invitation invitation;

    if (options->invitation == NULL) {
        return STATUS_OK;
    }
    if (has_authority || identity->stage != IDENTITY_EMPTY) {
        free(options->invitation);
        options->invitation = NULL;
        return STATUS_OK;
    }
    if (invitation_read(options->invitation, options->name, clock_wall_ms() / 1000, &invitation,
                        error) != STATUS_OK) {
        return error_prefix(error, "--invitation");
    }
    if (options->join == NULL) {
        return error_set(error, STATUS_INVALID,
                         "--invitation requires --join with the API addresses of existing members");
    }
    return STATUS_OK;
}

#define TRUSTED "; or set --allow-insecure-peers if you trust the network"

/* Build the error for a node that other machines can reach, but that has no encryption key. */
static enum status refuse_plain(const struct options *options, const struct identity *identity,
                                struct error *error)
{
    if (identity->stage == IDENTITY_MEMBER) {
        return error_set(error, STATUS_PERMISSION,
                         "--peer-address: other machines can reach %s, and there is no key to "
                         "encrypt the connections between nodes: copy authority.pem from another "
                         "member to \"%s\"" TRUSTED,
                         options->peer_address, options->authority);
    }
    if (options->join != NULL) {
        return error_set(error, STATUS_PERMISSION,
                         "--peer-address: other machines can reach %s, and there is no key to "
                         "encrypt the connections between nodes: run \"holdfast member invite %s\" "
                         "on a member, then run the command that it prints" TRUSTED,
                         options->peer_address, options->name);
    }
    return error_set(
        error, STATUS_PERMISSION,
        "--peer-address: other machines can reach %s, and there is no key to encrypt the "
        "connections between nodes: create one with \"holdfast tls new authority.pem\" and pass a "
        "copy to every node with --authority; or list only one node in --initial-cluster, which "
        "then creates the key, and invite the others" TRUSTED,
        options->peer_address);
}

enum status encryption_prepare(struct options *options, const struct identity *identity,
                               bool *allows_remote, struct error *error)
{
    bool is_there = false;
    enum status status = find_authority(options, identity, &is_there, error);

    if (status == STATUS_OK) {
        status = check_invitation(options, identity, is_there, error);
    }
    if (status != STATUS_OK) {
        return status;
    }
    *allows_remote = options->allow_insecure_peers || is_there || options->makes_authority ||
                     options->invitation != NULL;
    return *allows_remote || is_on_loopback(options->peer_address)
               ? STATUS_OK
               : refuse_plain(options, identity, error);
}

enum status encryption_make_authority(const struct options *options, struct error *error)
{
    struct sockaddr_storage socket;
    struct authority *authority;
    struct address address;
    enum status status;

    if (!options->makes_authority) {
        return STATUS_OK;
    }
    status =
        address_parse(slice_of_string(options->peer_address), ADDRESS_LISTEN, 0, &address, error);
    if (status == STATUS_OK) {
        status = address_resolve_blocking(&address, &socket, error);
    }
    if (status != STATUS_OK || address_is_loopback((const struct sockaddr *)&socket)) {
        return status;
    }
    status = files_make_directory(options->data_directory, error);
    if (status != STATUS_OK) {
        return status;
    }
    authority = authority_new();
    status = authority_file_store(options->authority, authority, error);
    authority_release(authority);
    if (status == STATUS_OK) {
        log_info("tls",
                 "created the key for a new cluster; to add nodes, run \"holdfast member invite "
                 "NAME\" on this machine file=%s",
                 options->authority);
    }
    return status;
}
