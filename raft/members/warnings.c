#include "raft/members/warnings.h"

#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/core/memory.h"
#include "base/os/log.h"
#include "raft/members/lag.h"
#include "raft/members/writers.h"
#include "raft/model/member_name.h"

/* Minimum outage that causes a warning, so that an ordinary restart or election causes none. */
#define PATIENCE_MS 5000u
#define MIB         (1u << 20)

struct search {
    const struct node_status *status;
    struct warning *list;
    unsigned n;
    bool has_majority; /* This node is in contact with a majority of the voters. */
};

__attribute__((format(printf, 4, 5))) static void add(struct search *search, enum warning_kind kind,
                                                      uint64_t member, const char *format, ...)
{
    struct warning *warning = &search->list[search->n++];
    va_list arguments;

    warning->kind = kind;
    warning->member = member;
    va_start(arguments, format);
    (void)vsnprintf(warning->text, sizeof warning->text, format, arguments); /* Truncation is OK. */
    va_end(arguments);
}

/* --- Members --- */

static const char *name_of(const struct node_member *member, char text[MEMBER_NAME_BYTES])
{
    return member->name[0] != '\0' ? member->name : member_name(member->id, text);
}

static bool is_silent(const struct node_status *status, const struct node_member *member)
{
    return member->id != status->id && node_member_silent_ms(member) >= PATIENCE_MS;
}

static const char *own_address(const struct node_status *status)
{
    for (unsigned i = 0; i < status->n_members; i++) {
        if (status->members[i].id == status->id) {
            return status->members[i].peer_address;
        }
    }
    return "";
}

static bool has_moved(const struct node_status *status)
{
    return status->peer_address[0] != '\0' && own_address(status)[0] != '\0' &&
           strcmp(status->peer_address, own_address(status)) != 0;
}

/* The standby that will automatically replace the voter @dead, as in membership_find_dead().
 * Returns NULL if there is none, so that an operator must act. */
static const struct node_member *find_successor(const struct node_status *status,
                                                const struct node_member *dead)
{
    const struct node_member *successor = NULL;

    for (unsigned i = 0; i < status->n_members; i++) {
        const struct node_member *member = &status->members[i];

        if (member->role == NODE_ROLE_VOTER && member != dead && is_silent(status, member)) {
            return NULL;
        }
        if (member->role == NODE_ROLE_STANDBY && member->wanted == MEMBER_AUTO && member->healthy &&
            !member->needs_state) {
            successor = member;
        }
    }
    return status->replace_dead_ms > 0 ? successor : NULL;
}

static void look_at_dead_voter(struct search *search, const struct node_member *member)
{
    const struct node_member *successor = find_successor(search->status, member);
    const char *name = name_of(member, (char[MEMBER_NAME_BYTES]){0});
    uint64_t silent_s = node_member_silent_ms(member) / 1000;
    const char *disk = member->is_short_of_disk ? "; its disk was nearly full" : "";

    if (!search->has_majority && has_moved(search->status)) {
        add(search, WARNING_SILENT, member->id, "%s has not been seen at %s for %" PRIu64 " s",
            name, member->peer_address, silent_s);
    } else if (!search->has_majority) {
        add(search, WARNING_SILENT, member->id,
            "%s has not been seen for %" PRIu64 " s: restart it%s", name, silent_s, disk);
    } else if (successor != NULL) {
        add(search, WARNING_SILENT, member->id,
            "%s has not been seen for %" PRIu64
            " s, so the cluster tolerates one failure fewer: restart it, or %s will replace it "
            "after %" PRIu64 " s%s",
            name, silent_s, name_of(successor, (char[MEMBER_NAME_BYTES]){0}),
            search->status->replace_dead_ms / 1000, disk);
    } else {
        add(search, WARNING_SILENT, member->id,
            "%s has not been seen for %" PRIu64
            " s, so the cluster tolerates one failure fewer: restart it or, if it is permanently "
            "lost, remove it (holdfast member remove %s) and add another node%s",
            name, silent_s, name, disk);
    }
}

