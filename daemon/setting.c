#include "daemon/setting.h"

#include <ctype.h>
#include <stdio.h>
#include <stdlib.h>
#include <strings.h>

#include "base/core/check.h"
#include "base/core/memory.h"
#include "base/net/address.h"
#include "base/os/files.h"
#include "base/os/saved_text.h"
#include "base/text/grammar.h"
#include "base/text/quantity.h"
#include "base/text/suggestion.h"
#include "daemon/sentry/dsn.h"
#include "storage/schema/feature.h"

#define MAX_VALUE     4096
#define FIELD(member) offsetof(struct options, member)

static const struct setting settings[] = {
    {"name", SETTING_NAME, FIELD(name), NULL, 0, 0, 0, "NAME",
     "name of this node in the cluster (required)"},
    {"data-dir", SETTING_PATH, FIELD(data_directory), "/var/lib/holdfast", 0, 0, 0, "DIR",
     "directory for the log and the state; no other node may use it"},
    {"api-address", SETTING_ADDRESS, FIELD(api_address), "127.0.0.1:7080", 7080, 0, 0, "HOST:PORT",
     "address on which to serve clients"},
    {"api-advertise", SETTING_ADDRESS, FIELD(api_advertise), NULL, 7080, 0, 0, "HOST:PORT",
     "address at which others reach the API, if it is not --api-address"},
    {"peer-address", SETTING_ADDRESS, FIELD(peer_address), "127.0.0.1:7081", 7081, 0, 0,
     "HOST:PORT", "address on which to accept connections from other nodes"},
    {"peer-advertise", SETTING_ADDRESS, FIELD(peer_advertise), NULL, 7081, 0, 0, "HOST:PORT",
     "address at which the other nodes reach this one, if it is not --peer-address"},
    {"metrics-address", SETTING_ADDRESS, FIELD(metrics_address), NULL, 7082, 0, 0, "HOST:PORT",
     "additional address for /livez, /readyz and /metrics, served by a separate thread"},
    {"initial-cluster", SETTING_NODES, FIELD(initial_cluster), NULL, 0, 0, 0, "n1=HOST:PORT,n2=...",
     "forms a new cluster: all its nodes with their peer addresses"},
    {"join", SETTING_URLS, FIELD(join), NULL, 0, 0, 0, "URL,URL...",
     "joins an existing cluster: the API addresses of one or more of its members"},
    {"invitation", SETTING_TEXT, FIELD(invitation), NULL, 0, 0, 0, "TEXT",
     "with --join: what a member of an encrypted cluster gave for this node (holdfast member "
     "invite)"},
    {"replace-lost", SETTING_SWITCH, FIELD(replace_lost), "false", 0, 0, 0, NULL,
     "with --join: an empty node takes the place of the member with its name, if that was silent "
     "for --replace-lost-after and all other voters are healthy; only where nothing else can have "
     "the name"},
    {"replace-lost-after", SETTING_DURATION, FIELD(replace_lost_s), "30s", 5, 86400,
     QUANTITY_SECOND, "TIME",
     "silence after which a node with --replace-lost may take the place of a member (the leader's "
     "value counts)"},
    {"role", SETTING_WORD, FIELD(role), "auto", 0, 0, 0, "ROLE",
     "with --join: auto becomes a voter if the cluster needs one (--target-voters), standby never"},
    {"temporary", SETTING_SWITCH, FIELD(temporary), "false", 0, 0, 0, NULL,
     "with --join: a standby that starts empty, never votes, and leaves the cluster when it stops"},
    {"remove-temporary-after", SETTING_DURATION, FIELD(remove_temporary_s), "10m", 5, 86400,
     QUANTITY_SECOND, "TIME",
     "silence after which a temporary member is removed (the leader's value counts)"},
    {"zone", SETTING_NAME, FIELD(zone), NULL, 0, 0, 0, "ZONE",
     "failure zone of this node; new voters are spread over the zones"},
    {"target-voters", SETTING_COUNT, FIELD(target_voters), "3", 1, 7, 0, "N",
     "nodes that join become voters until there are N (3, 5 or 7; the same on all nodes)"},
    {"authority", SETTING_PATH, FIELD(authority), NULL, 0, 0, 0, "FILE",
     "key of the cluster, the same on all nodes, which encrypts its traffic (made by holdfast tls "
     "new) [DIR/authority.pem]"},
    {"allow-insecure-peers", SETTING_SWITCH, FIELD(allow_insecure_peers), "false", 0, 0, 0, NULL,
     "allows unencrypted connections between nodes on other addresses than loopback"},
    {"replace-dead-after", SETTING_DURATION, FIELD(replace_dead_s), "5m", 0, 1000000,
     QUANTITY_SECOND, "TIME",
     "silence after which a standby takes over the vote of a dead voter, as long as all other "
     "voters are healthy (0: never)"},
    {"api-threads", SETTING_COUNT, FIELD(api_threads), "0", 0, 256, 0, "N",
     "threads that serve clients, up to 64 (0: depends on the number of cores)"},
    {"max-connections", SETTING_COUNT, FIELD(max_connections), "65536", 1, 1000000, 0, "N",
     "maximum number of client connections"},
    {"client-rate", SETTING_COUNT, FIELD(client_rate), "0", 0, 1000000000, 0, "N",
     "requests per second that this node takes from one client, a token or an address; what comes "
     "beyond is answered with 429 (0: any number)"},
    {"idle-timeout", SETTING_DURATION, FIELD(idle_timeout_s), "3660s", 1, 1000000, QUANTITY_SECOND,
     "TIME", "time without a request after which the connection of a client is closed"},
    {"receive-timeout", SETTING_DURATION, FIELD(receive_timeout_s), "10s", 1, 3600, QUANTITY_SECOND,
     "TIME",
     "time in which a client must send the headers of a request, and after which its body must "
     "arrive at 4 KiB/s"},
    {"send-timeout", SETTING_DURATION, FIELD(send_timeout_s), "30s", 1, 3600, QUANTITY_SECOND,
     "TIME", "time after which a client that reads nothing of a response is disconnected"},
    {"slow-request", SETTING_DURATION, FIELD(slow_request_ms), "500ms", 1, 3600000, QUANTITY_MS,
     "TIME",
     "requests that take longer are logged with what they waited for, except streams and long "
     "polls"},
    {"shutdown-delay", SETTING_DURATION, FIELD(shutdown_delay_s), "0", 0, 3600, QUANTITY_SECOND,
     "TIME",
     "time for which the node still serves after SIGTERM, while /readyz tells balancers to use the "
     "others; a second SIGTERM ends it at once"},
    {"console", SETTING_WORD, FIELD(console), "on", 0, 0, 0, "on|off",
     "whether to serve the web console at /ui/"},
    {"cors-origin", SETTING_TEXT, FIELD(cors_origin), NULL, 0, 0, 0, "ORIGIN,...",
     "pages of these origins may read the API in a browser, such as https://app.example.com (*: "
     "all "
     "pages)"},
    {"proxies", SETTING_TEXT, FIELD(proxies), NULL, 0, 0, 0, "ADDRESS,...",
     "balancers that end https for this node, such as 10.0.0.5 or 10.1.0.0/16: tokens are taken "
     "from "
     "them without encryption"},
    {"tls-cert", SETTING_PATH, FIELD(tls_certificate), NULL, 0, 0, 0, "FILE",
     "certificate for clients that use https:// and a name in it, followed by those that signed it "
     "(PEM)"},
    {"tls-key", SETTING_PATH, FIELD(tls_key), NULL, 0, 0, 0, "FILE",
     "private key of --tls-cert (PEM, without a password)"},
    {"tls-names", SETTING_TEXT, FIELD(tls_names), NULL, 0, 0, 0, "NAME,...",
     "further addresses and names for the certificates that the cluster signs: those of a TCP "
     "balancer or NAT, and names without a dot"},
    {"reload-interval", SETTING_DURATION, FIELD(reload_interval_s), "10s", 1, 10, QUANTITY_SECOND,
     "TIME", "interval at which the files of --authority, --tls-cert and --tls-key are read again"},
    {"election-timeout", SETTING_DURATION, FIELD(election_timeout_ms), "150ms", 50, 60000,
     QUANTITY_MS, "TIME",
     "time without a sign of the leader after which another node stands for election"},
    {"heartbeat", SETTING_DURATION, FIELD(heartbeat_ms), "30ms", 5, 10000, QUANTITY_MS, "TIME",
     "interval at which an idle leader shows that it is alive"},
    {"checkpoint-size", SETTING_SIZE, FIELD(checkpoint_bytes), "64M", 1u << 20, 64u << 20, 0,
     "SIZE",
     "amount of the Raft log between two checkpoints, and kept after one; less saves memory, but a "
     "member that was away needs the whole state sooner"},
    {"free-disk-floor", SETTING_SIZE, FIELD(free_disk_floor_bytes), "256M", 16u << 20, UINT64_MAX,
     0, "SIZE", "free disk space below which writes that add data are refused"},
    {"scrub-interval", SETTING_DURATION, FIELD(scrub_interval_s), "1h", 0, 2592000, QUANTITY_SECOND,
     "TIME", "interval at which the whole state on disk is read and checked (0: never)"},
    {"archive", SETTING_TEXT, FIELD(archive), "local", 0, 0, 0, "URL,URL...",
     "repositories to archive to: local (DIR/archive), file:///DIR, s3://BUCKET/..., "
     "postgres://...; or none"},
    {"archive-key-file", SETTING_PATH, FIELD(archive_key_file), NULL, 0, 0, 0, "FILE",
     "file with lines NAME HEX: the first key encrypts the archive, every key can decrypt it"},
    {"archive-interval", SETTING_DURATION, FIELD(archive_interval_s), "10s", 1, 3600,
     QUANTITY_SECOND, "TIME", "time after which a write is archived at the latest"},
    {"archive-full-interval", SETTING_DURATION, FIELD(archive_full_interval_s), "1d", 60, 2592000,
     QUANTITY_SECOND, "TIME", "interval at which a full backup is made at the latest"},
    {"archive-retention", SETTING_DURATION, FIELD(archive_retention_days), "30d", 1, 3650,
     QUANTITY_DAY, "TIME", "time of which every point can be restored, in whole days"},
    {"archive-local-space", SETTING_SIZE, FIELD(archive_local_bytes), "10G", 0, UINT64_MAX, 0,
     "SIZE",
     "maximum size of DIR/archive, beyond which the oldest backups are removed (0: no maximum)"},
    {"mirror", SETTING_TEXT, FIELD(mirror), NULL, 0, 0, 0, "URL",
     "database in which to keep the state as SQL tables: "
     "postgres://USER@HOST/DB?schema=NAME&reader=ROLE"},
    {"transfer-rate", SETTING_SIZE, FIELD(transfer_rate_bytes), "64M", 64u << 10, 1ull << 40, 0,
     "SIZE",
     "maximum rate per second at which the state is read for snapshots, and sent to other members"},
    {"feature-level", SETTING_COUNT, FIELD(feature_level), "0", 0, FEATURE_LEVEL, 0, "N",
     "keeps the cluster at this feature level, so that you can go back to an earlier version (0: "
     "no)"},
    {"feature-delay", SETTING_DURATION, FIELD(feature_delay_s), "0", 0, 31536000, QUANTITY_SECOND,
     "TIME",
     "time for which all members must have known new features before the cluster uses them, so "
     "that "
     "you can go back to an earlier version until then (the leader's value counts)"},
    {"sentry-dsn", SETTING_DSN, FIELD(sentry_dsn), NULL, 0, 0, 0, "DSN",
     "Sentry project to which errors and crashes are reported: https://KEY@HOST/PROJECT_ID"},
    {"sentry-environment", SETTING_TEXT, FIELD(sentry_environment), "production", 0, 0, 0, "NAME",
     "environment of the events that are sent to Sentry"},
    {"log-level", SETTING_LEVEL, FIELD(log_level), "info", 0, 0, 0, "LEVEL",
     "error, warn, info or debug"},
    {"log-format", SETTING_FORMAT, FIELD(log_format), "auto", 0, 0, 0, "FORMAT",
     "text, json, ecs (Elastic Common Schema), or auto: text on a terminal, json elsewhere"},
};

