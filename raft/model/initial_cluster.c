#include "raft/model/initial_cluster.h"

#include <string.h>

#include "base/core/check.h"
#include "base/net/address.h"
#include "base/text/grammar.h"
#include "base/text/word_list.h"

/* --- Reading --- */

static enum status not_named(struct slice text, struct error *error)
{
    return error_set(error, STATUS_INVALID, "initial cluster: \"%.*s\" is not NAME=HOST:PORT",
                     (int)(text.size < LIMIT_ADDRESS_BYTES ? text.size : LIMIT_ADDRESS_BYTES),
                     (const char *)text.data);
}

/* Consume one "NAME=HOST:PORT" from @list, which must not be empty. Blanks around "=" are
 * allowed. The address is normalized, so that all nodes store the same string. */
static enum status take_node(struct slice *list, struct listed_node *node, struct error *error)
{
    struct slice rest = *list;
    const uint8_t *equals = memchr(list->data, '=', list->size);
    const size_t n_before = equals == NULL ? 0 : (size_t)(equals - list->data);
    struct slice before = slice_of(list->data, n_before);
    struct slice name;
    struct slice ignored;
    struct slice text;
    struct address address;

    if (!word_list_next(&before, &name) || word_list_next(&before, &ignored) ||
        !grammar_is_node_name(name)) {
        (void)word_list_next(&rest, &text); /* Succeeds, because @list is not empty. */
        return not_named(text, error);
    }
    memcpy(node->name, name.data, name.size);
    node->name[name.size] = '\0';
    rest = slice_from(*list, n_before + 1);
    (void)word_list_next(&rest, &text); /* A missing word leaves @text empty, which fails below. */
    if (address_parse(text, ADDRESS_REMOTE, 0, &address, error) != STATUS_OK) {
        return error_prefix(error, "initial cluster");
    }
    (void)address_format(&address, node->peer_address);
    *list = rest;
    return STATUS_OK;
}

static enum status refuse_double(const struct initial_cluster *cluster,
                                 const struct listed_node *node, struct error *error)
{
    for (unsigned i = 0; i < cluster->n; i++) {
        const struct listed_node *other = &cluster->nodes[i];

        if (strcmp(other->name, node->name) == 0 ||
            strcmp(other->peer_address, node->peer_address) == 0) {
            return error_set(error, STATUS_INVALID,
                             "initial cluster: %s=%s and %s=%s have the same name or address",
                             other->name, other->peer_address, node->name, node->peer_address);
        }
    }
    return STATUS_OK;
}

/* True if there is another word in @list. */
static bool has_more(struct slice list)
{
    struct slice word;

    return word_list_next(&list, &word);
}

/* Reject empty entries. They suggest that a template left out a node, which the new cluster
 * would then lack permanently. */
static enum status refuse_gaps(struct slice list, struct error *error)
{
    bool is_after_comma = true;

    for (size_t i = 0; i <= list.size; i++) {
        bool is_comma = i == list.size || list.data[i] == ',';

        if (is_comma && is_after_comma) {
            return error_set(error, STATUS_INVALID,
                             "initial cluster: empty entry before or after a comma");
        }
        if (is_comma || !word_list_is_blank(list.data[i])) {
            is_after_comma = is_comma;
        }
    }
    return STATUS_OK;
}

enum status initial_cluster_parse(const char *list, struct initial_cluster *cluster,
                                  struct error *error)
{
    struct slice rest = slice_of_string(list);

    cluster->n = 0;
    if (!has_more(rest)) {
        return error_set(error, STATUS_INVALID, "the initial cluster is empty");
    }
    if (refuse_gaps(rest, error) != STATUS_OK) {
        return STATUS_INVALID;
    }
    for (; has_more(rest); cluster->n++) {
        struct listed_node *node = &cluster->nodes[cluster->n];
        enum status status;

        if (cluster->n == LIMIT_MEMBERS) {
            return error_set(error, STATUS_INVALID, "initial cluster: more than %u nodes",
                             LIMIT_MEMBERS);
        }
        status = take_node(&rest, node, error);
        if (status == STATUS_OK) {
            status = refuse_double(cluster, node, error);
        }
        if (status != STATUS_OK) {
            return status;
        }
    }
    return STATUS_OK;
}

/* --- Looking up and checking nodes --- */

static const struct listed_node *find(const struct initial_cluster *cluster, const char *name)
{
    for (unsigned i = 0; i < cluster->n; i++) {
        if (strcmp(cluster->nodes[i].name, name) == 0) {
            return &cluster->nodes[i];
        }
    }
    return NULL;
}