static void look_at_silence(struct search *search, const struct node_member *member)
{
    const struct node_status *status = search->status;
    const char *name = name_of(member, (char[MEMBER_NAME_BYTES]){0});
    uint64_t silent_s = node_member_silent_ms(member) / 1000;

    if (member->unreached_ms == 0) {
        add(search, WARNING_SILENT, member->id,
            "%s is reachable, but has not contacted this node for %" PRIu64
            " s: check that it can reach this node's peer address %s",
            name, silent_s, own_address(status));
    } else if (member->role == NODE_ROLE_VOTER) {
        look_at_dead_voter(search, member);
    } else {
        add(search, WARNING_SILENT, member->id, "%s has not been seen for %" PRIu64 " s", name,
            silent_s);
    }
}

/* Warn of a member's low disk space. The alarm stays on until the free space is 25% above
 * --free-disk-floor (agreement_watch.c), so the message may name that higher threshold. */
static void look_at_disk(struct search *search, const struct node_member *member)
{
    uint64_t floor = search->status->free_disk_floor_bytes;
    uint64_t wanted = member->free_disk_bytes < floor ? floor : floor + floor / 4;
    const char *name = name_of(member, (char[MEMBER_NAME_BYTES]){0});
    const char *effect = member->role == NODE_ROLE_VOTER
                             ? ": the cluster rejects writes that add data"
                             : ", and may exit when its disk is full";

    if (member->free_disk_bytes < wanted) {
        add(search, WARNING_DISK, member->id,
            "%s has %" PRIu64 " MiB free, less than %" PRIu64 " MiB%s", name,
            member->free_disk_bytes / MIB, wanted / MIB, effect);
    } else {
        add(search, WARNING_DISK, member->id,
            "%s has %" PRIu64 " MiB free, less than its --free-disk-floor%s", name,
            member->free_disk_bytes / MIB, effect);
    }
}

static void look_at_member(struct search *search, const struct node_member *member)
{
    if (member->is_leaving || (member->is_temporary && is_silent(search->status, member))) {
        return; /* No warning: the member is about to be removed. */
    }
    /* Check divergence first: the warning for silence advises a restart, which would not help. */
    if (member->trouble.has_diverged) {
        add(search, WARNING_DIVERGED, member->id,
            "%s has another history, and may have the only copy of acknowledged writes. Save its "
            "directory, then replace it, or recover it instead of this cluster (holdfast recover)",
            name_of(member, (char[MEMBER_NAME_BYTES]){0}));
        return;
    }
    if (is_silent(search->status, member)) {
        look_at_silence(search, member);
        return;
    }
    if (member->has_copy) {
        add(search, WARNING_COPY, member->id,
            "a second process with a copy of the data directory of %s was refused: stop it for "
            "good, because it could lose acknowledged writes if it starts while the member is down",
            name_of(member, (char[MEMBER_NAME_BYTES]){0}));
    }
    if (member->unreached_ms >= PATIENCE_MS) {
        add(search, WARNING_UNREACHED, member->id,
            "%s is sending messages, but is unreachable at its peer address %s: check the address "
            "and the firewall",
            name_of(member, (char[MEMBER_NAME_BYTES]){0}), member->peer_address);
    }
    if (member->is_short_of_disk) {
        look_at_disk(search, member);
    }
    if (member->needs_state && member->receiving.is_falling_behind) {
        add(search, WARNING_FALLS_BEHIND, member->id,
            "%s is catching up more slowly than clients write, and is %" PRIu64
            " entries behind: reduce the write load, or give it a faster disk or CPU",
            name_of(member, (char[MEMBER_NAME_BYTES]){0}), member->receiving.missing_steps);
    }
    if (!member->needs_state && member->role != NODE_ROLE_SPARE &&
        member->lag_ms >= LAG_WARNING_MS) {
        add(search, WARNING_LAGS, member->id,
            "%s is %" PRIu64 " s behind, and lacks %" PRIu64
            " committed %s: check its network, disk and CPU",
            name_of(member, (char[MEMBER_NAME_BYTES]){0}), member->lag_ms / 1000, member->lag,
            member->lag == 1 ? "entry" : "entries");
    }
    if (search->status->has_authority && member->link == NODE_LINK_PLAIN) {
        add(search, WARNING_PLAIN, member->id,
            "the connection to %s is not encrypted: copy authority.pem to its data directory",
            name_of(member, (char[MEMBER_NAME_BYTES]){0}));
    }
}

/* --- Warnings about the cluster and its members --- */

/* Append a name to the list in @text, if there is room. */
static void append_name(char *text, size_t size, const char *name)
{
    size_t used = strlen(text);

    (void)snprintf(text + used, size - used, "%s%s", used == 0 ? "" : ", ",
                   name); /* Truncation is OK. */
}