#define N_SETTINGS (sizeof settings / sizeof settings[0])

_Static_assert(N_SETTINGS <= SETTINGS_MAX, "the callers' tables are too small");

/* --- Finding them --- */

const struct setting *setting_at(size_t i)
{
    return i < N_SETTINGS ? &settings[i] : NULL;
}

static bool is_called(const struct setting *setting, struct slice name)
{
    if (strlen(setting->name) != name.size) {
        return false;
    }
    for (size_t i = 0; i < name.size; i++) {
        int c = name.data[i] == '_' ? '-' : tolower(name.data[i]);

        if (c != setting->name[i]) {
            return false;
        }
    }
    return true;
}

const struct setting *setting_find(struct slice name)
{
    for (size_t i = 0; i < N_SETTINGS; i++) {
        if (is_called(&settings[i], name)) {
            return &settings[i];
        }
    }
    return NULL;
}

const char *setting_suggest(struct slice name)
{
    static const char prefix[] = SETTING_PREFIX;
    struct suggestion suggestion;

    if (name.size > strlen(prefix) &&
        strncasecmp((const char *)name.data, prefix, strlen(prefix)) == 0) {
        name = slice_from(name, strlen(prefix));
    }
    suggestion_start(&suggestion, name);
    for (size_t i = 0; i < N_SETTINGS; i++) {
        suggestion_consider(&suggestion, settings[i].name);
    }
    return suggestion_best(&suggestion);
}

