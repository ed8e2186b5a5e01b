#include "raft/model/identity_json.h"

#include <stdlib.h>
#include <string.h>

#include <jansson.h>
#include <xxhash.h>

#include "base/core/check.h"
#include "base/text/hex.h"
#include "base/text/utf8.h"

/* --- Writing --- */

static json_t *member_to_json(const struct identity_member *member)
{
    char id[HEX_NUMBER_BYTES];

    hex_number(member->id, id);
    return json_pack("{s:s, s:s, s:s, s:s}", "id", id, "name", member->name, "peer_address",
                     member->peer_address, "api_address", member->api_address);
}

static const char *const role_names[] = {[NODE_ROLE_NONE] = "none",
                                         [NODE_ROLE_VOTER] = "voter",
                                         [NODE_ROLE_STANDBY] = "standby",
                                         [NODE_ROLE_SPARE] = "spare"};

static void find_checksum(const json_t *root, char checksum[HEX_NUMBER_BYTES])
{
    char *dumped = json_dumps(root, JSON_COMPACT | JSON_SORT_KEYS);

    CHECK(dumped != NULL);
    hex_number(XXH3_64bits(dumped, strlen(dumped)), checksum);
    free(dumped);
}

static void add_cluster(json_t *root, const struct identity_cluster *cluster)
{
    json_t *members = json_array();
    char checksum[HEX_NUMBER_BYTES];

    for (unsigned i = 0; i < cluster->n_members; i++) {
        const struct identity_peer *peer = &cluster->members[i];
        json_t *member = member_to_json(&peer->member);

        CHECK(json_object_set_new(member, "role", json_string(role_names[peer->role])) == 0);
        /* The version string comes from a peer. If it is not valid UTF-8, store it as unknown. */
        CHECK(json_object_set_new(member, "version",
                                  json_string(utf8_is_valid(slice_of_string(peer->version))
                                                  ? peer->version
                                                  : "")) == 0);
        CHECK(json_array_append_new(members, member) == 0);
    }
    CHECK(json_object_set_new(root, "level", json_integer(cluster->level)) == 0);
    CHECK(json_object_set_new(root, "requires_token", json_boolean(cluster->requires_token)) == 0);
    CHECK(json_object_set_new(root, "current_members", members) == 0);
    find_checksum(root, checksum);
    CHECK(json_object_set_new(root, "checksum", json_string(checksum)) == 0);
}

void identity_json_write(const struct identity *identity, const struct identity_cluster *cluster,
                         struct buffer *text)
{
    json_t *members = json_array();
    json_t *root;
    char *dumped;
    char id[HEX_NUMBER_BYTES];

    for (unsigned i = 0; i < identity->n_members; i++) {
        CHECK(json_array_append_new(members, member_to_json(&identity->members[i])) == 0);
    }
    hex_number(identity->id, id);
    root = json_pack("{s:i, s:s, s:s, s:s, s:b, s:b, s:b, s:o}", "format", IDENTITY_FORMAT,
                     "cluster_id", identity->cluster_id, "node_id", id, "name", identity->name,
                     "pending", identity->stage == IDENTITY_PENDING, "joining",
                     identity->is_joining, "has_log", identity->has_log, "members", members);
    CHECK(root != NULL);
    if (cluster->level != 0) {
        add_cluster(root, cluster);
    }
    dumped = json_dumps(root, JSON_INDENT(2));
    CHECK(dumped != NULL);
    buffer_append_string(text, dumped);
    buffer_append_byte(text, '\n');
    free(dumped);
    json_decref(root);
}

/* --- Reading --- */

static bool parse_id(const char *text, uint64_t *id)
{
    *id = hex_read_number(slice_of_string(text));
    return *id != 0;
}

static bool copy_text(const char *from, char *to, size_t size)
{
    size_t length = strlen(from);

    if (length >= size) {
        return false;
    }
    memcpy(to, from, length + 1);
    return true;
}

static bool member_from_json(json_t *value, struct identity_member *member)
{
    const char *id;
    const char *name;
    const char *peer_address;
    const char *api_address;

    return json_unpack(value, "{s:s, s:s, s:s, s:s}", "id", &id, "name", &name, "peer_address",
                       &peer_address, "api_address", &api_address) == 0 &&
           parse_id(id, &member->id) && copy_text(name, member->name, sizeof member->name) &&
           copy_text(peer_address, member->peer_address, sizeof member->peer_address) &&
           copy_text(api_address, member->api_address, sizeof member->api_address);
}