static void look_at_voters(struct search *search)
{
    const struct node_status *status = search->status;
    char missing[ERROR_MAX_TEXT / 2] = "";
    unsigned n_voters = 0;
    unsigned n_heard = 0;

    for (unsigned i = 0; i < status->n_members; i++) {
        const struct node_member *member = &status->members[i];

        if (member->role != NODE_ROLE_VOTER) {
            continue;
        }
        n_voters++;
        if (is_silent(status, member)) {
            append_name(missing, sizeof missing, name_of(member, (char[MEMBER_NAME_BYTES]){0}));
        } else {
            n_heard++;
        }
    }
    search->has_majority = n_heard > n_voters / 2;
    if (n_voters > 0 && !search->has_majority && has_moved(status)) {
        add(search, WARNING_NO_MAJORITY, 0,
            "writes are unavailable: this node's address has changed, and it cannot reach %s. If "
            "their addresses have changed too, restart the nodes with the new ones in --join or "
            "--initial-cluster",
            missing);
    } else if (n_voters > 0 && !search->has_majority) {
        add(search, WARNING_NO_MAJORITY, 0,
            "writes are unavailable: %u of %u voters are required, but only %u %s reachable; "
            "unreachable: %s. Restart them or, if their data is permanently lost, see \"holdfast "
            "recover\". If the cluster has already been restored or recovered on another node, "
            "stop this one, and run \"holdfast member rejoin\" instead",
            n_voters / 2 + 1, n_voters, n_heard, n_heard == 1 ? "is" : "are", missing);
    } else if (n_voters > 0 && status->leaderless_ms >= PATIENCE_MS) {
        add(search, WARNING_NO_LEADER, 0,
            "writes are unavailable: there has been no leader for %" PRIu64
            " s, although %u of %u voters are reachable",
            status->leaderless_ms / 1000, n_heard, n_voters);
    }
}

/* Count the voters in @zone, or all voters if @zone is NULL. */
static unsigned count_voters(const struct node_status *status, const char *zone)
{
    unsigned n = 0;

    for (unsigned i = 0; i < status->n_members; i++) {
        const struct node_member *member = &status->members[i];

        n += member->role == NODE_ROLE_VOTER && (zone == NULL || strcmp(member->zone, zone) == 0);
    }
    return n;
}

/* Find a standby that could be promoted, in a zone with fewer than @most voters; NULL if none. */
static const struct node_member *find_standby_elsewhere(const struct node_status *status,
                                                        unsigned most)
{
    for (unsigned i = 0; i < status->n_members; i++) {
        const struct node_member *member = &status->members[i];

        if (member->role == NODE_ROLE_STANDBY && member->wanted == MEMBER_AUTO && member->healthy &&
            !member->is_temporary && !member->is_leaving && member->zone[0] != '\0' &&
            count_voters(status, member->zone) < most) {
            return member;
        }
    }
    return NULL;
}

/* Warn if losing one zone would stop the cluster, but only if swapping one voter with a standby
 * would let the cluster survive losing any zone. */
static void look_at_zones(struct search *search)
{
    const struct node_status *status = search->status;
    const unsigned n_voters = count_voters(status, NULL);
    const unsigned may_fail = n_voters == 0 ? 0 : (n_voters - 1) / 2;
    const struct node_member *standby = find_standby_elsewhere(status, may_fail);
    const struct node_member *demoted = NULL;

    for (unsigned i = 0; standby != NULL && i < status->n_members; i++) {
        const struct node_member *member = &status->members[i];
        const unsigned n = count_voters(status, member->zone);

        if (member->role != NODE_ROLE_VOTER || member->zone[0] == '\0' || n <= may_fail) {
            continue;
        }
        if (n > may_fail + 1 || (demoted != NULL && strcmp(demoted->zone, member->zone) != 0)) {
            return;
        }
        demoted = demoted != NULL && member->id == status->leader_id ? demoted : member;
    }
    if (demoted != NULL) {
        add(search, WARNING_ZONE, 0,
            "%u of %u voters are in zone %s, so its loss would stop the cluster: run holdfast "
            "member promote %s, and then holdfast member demote %s, which then no longer replaces "
            "a dead voter",
            may_fail + 1, n_voters, demoted->zone, name_of(standby, (char[MEMBER_NAME_BYTES]){0}),
            name_of(demoted, (char[MEMBER_NAME_BYTES]){0}));
    }
}