/* --- Their values --- */

static void replace_text(char **place, const char *text)
{
    char *copy = memory_copy_string(text);

    free(*place);
    *place = copy;
}

static enum status set_word(char **place, const char *text)
{
    replace_text(place, text);
    for (char *c = *place; *c != '\0'; c++) {
        *c = (char)tolower((unsigned char)*c);
    }
    return STATUS_OK;
}

/* The process may change its directory, and others are told of it. */
static enum status set_path(char **place, const char *text, struct error *error)
{
    char *absolute;
    enum status status;

    if (text[0] == '~' && (text[1] == '/' || text[1] == '\0')) {
        return error_set(
            error, STATUS_INVALID,
            "\"%s\": only a shell knows what \"~\" stands for, so write the whole path", text);
    }
    status = files_absolute(text, &absolute, error);
    if (status == STATUS_OK) {
        free(*place);
        *place = absolute;
    }
    return status;
}

static enum status set_name(char **place, const char *text, struct error *error)
{
    if (!grammar_is_node_name(slice_of_string(text))) {
        return error_set(error, STATUS_INVALID,
                         "\"%s\" is not a valid name: use 1 to %u letters, digits, \"-\", \"_\" or "
                         "\".\", and begin with a letter or digit",
                         text, LIMIT_NAME_BYTES);
    }
    replace_text(place, text);
    return STATUS_OK;
}

