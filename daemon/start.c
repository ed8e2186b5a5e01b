#include "daemon/start.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "api/keys/certificate_files.h"
#include "api/server/server.h"
#include "base/core/memory.h"
#include "base/net/address.h"
#include "base/os/clock.h"
#include "base/os/log.h"
#include "daemon/encryption.h"
#include "daemon/temporary.h"
#include "raft/members/ready_probe.h"
#include "raft/model/initial_cluster.h"
#include "raft/model/replacement.h"
#include "storage/archive/archiver/archive.h"
#include "storage/archive/mirror/mirror.h"
#include "storage/archive/repository/master_keys.h"

#define PROBE_MS 1000U

/* --- Advertised addresses --- */

static const char *announced(const char *advertise, const char *address)
{
    return advertise == NULL ? address : advertise;
}

/* Parse the listen address @text. Sets no error, because addresses were validated earlier. */
static bool parse(const char *text, struct address *address)
{
    return address_parse(slice_of_string(text), ADDRESS_LISTEN, 0, address, NULL) == STATUS_OK;
}

static bool is_useless(const char *text)
{
    struct address address;

    return !parse(text, &address) || address_is_any(&address);
}

static void replace(char **place, const char *text)
{
    char *copy = memory_copy_string(text);

    free(*place);
    *place = copy;
}

/* This node's entry among the members saved in the data directory, or NULL if there is none. */
static const struct identity_member *find_own(const struct identity *identity)
{
    for (unsigned i = 0; i < identity->n_members; i++) {
        if (identity->members[i].id == identity->id) {
            return &identity->members[i];
        }
    }
    return NULL;
}

/* Report that others cannot reach @address. For a new node, this is an error. An existing member
 * gets only a warning, because it may be the cluster's only node. */
static enum status refuse_unreachable(struct options *options, const struct identity *identity,
                                      const char *flag, const char *address, struct error *error)
{
    if (identity->stage == IDENTITY_MEMBER) {
        buffer_append_format(
            &options->warnings,
            "this node is not reachable by others at %s: set --%s to a reachable address\n",
            address, flag);
        return STATUS_OK;
    }
    return error_set(
        error, STATUS_INVALID,
        "--%s is missing: this node is not reachable by others at %s, so set a reachable address",
        flag, address);
}

/* For a wildcard peer address, advertise this node's address from --initial-cluster, or else the
 * one saved in the data directory. */
static enum status settle_peer_address(struct options *options, const struct identity *identity,
                                       struct error *error)
{
    const char *current = announced(options->peer_advertise, options->peer_address);
    const struct identity_member *own = find_own(identity);
    char listed[LIMIT_ADDRESS_BYTES + 1];

    if (!is_useless(current)) {
        return STATUS_OK;
    }
    if (options->initial_cluster != NULL &&
        initial_cluster_find_address(options->initial_cluster, options->name, listed, NULL) ==
            STATUS_OK &&
        !is_useless(listed)) {
        replace(&options->peer_advertise, listed);
        return STATUS_OK;
    }
    if (own != NULL && !is_useless(own->peer_address)) {
        replace(&options->peer_advertise, own->peer_address);
        return STATUS_OK;
    }
    return refuse_unreachable(options, identity, "peer-advertise", current, error);
}

static bool is_ipv6(const struct address *address)
{
    return strchr(address->host, ':') != NULL;
}

/* Adapt @host to the wildcard address @any: "[::]" accepts only IPv6, and "0.0.0.0" only IPv4.
 * If @host is an address of the other family, replace it with the loopback address of @any's
 * family, and return false unless @host was a loopback address too. */
static bool fit_family(struct address *host, const struct address *any)
{
    struct sockaddr_storage socket;

    if (!address_is_literal(host, &socket) || is_ipv6(host) == is_ipv6(any)) {
        return true;
    }
    (void)snprintf(host->host, sizeof host->host, "%s", is_ipv6(any) ? "::1" : "127.0.0.1");
    return address_is_loopback((const struct sockaddr *)&socket);
}

/* For a wildcard API address, advertise the peer host, which peers can already reach. */
static enum status settle_api_address(struct options *options, const struct identity *identity,
                                      struct error *error)
{
    const char *current = announced(options->api_advertise, options->api_address);
    const char *peer = announced(options->peer_advertise, options->peer_address);
    char text[LIMIT_ADDRESS_BYTES + 1];
    struct address address;
    struct address api;

    if (!is_useless(current)) {
        return STATUS_OK;
    }
    if (is_useless(peer) || !parse(peer, &address) || !parse(current, &api) ||
        !fit_family(&address, &api)) {
        return refuse_unreachable(options, identity, "api-advertise", current, error);
    }
    address.port = api.port;
    replace(&options->api_advertise, address_format(&address, text));
    return STATUS_OK;
}