static void look_at_states(struct search *search)
{
    const struct node_status *status = search->status;
    char names[ERROR_MAX_TEXT / 2] = "";

    for (unsigned i = 0; i < status->n_members; i++) {
        if (status->members[i].state_differs) {
            append_name(names, sizeof names,
                        name_of(&status->members[i], (char[MEMBER_NAME_BYTES]){0}));
        }
    }
    if (status->warnings & NODE_WARNING_STATE_DIFFERS) {
        add(search, WARNING_STATE_DIFFERS, 0,
            "this node's state differs from that of %s: the majority of voters decides which state "
            "is correct, and a node with another state exits. Unless it was damaged, it may have "
            "the "
            "only copy of acknowledged writes, so save its directory",
            names);
    }
    if (status->warnings & NODE_WARNING_STATES_SPLIT) {
        add(search, WARNING_STATES_SPLIT, 0,
            "the voters have different states, and no majority agrees: compare their data, and "
            "replace the nodes that are wrong");
    }
}

/* List in @names the members that lack an archive or mirror (@kind) that another member has.
 * Returns false if there are none. */
static bool find_lacking(const struct node_status *status, enum target_kind kind, char *names,
                         size_t size)
{
    names[0] = '\0';
    for (unsigned i = 0; i < status->n_members; i++) {
        const struct node_member *member = &status->members[i];

        if (!member->is_leaving && !member->is_temporary &&
            writers_lacks_target(status, member, kind)) {
            append_name(names, size, name_of(member, (char[MEMBER_NAME_BYTES]){0}));
        }
    }
    return names[0] != '\0';
}

static void look_at_targets(struct search *search)
{
    char names[ERROR_MAX_TEXT / 2];

    if (find_lacking(search->status, TARGET_ARCHIVE, names, sizeof names)) {
        add(search, WARNING_ARCHIVES, 0,
            "another member's shared archive is not configured on %s, which therefore cannot take "
            "over archiving: use the same --archive on all nodes",
            names);
    }
    if (find_lacking(search->status, TARGET_MIRROR, names, sizeof names)) {
        add(search, WARNING_MIRRORS, 0,
            "another member's mirror is not configured on %s, which therefore cannot take over "
            "mirroring: use the same --mirror on all nodes",
            names);
    }
}

static void look_at_schedules(struct search *search)
{
    const struct node_status *status = search->status;

    for (unsigned i = 0; i < status->n_members; i++) {
        const struct node_member *member = &status->members[i];

        if (member->id == status->leader_id && member->duties.missing_time_zone[0] != '\0') {
            add(search, WARNING_TIME_ZONE, 0,
                "schedules in time zone %s are not creating tasks, because the leader %s does not "
                "know that zone: install or update the tzdata package on it",
                member->duties.missing_time_zone, name_of(member, (char[MEMBER_NAME_BYTES]){0}));
        }
    }
}

/* True if member @id awaits a state transfer. A peer must also be in contact, with no transfer
 * running. For this node, use status->causes, because a new node is not in status->members yet. */
static bool is_waiting_for_state(const struct node_status *status, uint64_t id)
{
    if (id == status->id) {
        return (status->causes & NODE_CAUSE_NEEDS_STATE) != 0;
    }
    for (unsigned i = 0; i < status->n_members; i++) {
        const struct node_member *member = &status->members[i];

        if (member->id == id) {
            return member->needs_state && member->receiving.donor == 0 &&
                   !is_silent(status, member);
        }
    }
    return false;
}

static void look_at_transfer(struct search *search)
{
    const struct state_failure *failure = &search->status->state_failure;

    if (failure->receiver != 0 && is_waiting_for_state(search->status, failure->receiver)) {
        add(search, WARNING_TRANSFER, 0, "%s cannot get the state from %s: %s",
            MEMBER_NAME(failure->receiver), MEMBER_NAME(failure->donor), failure->reason);
    }
}

static void look_at_doubt(struct search *search, uint64_t id, const char *name, const char *cause)
{
    add(search, WARNING_DOUBT, id,
        "%s may have lost log entries (%s), and does not vote until it has caught up with a "
        "leader%s",
        name, cause,
        search->status->leader_id != 0
            ? ""
            : ": start all voters; if one is lost, deleting the file \"doubt\" in its data "
              "directory accepts the possible loss of writes");
}