/* @default_port is put where there is none. */
static enum status set_address(char **place, const char *text, uint16_t default_port,
                               struct error *error)
{
    struct address address;
    char whole[LIMIT_ADDRESS_BYTES + 1];
    enum status status =
        address_parse(slice_of_string(text), ADDRESS_LISTEN, default_port, &address, error);

    if (status == STATUS_OK) {
        replace_text(place, address_format(&address, whole));
    }
    return status;
}

/* The list is kept as it is given, once it is known to be one. */
static enum status set_urls(char **place, const char *text, struct error *error)
{
    struct address ignored[LIMIT_JOIN_ADDRESSES];
    size_t n = 0;
    enum status status = address_parse_urls(text, ignored, LIMIT_JOIN_ADDRESSES, &n, error);

    if (status == STATUS_OK) {
        replace_text(place, text);
    }
    return status;
}

/* A DSN is often pasted with the quotation marks of a code sample. */
static enum status set_dsn(char **place, const char *text, struct error *error)
{
    char *unquoted = saved_text_unquote(text);
    struct slice value = slice_trim(slice_of_string(unquoted));
    enum status status = STATUS_OK;
    struct dsn ignored;

    memmove(unquoted, value.data, value.size);
    unquoted[value.size] = '\0';
    if (value.size == 0) {
        free(*place);
        *place = NULL;
    } else if ((status = dsn_parse(unquoted, &ignored, error)) == STATUS_OK) {
        replace_text(place, unquoted);
    }
    free(unquoted);
    return status;
}

static enum status refuse_range(const struct setting *setting, const char *text,
                                struct error *error)
{
    char least[QUANTITY_TEXT_BYTES];
    char most[QUANTITY_TEXT_BYTES];

    if (setting->kind == SETTING_DURATION) {
        (void)quantity_format_duration(setting->least * setting->unit_ms, least);
        (void)quantity_format_duration(setting->most * setting->unit_ms, most);
    } else if (setting->kind == SETTING_SIZE) {
        (void)quantity_format_size(setting->least, least);
        (void)quantity_format_size(setting->most, most);
    } else {
        (void)snprintf(least, sizeof least, "%llu", (unsigned long long)setting->least);
        (void)snprintf(most, sizeof most, "%llu", (unsigned long long)setting->most);
    }
    return setting->most == UINT64_MAX
               ? error_set(error, STATUS_INVALID, "%s is out of range (at least %s)", text, least)
               : error_set(error, STATUS_INVALID, "%s is out of range (%s to %s)", text, least,
                           most);
}

static enum status set_quantity(uint64_t *place, const struct setting *setting, const char *text,
                                struct error *error)
{
    const char *expected = "a number";
    uint64_t value = 0;
    enum status status;