static bool overlap(const struct address *a, const struct address *b)
{
    return a->port == b->port && a->port != 0 &&
           (strcmp(a->host, b->host) == 0 ||
            ((address_is_any(a) || address_is_any(b)) && is_ipv6(a) == is_ipv6(b)));
}

static enum status refuse_same_port(const char *flag, const char *address, const char *other_flag,
                                    const char *other, struct error *error)
{
    struct address a;
    struct address b;

    if (address == NULL || other == NULL || !parse(address, &a) || !parse(other, &b) ||
        !overlap(&a, &b)) {
        return STATUS_OK;
    }
    return error_set(error, STATUS_INVALID, "--%s and --%s both use port %u: change one of them",
                     flag, other_flag, a.port);
}

static enum status check_ports(const struct options *options, struct error *error)
{
    enum status status = refuse_same_port("api-address", options->api_address, "peer-address",
                                          options->peer_address, error);

    if (status == STATUS_OK) {
        status = refuse_same_port("metrics-address", options->metrics_address, "api-address",
                                  options->api_address, error);
    }
    if (status == STATUS_OK) {
        status = refuse_same_port("metrics-address", options->metrics_address, "peer-address",
                                  options->peer_address, error);
    }
    return status;
}

/* --- Forming or joining a cluster --- */

/* Validate --initial-cluster. A new node must be listed in it, unless the node has --join. An
 * existing member needs neither flag. */
static enum status check_cluster(struct options *options, const struct identity *identity,
                                 bool allows_remote, struct error *error)
{
    char ignored[LIMIT_ADDRESS_BYTES + 1];
    enum status status;

    if (options->initial_cluster == NULL) {
        if (identity->stage == IDENTITY_EMPTY && options->join == NULL) {
            buffer_append_format(&options->warnings,
                                 "\"%s\" does not belong to a cluster yet: the first start "
                                 "requires --initial-cluster or --join\n",
                                 options->data_directory);
        }
        return STATUS_OK;
    }
    status = initial_cluster_find_address(options->initial_cluster, options->name, ignored, error);
    if (status == STATUS_NOT_FOUND &&
        (options->join != NULL || identity->stage != IDENTITY_EMPTY)) {
        return STATUS_OK;
    }
    if (status == STATUS_INVALID || identity->stage != IDENTITY_EMPTY) {
        return status;
    }
    return initial_cluster_check(options->initial_cluster, options->name,
                                 announced(options->peer_advertise, options->peer_address),
                                 allows_remote, error);
}

static void ignore_initial_cluster(struct options *options)
{
    free(options->initial_cluster);
    options->initial_cluster = NULL;
}

/* If "holdfast member rejoin" has saved the URL of a new cluster, use it instead of --join. */
static enum status read_rejoin(struct options *options, bool *must_join, struct error *error)
{
    struct data_mark url;
    const enum status status =
        identity_load_mark(options->data_directory, REPLACEMENT_REJOIN, &url, error);

    if (status == STATUS_OK && url.is_set) {
        replace(&options->join, url.reason);
        *must_join = true;
    }
    /* Ignore a permission error: read_directory() has already warned of it. */
    return status == STATUS_PERMISSION && !url.is_set ? STATUS_OK : status;
}

static bool is_empty(const struct options *options)
{
    struct identity *identity = memory_new(sizeof *identity); /* Too large for the stack. */
    struct error error;                                       /* Ignored: node_open() reports it. */
    const bool result =
        identity_inspect(options->data_directory, options->name, identity, &error) == STATUS_OK &&
        identity->stage == IDENTITY_EMPTY;

    free(identity);
    return result;
}

void start_prefer_running_cluster(struct options *options)
{
    struct address members[LIMIT_JOIN_ADDRESSES];
    struct error error;
    size_t n = 0;

    if (options->join == NULL ||
        !initial_cluster_is_alone(options->initial_cluster, options->name) || !is_empty(options) ||
        address_parse_urls(options->join, members, LIMIT_JOIN_ADDRESSES, &n, &error) != STATUS_OK) {
        return;
    }
    for (size_t i = 0; i < n; i++) {
        struct ready_probe probe = {
            .node = members[i], .authority = options->authority, .timeout_ms = PROBE_MS};
        char url[ADDRESS_URL_BYTES];

        (void)address_format_url(&members[i], url);
        if (ready_probe_run(&probe, &error) == STATUS_OK) {
            log_info("join",
                     "{address}%s is ready, so this node joins instead of forming a cluster", url);
            ignore_initial_cluster(options);
            return;
        }
        log_info("join", "no ready node was found at {address}%s: %s", url, error.text);
    }
}

/* --- Checking the archive and mirror settings --- */

static enum status check_keys(const struct options *options, struct error *error)
{
    struct master_keys *keys;
    enum status status;