/* Describe how a node is handling the damage that it has found. */
static const char *describe_repair(const struct node_status *status,
                                   const struct node_member *member,
                                   const struct member_trouble *trouble)
{
    if (trouble->is_repairing && trouble->is_in_doubt) {
        return status->leader_id != 0
                   ? "is copying the log from the leader: check its disk"
                   : "needs a leader to copy the log from: start all voters. If too many are lost, "
                     "use \"holdfast recover\" on an intact node, or else restore the archive";
    }
    if (trouble->has_postponed) {
        return "keeps voting until all other voters are healthy and one member is undamaged. Then "
               "it restarts to repair itself: check its disk";
    }
    if (member != NULL && member->needs_state && member->receiving.donor == 0 &&
        status->leader_id == 0) {
        return "waits for an intact member to send the state: start all nodes. If none can, use "
               "\"holdfast recover\" on an intact node, or else restore the archive";
    }
    if (member == NULL || member->needs_state) {
        return "is copying the state from another member: check its disk";
    }
    return "has repaired itself: check its disk. It does not repair itself again while set-aside/ "
           "exists, which it removes after a day";
}

/* Warn of a member's doubt or disk damage. @member is NULL for this node if it is not listed. */
static void look_at_trouble(struct search *search, const struct node_member *member,
                            const struct member_trouble *trouble)
{
    char text[MEMBER_NAME_BYTES];
    const char *name = member == NULL ? "this node" : name_of(member, text);
    const uint64_t id = member == NULL ? 0 : member->id;

    if (trouble->is_in_doubt && !trouble->is_repairing) {
        look_at_doubt(search, id, name, trouble->cause);
    } else if (trouble->has_set_aside || trouble->has_postponed || trouble->is_repairing) {
        add(search, WARNING_DAMAGE, id, "%s found damage (%s), and %s", name, trouble->cause,
            describe_repair(search->status, member, trouble));
    }
}

static void look_at_disks(struct search *search)
{
    const struct node_status *status = search->status;
    bool is_member = false;

    for (unsigned i = 0; i < status->n_members; i++) {
        const struct node_member *member = &status->members[i];

        is_member = is_member || member->id == status->id;
        if (!member->is_leaving && !is_silent(status, member)) {
            look_at_trouble(search, member, &member->trouble);
        }
    }
    if (!is_member) {
        look_at_trouble(search, NULL, &status->trouble);
    }
}

static void look_at_api(struct search *search)
{
    if (search->status->needs_no_token && search->status->is_api_exposed) {
        add(search, WARNING_OPEN, 0,
            "the API requires no token, so anyone who can reach this node can read and delete all "
            "data: restrict access to trusted machines, or create tokens for all clients and then "
            "run \"holdfast token set anonymous none\"");
    }
}

static void look_at_initial_cluster(struct search *search)
{
    const struct node_status *status = search->status;

    for (unsigned i = 0; status->would_form_alone && i < status->n_members; i++) {
        if (status->members[i].id != status->id && status->members[i].role == NODE_ROLE_VOTER) {
            add(search, WARNING_FORMS_ALONE, 0,
                "if this node loses its disk, it forms a second cluster: in its settings, replace "
                "initial-cluster with join and the other members' API addresses, and restart it");
            return;
        }
    }
}

/* --- Time --- */

#define SPAN_BYTES 32

/* Format the absolute value of @ms, rounded, in the largest unit of which it contains two. */
static const char *span_of(int64_t ms, char text[SPAN_BYTES])
{
    static const struct {
        const char *name;
        long long ms;
    } units[] = {{"days", 86400000}, {"hours", 3600000}, {"minutes", 60000}, {"seconds", 1000}};
    size_t i = 0;

    while (i + 1 < sizeof units / sizeof units[0] && llabs(ms) < 2 * units[i].ms) {
        i++;
    }
    (void)snprintf(text, SPAN_BYTES, "%lld %s", (llabs(ms) + units[i].ms / 2) / units[i].ms,
                   units[i].name); /* Cannot be truncated. */
    return text;
}