enum status initial_cluster_find_self(const struct initial_cluster *cluster, const char *name,
                                      const char *peer_address, unsigned *self, struct error *error)
{
    const struct listed_node *found = find(cluster, name);

    if (found == NULL) {
        return error_set(error, STATUS_INVALID,
                         "the initial cluster does not list this node, \"%s\"", name);
    }
    if (strcmp(found->peer_address, peer_address) != 0) {
        return error_set(error, STATUS_INVALID,
                         "the initial cluster lists this node as %s=%s, but its peer address is "
                         "%s: the two must match",
                         name, found->peer_address, peer_address);
    }
    *self = (unsigned)(found - cluster->nodes);
    return STATUS_OK;
}

enum status initial_cluster_find_address(const char *list, const char *name,
                                         char peer_address[LIMIT_ADDRESS_BYTES + 1],
                                         struct error *error)
{
    struct initial_cluster cluster;
    enum status status = initial_cluster_parse(list, &cluster, error);
    const struct listed_node *found;

    if (status != STATUS_OK) {
        return status;
    }
    found = find(&cluster, name);
    if (found == NULL) {
        return STATUS_NOT_FOUND;
    }
    memcpy(peer_address, found->peer_address, sizeof found->peer_address);
    return STATUS_OK;
}

/* Reject non-loopback IP addresses. Host names are checked later, when connecting to them. */
static enum status check_network(const struct initial_cluster *cluster, unsigned self,
                                 struct error *error)
{
    for (unsigned i = 0; i < cluster->n; i++) {
        const char *peer_address = cluster->nodes[i].peer_address;
        struct sockaddr_storage socket;
        struct address address;

        if (i == self) {
            continue; /* For this node, the listen address is checked instead. */
        }
        CHECK(address_parse(slice_of_string(peer_address), ADDRESS_REMOTE, 0, &address, NULL) ==
              STATUS_OK);
        if (address_is_literal(&address, &socket) &&
            !address_is_loopback((const struct sockaddr *)&socket)) {
            return error_set(error, STATUS_PERMISSION,
                             "initial cluster: %s is not on this machine, and connections between "
                             "nodes are not encrypted: set --allow-insecure-peers if you trust the "
                             "network",
                             peer_address);
        }
    }
    return STATUS_OK;
}

enum status initial_cluster_check(const char *list, const char *name, const char *peer_address,
                                  bool allow_insecure, struct error *error)
{
    struct initial_cluster cluster;
    unsigned self = 0;
    enum status status = initial_cluster_parse(list, &cluster, error);

    if (status == STATUS_OK) {
        status = initial_cluster_find_self(&cluster, name, peer_address, &self, error);
    }
    if (status == STATUS_OK && !allow_insecure) {
        status = check_network(&cluster, self, error);
    }
    return status;
}

/* --- Comparing the list with the known members --- */

/* Count the @members that are listed with the same name and address, and those with that name. */
static void count_members(const struct initial_cluster *cluster,
                          const struct identity_member *members, unsigned n_members,
                          unsigned *n_same, unsigned *n_same_name)
{
    *n_same = 0;
    *n_same_name = 0;
    for (unsigned i = 0; i < n_members; i++) {
        const struct listed_node *found = find(cluster, members[i].name);

        if (found != NULL) {
            ++*n_same_name;
            *n_same += strcmp(found->peer_address, members[i].peer_address) == 0;
        }
    }
}

bool initial_cluster_is_alone(const char *list, const char *name)
{
    struct initial_cluster cluster;

    return list != NULL && initial_cluster_parse(list, &cluster, NULL) == STATUS_OK &&
           cluster.n == 1 && strcmp(cluster.nodes[0].name, name) == 0;
}

bool initial_cluster_is(const struct initial_cluster *cluster,
                        const struct identity_member *members, unsigned n_members)
{
    unsigned n_same;
    unsigned n_same_name;

    count_members(cluster, members, n_members, &n_same, &n_same_name);
    return n_same == cluster->n && n_same == n_members;
}

enum status initial_cluster_compare(const char *list, const struct identity_member *members,
                                    unsigned n_members, enum initial_cluster_fit *fit,
                                    struct error *error)
{
    struct initial_cluster cluster;
    unsigned n_same;
    unsigned n_same_name;
    enum status status = initial_cluster_parse(list, &cluster, error);

    if (status != STATUS_OK) {
        return status;
    }
    count_members(&cluster, members, n_members, &n_same, &n_same_name);
    /* The same names with one unchanged address are enough for a match, because addresses may
     * have changed since the cluster formed. Names never change. */
    if (n_same_name == cluster.n && cluster.n == n_members && n_same > 0) {
        *fit = INITIAL_CLUSTER_SAME;
    } else if (n_same > 0 || n_members == 0 || n_same_name > n_members / 2) {
        *fit = INITIAL_CLUSTER_DIFFERS;
    } else {
        *fit = INITIAL_CLUSTER_FOREIGN;
    }
    return STATUS_OK;
}