    if (options->archive_key_file == NULL || archive_is_off(options->archive)) {
        return STATUS_OK;
    }
    status = master_keys_open(options->archive_key_file, &keys, error);
    if (status != STATUS_OK) {
        return error_prefix(error, "--archive-key-file");
    }
    master_keys_close(keys);
    return STATUS_OK;
}

/* Turn off the archive and the mirror. A temporary member keeps neither, but often shares its
 * settings with the voters. */
static void ignore_archive(struct options *options)
{
    replace(&options->archive, "none");
    free(options->archive_key_file);
    options->archive_key_file = NULL;
    free(options->mirror);
    options->mirror = NULL;
}

static enum status check_archive(struct options *options, struct error *error)
{
    if (options->temporary) {
        ignore_archive(options);
    }
    if (archive_check(options->archive, error) != STATUS_OK) {
        return error_prefix(error, "--archive");
    }
    archive_look(options->archive, &options->warnings);
    if (options->mirror != NULL && mirror_check(options->mirror, error) != STATUS_OK) {
        return error_prefix(error, "--mirror");
    }
    return check_keys(options, error);
}

/* --- Checking the TLS certificate --- */

static enum status check_certificate(const struct options *options, struct error *error)
{
    return options->tls_certificate == NULL
               ? STATUS_OK
               : certificate_files_check(options->tls_certificate, options->tls_key, error);
}

/* --- Running all checks --- */

struct repair_options start_repair_options(const struct options *options)
{
    return (struct repair_options){.directory = options->data_directory,
                                   .name = options->name,
                                   .is_on = strcmp(options->repair, "on") == 0,
                                   .is_temporary = options->temporary};
}

/* If the next start will repair the directory, read @identity despite the damage marker, and
 * return true. This lets --check-config accept such a directory. */
static bool find_identity_before_repair(const struct options *options, struct identity *identity)
{
    const struct repair_options repair = start_repair_options(options);
    struct identity_cluster *cluster = memory_new(sizeof *cluster); /* Too large for the stack. */
    struct error why_not;
    const bool is_found = repair_is_next(&repair, NULL, &why_not) &&
                          identity_read(repair.directory, identity, cluster, NULL) == STATUS_OK;

    free(cluster);
    return is_found;
}

static enum status read_directory(struct options *options, struct identity *identity,
                                  struct error *error)
{
    bool is_marked;
    enum status status =
        temporary_check(options->data_directory, options->temporary, &is_marked, error);

    if (status != STATUS_OK || is_marked) {
        return status; /* Ignore the data that a temporary member has left behind. */
    }
    if (find_identity_before_repair(options, identity)) {
        return STATUS_OK;
    }
    status = identity_inspect(options->data_directory, options->name, identity, error);
    if (status != STATUS_PERMISSION) {
        return status;
    }
    buffer_append_format(&options->warnings,
                         "the current user cannot read the data directory: %s\n", error->text);
    return STATUS_OK;
}

static void warn_of_threads(struct options *options)
{
    if (options->api_threads > SERVER_MAX_THREADS) {
        buffer_append_format(&options->warnings, "--api-threads: only %u threads will be started\n",
                             SERVER_MAX_THREADS);
    }
}

enum status start_prepare(struct options *options, struct error *error)
{
    struct identity *identity = memory_new_zeroed(1, sizeof *identity);
    bool allows_remote = false;
    bool must_join = false;
    enum status status = check_archive(options, error);

    if (status == STATUS_OK) {
        status = check_certificate(options, error);
    }
    if (status == STATUS_OK) {
        status = check_ports(options, error);
    }
    if (status == STATUS_OK) {
        status = read_directory(options, identity, error);
    }
    if (status == STATUS_OK) {
        /* An invited node must join, even with --initial-cluster. The invitation satisfies the
         * encryption check, so a cluster that the node formed itself would have no key. */
        must_join = identity->stage == IDENTITY_EMPTY && options->invitation != NULL &&
                    options->join != NULL;
        status = read_rejoin(options, &must_join, error);
    }
    if (status == STATUS_OK) {
        status = encryption_prepare(options, identity, &allows_remote, error);
    }
    if (status == STATUS_OK) {
        status = settle_peer_address(options, identity, error);
    }
    if (must_join) {
        /* Drop --initial-cluster only now, because settle_peer_address() reads it. */
        ignore_initial_cluster(options);
    }
    if (status == STATUS_OK) {
        status = settle_api_address(options, identity, error);
    }
    if (status == STATUS_OK) {
        status = check_cluster(options, identity, allows_remote, error);
    }
    warn_of_threads(options);
    free(identity);
    return status;
}

bool start_exposes_api(const struct options *options)
{
    struct sockaddr_storage socket;
    struct address address;

    return parse(options->api_address, &address) &&
           address_resolve_blocking(&address, &socket, NULL) == STATUS_OK &&
           !address_is_loopback((const struct sockaddr *)&socket);
}