static void look_at_cluster_time(struct search *search)
{
    const int64_t lead_ms = search->status->clock_offset_ms;
    char span[SPAN_BYTES];
    char rest[SPAN_BYTES];

    (void)span_of(lead_ms, span);
    if (search->status->is_time_held && search->status->is_time_held_since_start) {
        add(search, WARNING_TIME_HELD, 0,
            "the clocks are %s ahead of cluster time, so this node refuses writes. If they are "
            "wrong, correct them. Otherwise run \"holdfast time accept\" with today's date; this "
            "expires what was due in that period",
            span);
    } else if (search->status->is_time_held) {
        add(search, WARNING_TIME_HELD, 0,
            "the clocks are %s ahead of cluster time, so nothing has expired for that period. If "
            "they are wrong, correct them. Otherwise run \"holdfast time accept\" with today's "
            "date; this also expires recent writes with a TTL below %s",
            span, span);
    } else if (lead_ms > CLUSTER_TIME_MOST_STEP_MS) {
        add(search, WARNING_TIME_OFFSET, 0,
            "cluster time is %s ahead of the clocks, and will not converge with them. If the "
            "clocks are wrong, correct them. Otherwise timestamps stay ahead, unless you restore a "
            "point before the jump: see HoldfastClock in the runbooks",
            span);
    } else if (lead_ms > NODE_CLOCK_OFFSET_WARNING_MS) {
        add(search, WARNING_TIME_OFFSET, 0,
            "cluster time is %s ahead of the clocks, and will have converged with them in %s. If "
            "the clocks are wrong, correct them. To recover what has expired early, see "
            "HoldfastClock in the runbooks",
            span, span_of(lead_ms * CLUSTER_TIME_SLEW, rest));
    }
}

static void look_at_clocks(struct search *search)
{
    const struct node_status *status = search->status;
    char name[MEMBER_NAME_BYTES];
    char span[SPAN_BYTES];
    unsigned n_voters = 0;
    unsigned n_ahead = 0;

    for (unsigned i = 0; i < status->n_members; i++) {
        const bool is_voter = status->members[i].role == NODE_ROLE_VOTER;

        n_voters += is_voter;
        n_ahead += is_voter && status->members[i].clock_offset_ms > NODE_CLOCK_OFFSET_WARNING_MS;
    }
    if (n_ahead > n_voters / 2) {
        /* Do not warn if most voters' clocks are ahead of the majority clock. That happens after a
         * suspend, and the majority clock catches up within two seconds. */
        return;
    }
    for (unsigned i = 0; i < status->n_members; i++) {
        const struct node_member *member = &status->members[i];
        const int64_t offset_ms = member->clock_offset_ms;

        if (offset_ms != NODE_CLOCK_UNKNOWN && llabs(offset_ms) > NODE_CLOCK_OFFSET_WARNING_MS) {
            add(search, WARNING_CLOCK, member->id,
                "the clock of %s is %s %s the majority; check its NTP", name_of(member, name),
                span_of(offset_ms, span), offset_ms > 0 ? "ahead of" : "behind");
        }
    }
}

unsigned warnings_find(const struct node_status *status, struct warning list[WARNINGS_MAX])
{
    struct search search = {.status = status, .list = list};

    look_at_states(&search);
    look_at_voters(&search);
    look_at_disks(&search);
    for (unsigned i = 0; i < status->n_members; i++) {
        look_at_member(&search, &status->members[i]);
    }
    look_at_cluster_time(&search);
    look_at_clocks(&search);
    look_at_transfer(&search);
    look_at_schedules(&search);
    look_at_targets(&search);
    look_at_api(&search);
    look_at_initial_cluster(&search);
    look_at_zones(&search);
    return search.n;
}

const char *warning_code(enum warning_kind kind)
{
    static const char *const codes[WARNING_KINDS] = {
        [WARNING_STATE_DIFFERS] = "state-differs",
        [WARNING_STATES_SPLIT] = "states-split",
        [WARNING_NO_MAJORITY] = "no-majority",
        [WARNING_NO_LEADER] = "no-leader",
        [WARNING_SILENT] = "member-silent",
        [WARNING_UNREACHED] = "member-unreachable",
        [WARNING_DISK] = "disk-nearly-full",
        [WARNING_PLAIN] = "member-not-encrypted",
        [WARNING_OPEN] = "api-open",
        [WARNING_FALLS_BEHIND] = "member-falls-behind",
        [WARNING_ARCHIVES] = "archives-differ",
        [WARNING_MIRRORS] = "mirrors-differ",
        [WARNING_TIME_ZONE] = "time-zone-missing",
        [WARNING_TRANSFER] = "transfer-failing",
        [WARNING_LAGS] = "member-lags",
        [WARNING_COPY] = "member-copied",
        [WARNING_DOUBT] = "member-in-doubt",
        [WARNING_DAMAGE] = "member-damaged",
        [WARNING_DIVERGED] = "member-diverged",
        [WARNING_CLOCK] = "member-clock",
        [WARNING_TIME_HELD] = "time-held",
        [WARNING_TIME_OFFSET] = "clock-offset",
        [WARNING_FORMS_ALONE] = "join-missing",
        [WARNING_ZONE] = "zone-has-majority",
    };

    return codes[kind];
}