    if (setting->kind == SETTING_DURATION) {
        expected = QUANTITY_TIMES;
        status = quantity_parse_duration(text, setting->unit_ms, &value);
    } else if (setting->kind == SETTING_SIZE) {
        expected = QUANTITY_SIZES;
        status = quantity_parse_size(text, &value);
    } else {
        status = quantity_parse_count(text, &value);
    }
    if (status == STATUS_INVALID) {
        return error_set(error, status, "\"%s\" is not %s", text, expected);
    }
    if (status == STATUS_OK && setting->kind == SETTING_DURATION) {
        if (value % setting->unit_ms != 0) {
            return error_set(error, STATUS_INVALID, "%s is not a whole number of %s", text,
                             setting->unit_ms == QUANTITY_DAY ? "days" : "seconds");
        }
        value /= setting->unit_ms;
    }
    if (status != STATUS_OK || value < setting->least || value > setting->most) {
        return refuse_range(setting, text, error);
    }
    *place = value;
    return STATUS_OK;
}

static enum status set_switch(bool *place, const char *text, struct error *error)
{
    static const char *const names[][2] = {
        {"false", "true"}, {"no", "yes"}, {"off", "on"}, {"0", "1"}};

    for (size_t i = 0; i < sizeof names / sizeof names[0]; i++) {
        if (strcasecmp(text, names[i][0]) == 0 || strcasecmp(text, names[i][1]) == 0) {
            *place = strcasecmp(text, names[i][1]) == 0;
            return STATUS_OK;
        }
    }
    return error_set(error, STATUS_INVALID, "\"%s\" is neither true nor false", text);
}

static enum status set_format(enum log_format *place, const char *text, struct error *error)
{
    static const char *const names[] = {[LOG_FORMAT_AUTO] = "auto",
                                        [LOG_FORMAT_TEXT] = "text",
                                        [LOG_FORMAT_JSON] = "json",
                                        [LOG_FORMAT_ECS] = "ecs"};

    for (int i = LOG_FORMAT_AUTO; i <= LOG_FORMAT_ECS; i++) {
        if (strcasecmp(text, names[i]) == 0) {
            *place = (enum log_format)i;
            return STATUS_OK;
        }
    }
    return error_set(error, STATUS_INVALID, "\"%s\" is not auto, text, json or ecs", text);
}

static enum status set_trimmed(const struct setting *setting, void *place, const char *text,
                               struct error *error)
{
    switch (setting->kind) {
    case SETTING_TEXT:
    case SETTING_NODES:
        replace_text(place, text);
        return STATUS_OK;
    case SETTING_WORD:
        return set_word(place, text);
    case SETTING_PATH:
        return set_path(place, text, error);
    case SETTING_NAME:
        return set_name(place, text, error);
    case SETTING_ADDRESS:
        return set_address(place, text, (uint16_t)setting->least, error);
    case SETTING_DSN:
        return set_dsn(place, text, error);
    case SETTING_URLS:
        return set_urls(place, text, error);
    case SETTING_COUNT:
    case SETTING_DURATION:
    case SETTING_SIZE:
        return set_quantity(place, setting, text, error);
    case SETTING_SWITCH:
        return set_switch(place, text, error);
    case SETTING_LEVEL:
        return log_level_parse(text, place) == STATUS_OK
                   ? STATUS_OK
                   : error_set(error, STATUS_INVALID, "\"%s\" is not error, warn, info or debug",
                               text);
    case SETTING_FORMAT:
        return set_format(place, text, error);
    }
    CHECK(setting->kind <= SETTING_FORMAT);
    return STATUS_INVALID;
}

/* Does a blank at the end belong to the value? What a file or variable has of a line's end never
 * does. */
static bool is_around(const struct setting *setting, char c)
{
    return c == '\r' || c == '\n' || (setting->kind != SETTING_PATH && (c == ' ' || c == '\t'));
}

enum status setting_set(const struct setting *setting, struct options *options, const char *text,
                        struct error *error)
{
    size_t size = strlen(text);
    char trimmed[MAX_VALUE + 1];

    if (size > MAX_VALUE) {
        return error_set(error, STATUS_INVALID, "the value is longer than %d bytes", MAX_VALUE);
    }
    while (size > 0 && is_around(setting, text[0])) {
        text++;
        size--;
    }
    while (size > 0 && is_around(setting, text[size - 1])) {
        size--;
    }
    if (size == 0 && setting->kind != SETTING_DSN) {
        return error_set(error, STATUS_INVALID, "the value is empty");
    }
    memcpy(trimmed, text, size);
    trimmed[size] = '\0';
    return set_trimmed(setting, (char *)options + setting->offset, trimmed, error);
}

void setting_clear(const struct setting *setting, struct options *options)
{
    char **text;

    if (setting->kind <= SETTING_URLS) { /* Those that are text. */
        text = (char **)(void *)((char *)options + setting->offset);
        free(*text);
        *text = NULL;
    }
}