static bool identity_from_json(json_t *root, struct identity *identity)
{
    const char *cluster_id;
    const char *id;
    const char *name;
    json_t *members;
    int pending;
    int joining = 0; /* Optional: older versions did not write this field. */
    int has_log;

    if (json_unpack(root, "{s:s, s:s, s:s, s:b, s?b, s:b, s:o}", "cluster_id", &cluster_id,
                    "node_id", &id, "name", &name, "pending", &pending, "joining", &joining,
                    "has_log", &has_log, "members", &members) != 0 ||
        !json_is_array(members) || json_array_size(members) > LIMIT_MEMBERS ||
        strlen(cluster_id) != IDENTITY_CLUSTER_BYTES || !parse_id(id, &identity->id) ||
        !copy_text(name, identity->name, sizeof identity->name)) {
        return false;
    }
    memcpy(identity->cluster_id, cluster_id, IDENTITY_CLUSTER_BYTES + 1);
    identity->stage = pending ? IDENTITY_PENDING : IDENTITY_MEMBER;
    identity->is_joining = joining;
    identity->has_log = has_log;
    identity->n_members = (unsigned)json_array_size(members);
    for (unsigned i = 0; i < identity->n_members; i++) {
        if (!member_from_json(json_array_get(members, i), &identity->members[i])) {
            return false;
        }
    }
    return true;
}

static bool peer_from_json(json_t *value, struct identity_peer *peer)
{
    const char *role;
    const char *version;

    if (!member_from_json(value, &peer->member) ||
        json_unpack(value, "{s:s, s:s}", "role", &role, "version", &version) != 0) {
        return false;
    }
    for (enum node_role known = NODE_ROLE_NONE; known <= NODE_ROLE_SPARE; known++) {
        peer->role = strcmp(role, role_names[known]) == 0 ? known : peer->role;
    }
    return copy_text(version, peer->version, sizeof peer->version);
}

static bool cluster_from_json(json_t *root, struct identity_cluster *cluster)
{
    json_t *members;
    int level;
    int requires_token;

    if (json_unpack(root, "{s:i, s:b, s:o}", "level", &level, "requires_token", &requires_token,
                    "current_members", &members) != 0 ||
        level <= 0 || !json_is_array(members) || json_array_size(members) > LIMIT_MEMBERS) {
        return false;
    }
    cluster->level = (unsigned)level;
    cluster->requires_token = requires_token;
    cluster->n_members = (unsigned)json_array_size(members);
    for (unsigned i = 0; i < cluster->n_members; i++) {
        if (!peer_from_json(json_array_get(members, i), &cluster->members[i])) {
            return false;
        }
    }
    return true;
}

/* True if @root has the format with a checksum. Any of three keys shows that, so that damage to
 * one key's name cannot disable the check. */
static bool should_have_checksum(const json_t *root)
{
    return json_object_get(root, "checksum") != NULL || json_object_get(root, "level") != NULL ||
           json_object_get(root, "current_members") != NULL;
}

/* True if the "checksum" field matches the other fields. Removes that field from @root. */
static bool has_valid_checksum(json_t *root)
{
    const char *text = json_string_value(json_object_get(root, "checksum"));
    char stored[HEX_NUMBER_BYTES];
    char actual[HEX_NUMBER_BYTES];

    if (text == NULL || !copy_text(text, stored, sizeof stored)) {
        return false;
    }
    CHECK(json_object_del(root, "checksum") == 0);
    find_checksum(root, actual);
    return strcmp(stored, actual) == 0;
}

static enum status read_root(json_t *root, struct identity *identity,
                             struct identity_cluster *cluster, long long format)
{
    const bool has_cluster = should_have_checksum(root);

    if (has_cluster && !has_valid_checksum(root)) {
        return STATUS_CORRUPT;
    }
    if (format > IDENTITY_FORMAT) {
        return STATUS_UNSUPPORTED;
    }
    return format == IDENTITY_FORMAT && identity_from_json(root, identity) &&
                   (!has_cluster || cluster_from_json(root, cluster))
               ? STATUS_OK
               : STATUS_CORRUPT;
}

enum status identity_json_read(struct slice text, struct identity *identity,
                               struct identity_cluster *cluster, long long *format)
{
    json_t *root = json_loadb((const char *)text.data, text.size, JSON_REJECT_DUPLICATES, NULL);
    enum status status;

    memset(identity, 0, sizeof *identity);
    memset(cluster, 0, sizeof *cluster);
    *format = json_integer_value(json_object_get(root, "format"));
    status = read_root(root, identity, cluster, *format);
    json_decref(root);
    return status;
}