/* --- Logging --- */

/* Log that a warning has ended, if its @kind has such a message. Log nothing about a member that
 * is silent, leaving or has diverged, because its other warnings disappear although their problems
 * may remain. */
static void tell_end(const struct node_status *status, enum warning_kind kind, uint64_t id)
{
    for (unsigned i = 0; i < status->n_members; i++) {
        const struct node_member *member = &status->members[i];

        if (member->id != id || is_silent(status, member) || member->is_leaving ||
            member->trouble.has_diverged || kind == WARNING_COPY || kind == WARNING_DOUBT ||
            kind == WARNING_DAMAGE || kind == WARNING_DIVERGED) {
            continue;
        }
        if (kind == WARNING_DISK) {
            log_info("cluster", "{member}%s has enough free disk space again", MEMBER_NAME(id));
        } else if (kind == WARNING_FALLS_BEHIND) {
            log_info("cluster", "{member}%s is no longer falling behind", MEMBER_NAME(id));
        } else if (kind == WARNING_LAGS) {
            if (member->lag_ms < LAG_WARNING_MS) {
                log_info("cluster", "{member}%s is no longer far behind", MEMBER_NAME(id));
            }
        } else if (kind == WARNING_CLOCK) {
            if (member->clock_offset_ms != NODE_CLOCK_UNKNOWN) {
                log_info("cluster", "the clock of {member}%s agrees with the majority again",
                         MEMBER_NAME(id));
            }
        } else if (kind == WARNING_PLAIN) {
            log_info("cluster", "{member}%s no longer uses an unencrypted connection",
                     MEMBER_NAME(id));
        } else {
            log_info("cluster", "{member}%s is %s again", MEMBER_NAME(id),
                     kind == WARNING_SILENT ? "in contact" : "reachable");
        }
    }
    if (kind == WARNING_NO_MAJORITY) {
        log_info("cluster", "a majority of voters is reachable again");
    }
}

/* When @warning was last logged; 0 if it has not been. */
static uint64_t told_ms(const struct warnings_log *log, const struct warning *warning)
{
    for (unsigned i = 0; i < log->n; i++) {
        if (log->told[i].kind == warning->kind && log->told[i].member == warning->member) {
            return log->told[i].told_ms;
        }
    }
    return 0;
}

static bool is_over(const struct warning *list, unsigned n, enum warning_kind kind, uint64_t member)
{
    for (unsigned i = 0; i < n; i++) {
        if (list[i].kind == kind && list[i].member == member) {
            return false;
        }
    }
    return true;
}

static bool is_repeated(enum warning_kind kind)
{
    return kind != WARNING_OPEN && kind != WARNING_FORMS_ALONE && kind != WARNING_ZONE;
}

void warnings_log(struct warnings_log *log, const struct node_status *status, uint64_t now_ms)
{
    struct warning *list = memory_new(WARNINGS_MAX * sizeof *list);
    unsigned n = warnings_find(status, list);
    struct warnings_log next = {.n = n};

    for (unsigned i = 0; i < log->n; i++) {
        if (is_over(list, n, log->told[i].kind, log->told[i].member)) {
            tell_end(status, log->told[i].kind, log->told[i].member);
        }
    }
    for (unsigned i = 0; i < n; i++) {
        next.told[i].kind = list[i].kind;
        next.told[i].member = list[i].member;
        next.told[i].told_ms = told_ms(log, &list[i]);
        if (next.told[i].told_ms == 0 ||
            (is_repeated(list[i].kind) && now_ms - next.told[i].told_ms >= LOG_REMINDER_MS)) {
            next.told[i].told_ms = now_ms;
            log_warn("cluster", "%s", list[i].text);
        }
    }
    *log = next;
    free(list);
}
