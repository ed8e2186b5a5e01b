/* holdfast member, transfer, drain: who belongs to the cluster, in which role, and who leads.
 *
 * Every change may be asked for again, so what takes longer than one request is asked for until it
 * is done, and what it waits for is told meanwhile. */
#include <stdio.h>
#include <string.h>

#include "base/os/clock.h"
#include "base/text/percent.h"
#include "tools/cli/cli_run.h"
#include "tools/client/cli_retry.h"
#include "tools/commands/cli_catalog.h"

#define MEMBERS    "/v1/cluster/members"
#define AGAIN_MS   200
#define MAX_DETAIL 400
#define HEARD_MS   1000 /* The leader counts on a member that it heard within this time. */

static const char *operand(const struct cli *cli, size_t i)
{
    return cli->options->operands[i];
}

static struct client_request member_request(const char *method, const char *name)
{
    struct client_request request = {
        .method = method, .subject = {.kind = "member", .name = name}};

    buffer_append_string(&request.path, MEMBERS "/");
    percent_encode(slice_of_string(name), PERCENT_UNRESERVED, &request.path);
    return request;
}

/* --- Until it is done --- */

/* Tell what it waits for, once for each thing. */
static void tell_progress(const char *detail, char told[MAX_DETAIL])
{
    struct buffer text = BUFFER_EMPTY;

    if (detail == NULL || strncmp(detail, told, MAX_DETAIL - 1) == 0) {
        return;
    }
    (void)snprintf(told, MAX_DETAIL, "%s", detail); /* Cut is fine. */
    text_append_escaped(&text, slice_of_string(detail), TEXT_LINE);
    (void)fprintf(stderr, "in progress: %.*s\n", (int)text.size, (const char *)text.data);
    buffer_close(&text);
}

static bool is_under_way(const json_t *answer)
{
    return json_is_false(json_object_get(answer, "done"));
}

/* It is under way since @since_ms. */
static void wait_to_ask_again(const struct cli *cli, uint64_t since_ms)
{
    uint64_t now_ms = clock_ms();
    uint64_t until_ms = now_ms + retry_poll_ms(now_ms - since_ms);

    do {
        clock_sleep_ms(AGAIN_MS);
    } while (clock_ms() < until_ms && client_has_time(cli->client));
}

/* Send @request, which is closed, until what it asks for is done. *@answer is the last answer, and
 * the caller's; NULL if it had no body. */
static enum cli_exit change(struct cli *cli, struct client_request *request, json_t **answer)
{
    char told[MAX_DETAIL] = "";
    uint64_t begin_ms = clock_ms();
    bool is_agreed = false;
    enum cli_exit code;

    *answer = NULL;
    for (;;) {
        struct client_answer got = {0};

        json_decref(*answer);
        *answer = NULL;
        code = client_send(cli->client, request, &got, &cli->error);
        /* A node that is asked to remove itself may be gone before it can say that it did. */
        if (code == CLI_NOT_FOUND && strcmp(request->method, "DELETE") == 0 &&
            (is_agreed || client_sent_again(cli->client))) {
            code = CLI_OK;
            break;
        }
        if (code != CLI_OK) {
            break;
        }
        *answer = json_loadb((const char *)got.body.data, got.body.size, 0, NULL);
        client_answer_close(&got);
        if (!is_under_way(*answer)) {
            break;
        }
        is_agreed = true;
        tell_progress(json_string_value(json_object_get(*answer, "detail")), told);
        wait_to_ask_again(cli, begin_ms);
        if (!client_has_time(cli->client)) {
            code = CLI_UNAVAILABLE;
            break;
        }
    }
    if (code == CLI_UNAVAILABLE && is_agreed && cli_given(cli->options, CLI_FOR_RESTART)) {
        code = cli_fail(cli, CLI_UNAVAILABLE,
                        "timed out waiting until the member can safely restart: %s", told);
    } else if (code == CLI_UNAVAILABLE && is_agreed) {
        code = cli_fail(cli, CLI_UNAVAILABLE,
                        "the change is committed and will complete, but did not finish within "
                        "--timeout: %s; holdfast status shows its progress",
                        told);
    }
    client_request_close(request);
    return code;
}

/* The same, and print what was done. */
static enum cli_exit change_and_tell(struct cli *cli, struct client_request *request,
                                     const char *name, const char *what)
{
    json_t *answer;
    enum cli_exit code = change(cli, request, &answer);

    if (code == CLI_OK && cli->options->as_json && answer != NULL) {
        cli_print_json(cli, answer);
    } else if (code == CLI_OK && !cli->options->as_json) {
        text_append_escaped(&cli->out, slice_of_string(name), TEXT_LINE);
        buffer_append_format(&cli->out, " %s\n", what);
    }
    json_decref(answer);
    return code;
}

/* --- Members --- */

static enum cli_exit run_member_add(struct cli *cli)
{
    const char *const *values = cli->options->values;
    struct client_request request = {.method = "POST"};
    json_t *body = json_object();

    if (values[CLI_PEER_ADDRESS] == NULL || values[CLI_API_ADDRESS] == NULL) {
        json_decref(body);
        return cli_fail(cli, CLI_USAGE,
                        "--peer-address and --api-address are missing: specify the addresses of "
                        "the new node, which must be running with --join");
    }
    (void)json_object_set_new(body, "name", json_string(operand(cli, 0)));
    (void)json_object_set_new(body, "peer_address", json_string(values[CLI_PEER_ADDRESS]));
    (void)json_object_set_new(body, "api_address", json_string(values[CLI_API_ADDRESS]));
    if (values[CLI_ZONE] != NULL) {
        (void)json_object_set_new(body, "zone", json_string(values[CLI_ZONE]));
    }
    if (values[CLI_ROLE] != NULL) {
        (void)json_object_set_new(body, "role", json_string(values[CLI_ROLE]));
    }
    buffer_append_string(&request.path, MEMBERS);
    cli_set_json(&request, body);
    return change_and_tell(cli, &request, operand(cli, 0),
                           "is now a member; holdfast status shows when it has caught up");
}

static enum cli_exit remove_member(struct cli *cli, const char *name)
{
    struct client_request request = member_request("DELETE", name);

    if (cli_given(cli->options, CLI_FORCE)) {
        cli_add_query(&request, "force", "true");
    }
    return change_and_tell(cli, &request, name, "is no longer a member");
}

static enum cli_exit run_member_remove(struct cli *cli)
{
    return remove_member(cli, operand(cli, 0));
}

static enum cli_exit set_role(struct cli *cli, const char *name, const char *role)
{
    struct client_request request = member_request("PATCH", name);
    char what[64];

    cli_set_json(&request, json_pack("{s:s, s:b}", "role", role, "force",
                                     (int)cli_given(cli->options, CLI_FORCE)));
    (void)snprintf(what, sizeof what, "is now a %s", role); /* Fits. */
    return change_and_tell(cli, &request, name, what);
}

static enum cli_exit run_member_promote(struct cli *cli)
{
    return set_role(cli, operand(cli, 0), "voter");
}

static enum cli_exit run_member_demote(struct cli *cli)
{
    const char *role = cli->options->values[CLI_ROLE];

    if (role != NULL && strcmp(role, "voter") == 0) {
        return cli_fail(cli, CLI_USAGE, "--role: a member can only be demoted to standby or spare");
    }
    return set_role(cli, operand(cli, 0), role == NULL ? "standby" : role);
}

static enum cli_exit run_member_update(struct cli *cli)
{
    const char *const *values = cli->options->values;
    struct client_request request;
    json_t *body;

    if (values[CLI_PEER_ADDRESS] == NULL && values[CLI_API_ADDRESS] == NULL) {
        return cli_fail(cli, CLI_USAGE, "--peer-address or --api-address is missing");
    }
    body = json_object();
    if (values[CLI_PEER_ADDRESS] != NULL) {
        (void)json_object_set_new(body, "peer_address", json_string(values[CLI_PEER_ADDRESS]));
    }
    if (values[CLI_API_ADDRESS] != NULL) {
        (void)json_object_set_new(body, "api_address", json_string(values[CLI_API_ADDRESS]));
    }
    request = member_request("PATCH", operand(cli, 0));
    cli_set_json(&request, body);
    return change_and_tell(cli, &request, operand(cli, 0), "has the new addresses");
}

/* --- Replacing --- */

static const json_t *find_member(const json_t *cluster, const char *name)
{
    const json_t *members = json_object_get(cluster, "members");
    size_t i;
    json_t *member;

    json_array_foreach(members, i, member)
    {
        const char *found = json_string_value(json_object_get(member, "name"));

        if (found != NULL && strcmp(found, name) == 0) {
            return member;
        }
    }
    return NULL;
}

static enum cli_exit get_cluster(struct cli *cli, json_t **cluster)
{
    struct client_request request = {.method = "GET"};

    buffer_append_string(&request.path, "/v1/cluster");
    return cli_send_for_json(cli, &request, cluster, NULL);
}

/* The leader refuses to promote a member that it does not hear, or that waits for the state. */
static bool is_ready_to_vote(const json_t *member)
{
    const json_t *contact_ms = json_object_get(member, "last_contact_ms");
    const char *role = json_string_value(json_object_get(member, "role"));

    if (role != NULL && strcmp(role, "voter") == 0) {
        return true;
    }
    return !json_is_true(json_object_get(member, "needs_state")) &&
           (json_is_true(json_object_get(member, "healthy")) ||
            (json_is_integer(contact_ms) && json_integer_value(contact_ms) < HEARD_MS));
}

struct replacement {
    const char *old;
    const char *new;
    bool is_old_healthy;
    bool is_new_ready;
};

static enum cli_exit look_at_members(struct cli *cli, struct replacement *replacement)
{
    const json_t *old;
    const json_t *new;
    json_t *cluster;
    enum cli_exit code = get_cluster(cli, &cluster);

    if (code != CLI_OK) {
        return code;
    }
    old = find_member(cluster, replacement->old);
    new = find_member(cluster, replacement->new);
    replacement->is_old_healthy = json_is_true(json_object_get(old, "healthy"));
    replacement->is_new_ready = is_ready_to_vote(new);
    if (new == NULL) {
        code = cli_fail(cli, CLI_NOT_FOUND,
                        "\"%s\" is not a member; holdfast member list shows the members, and a new "
                        "node must join first (holdfastd --join)",
                        replacement->new);
    } else if (old == NULL) {
        code = cli_fail(cli, CLI_NOT_FOUND,
                        "\"%s\" is not a member; holdfast member list shows the members. If it was "
                        "already removed, finish with: holdfast member promote %s",
                        replacement->old, replacement->new);
    } else if (json_is_true(json_object_get(new, "temporary"))) {
        code = cli_fail(cli, CLI_CONFLICT,
                        "\"%s\" is a temporary member, which never votes; nothing was changed",
                        replacement->new);
    }
    json_decref(cluster);
    return code;
}

/* A removal cannot be undone, so it comes first only when the promotion can follow, or
 * with --force. */
static enum cli_exit wait_until_replaceable(struct cli *cli, struct replacement *replacement)
{
    uint64_t begin_ms = clock_ms();
    char told[MAX_DETAIL] = "";

    do {
        enum cli_exit code = look_at_members(cli, replacement);

        if (code != CLI_OK || replacement->is_old_healthy || replacement->is_new_ready ||
            cli_given(cli->options, CLI_FORCE)) {
            return code;
        }
        tell_progress("waiting for the new member to respond and receive the complete state", told);
        wait_to_ask_again(cli, begin_ms);
    } while (client_has_time(cli->client));
    return cli_fail(cli, CLI_CONFLICT,
                    "\"%s\" cannot become a voter: it does not respond, or does not have the "
                    "complete state yet (holdfast status); nothing was changed",
                    replacement->new);
}

enum replacement_step { STEP_PROMOTE, STEP_REMOVE };

/* May the last refusal end by itself? Missing voters are worth waiting for only when the
 * replacement is half done. */
static bool is_refusal_temporary(const struct cli *cli, bool is_half_done)
{
    const char *reason = client_refusal_reason(cli->client);

    return strcmp(reason, "unhealthy") == 0 || strcmp(reason, "incomplete") == 0 ||
           strcmp(reason, "busy") == 0 || (is_half_done && strcmp(reason, "quorum") == 0);
}

static enum cli_exit take_step(struct cli *cli, const struct replacement *replacement,
                               enum replacement_step step, bool is_half_done)
{
    uint64_t begin_ms = clock_ms();
    char told[MAX_DETAIL] = "";
    enum cli_exit code;

    do {
        code = step == STEP_PROMOTE ? set_role(cli, replacement->new, "voter")
                                    : remove_member(cli, replacement->old);
        if (code != CLI_CONFLICT || !is_refusal_temporary(cli, is_half_done)) {
            break;
        }
        tell_progress(cli->error.text, told);
        wait_to_ask_again(cli, begin_ms);
    } while (client_has_time(cli->client));
    return code;
}

/* One that is healthy keeps its vote until the other has one; one that is not holds everything up,
 * and so goes first. */
static enum cli_exit run_member_replace(struct cli *cli)
{
    struct replacement replacement = {.old = operand(cli, 0), .new = operand(cli, 1)};
    const char *force = cli_given(cli->options, CLI_FORCE) ? " --force" : "";
    enum replacement_step first;
    enum cli_exit code;

    if (strcmp(replacement.old, replacement.new) == 0) {
        return cli_fail(cli, CLI_USAGE, "a member cannot replace itself");
    }
    code = wait_until_replaceable(cli, &replacement);
    if (code != CLI_OK) {
        return code;
    }
    first = replacement.is_old_healthy ? STEP_PROMOTE : STEP_REMOVE;
    code = take_step(cli, &replacement, first, false);
    if (code == CLI_UNAVAILABLE) { /* The step may still happen. */
        (void)error_prefix(&cli->error,
                           "the replacement is incomplete; run this command again or, if %s has "
                           "been removed by then, \"holdfast member promote %s%s\"",
                           replacement.old, replacement.new, force); /* @code is the result. */
    }
    if (code != CLI_OK) {
        return code;
    }
    code = take_step(cli, &replacement, first == STEP_PROMOTE ? STEP_REMOVE : STEP_PROMOTE, true);
    if (code != CLI_OK && first == STEP_PROMOTE) {
        (void)error_prefix(&cli->error,
                           "%s is now a voter, but %s has not been removed yet; finish with "
                           "\"holdfast member remove %s%s\"",
                           replacement.new, replacement.old, replacement.old, force);
    } else if (code != CLI_OK) {
        (void)error_prefix(&cli->error,
                           "%s was removed, but %s is not a voter yet; finish with \"holdfast "
                           "member promote %s%s\"",
                           replacement.old, replacement.new, replacement.new, force);
    }
    return code;
}

/* --- Leadership --- */

static enum cli_exit run_transfer(struct cli *cli)
{
    const char *to = cli->options->values[CLI_TO];
    struct client_request request = {.method = "POST"};
    json_t *answer;
    enum cli_exit code;
    json_t *cluster;

    buffer_append_string(&request.path, "/v1/cluster/transfer");
    cli_set_json(&request, to == NULL ? json_object() : json_pack("{s:s}", "to", to));
    code = change(cli, &request, &answer);
    json_decref(answer);
    if (code == CLI_OK) {
        code = get_cluster(cli, &cluster);
    }
    if (code != CLI_OK) {
        return code;
    }
    if (cli->options->as_json) {
        json_t *leader = json_pack("{s:O}", "leader", json_object_get(cluster, "leader"));

        cli_print_json(cli, leader);
        json_decref(leader);
    } else {
        const char *leader = json_string_value(json_object_get(cluster, "leader"));

        text_append_escaped(&cli->out, slice_of_string(leader == NULL ? "nobody" : leader),
                            TEXT_LINE);
        buffer_append_string(&cli->out, " is the leader\n");
    }
    json_decref(cluster);
    return CLI_OK;
}

static enum cli_exit run_time_accept(struct cli *cli)
{
    struct client_request request = {.method = "POST"};
    json_t *body = json_pack("{s:s}", "date", operand(cli, 0));
    json_t *answer;
    enum cli_exit code;

    if (body == NULL) {
        return cli_fail(cli, CLI_USAGE, "DATE must be today's date in the form YYYY-MM-DD");
    }
    buffer_append_string(&request.path, "/v1/cluster/time");
    cli_set_json(&request, body);
    code = change(cli, &request, &answer);
    if (code == CLI_OK && cli->options->as_json && answer != NULL) {
        cli_print_json(cli, answer);
    } else if (code == CLI_OK) {
        buffer_append_string(&cli->out, json_is_true(json_object_get(answer, "stepped"))
                                            ? "cluster time has stepped to the clocks\n"
                                            : "cluster time is not held\n");
    }
    json_decref(answer);
    return code;
}

static enum cli_exit run_drain(struct cli *cli)
{
    bool drains = !cli_given(cli->options, CLI_UNDO);
    bool is_for_restart = cli_given(cli->options, CLI_FOR_RESTART);
    struct client_request request;

    if (!drains && is_for_restart) {
        return cli_fail(cli, CLI_USAGE, "--for-restart and --undo cannot be used together");
    }
    request = member_request("PATCH", operand(cli, 0));
    cli_set_json(&request, json_pack("{s:b, s:b}", "drained", (int)drains, "for_restart",
                                     (int)is_for_restart));
    return change_and_tell(
        cli, &request, operand(cli, 0),
        is_for_restart ? "is drained and can be restarted"
        : drains       ? "is drained: it will not become leader until you use --undo or restart it"
                       : "can become leader again");
}

/* --- The commands --- */

const struct cli_command cli_member_commands[] = {
    {
        .group = "member",
        .name = "add",
        .operands = "NAME",
        .least_operands = 1,
        .most_operands = 1,
        .summary = "add a node to the cluster",
        .text = "Usually not needed, because a node started with --join asks the cluster to add "
                "it. Use this command if that node cannot reach the cluster's API. The node must "
                "be running with --join; the leader connects to it before making any change. "
                "Without --role, the node becomes a voter once it has caught up, if the cluster "
                "has fewer voters than the leader's --target-voters.\n"
                "\n"
                "Examples:\n"
                "  holdfast member add n4 --peer-address h4:7081 --api-address h4:7080\n",
        .flags = CLI_FLAG(PEER_ADDRESS) | CLI_FLAG(API_ADDRESS) | CLI_FLAG(ZONE) | CLI_FLAG(ROLE),
        .run = run_member_add,
    },
    {
        .group = "member",
        .name = "remove",
        .operands = "NAME",
        .least_operands = 1,
        .most_operands = 1,
        .summary = "remove a member permanently",
        .text = "If the member is the leader, it transfers leadership first. The removed node "
                "stops, and its data directory can no longer be used. The removal is rejected if "
                "it would leave too few healthy voters.\n"
                "\n"
                "Examples:\n"
                "  holdfast member remove n3\n"
                "  holdfast member remove n3 --force   # even if another voter is also down\n",
        .flags = CLI_FLAG(FORCE),
        .run = run_member_remove,
    },
    {
        .group = "member",
        .name = "replace",
        .operands = "OLD NEW",
        .least_operands = 2,
        .most_operands = 2,
        .summary = "replace a voter with another member",
        .text =
            "NEW must already be a member and must have caught up. NEW becomes a voter and OLD is "
            "removed permanently: after the promotion if OLD is healthy, otherwise before it.\n"
            "\n"
            "Examples:\n"
            "  holdfast member replace n3 n4\n",
        .flags = CLI_FLAG(FORCE),
        .run = run_member_replace,
    },
    {
        .group = "member",
        .name = "promote",
        .operands = "NAME",
        .least_operands = 1,
        .most_operands = 1,
        .summary = "promote a member to voter",
        .text = "The member must be healthy. It catches up before it is promoted.\n"
                "\n"
                "Examples:\n"
                "  holdfast member promote n4\n",
        .flags = CLI_FLAG(FORCE),
        .run = run_member_promote,
    },
    {
        .group = "member",
        .name = "demote",
        .operands = "NAME",
        .least_operands = 1,
        .most_operands = 1,
        .summary = "demote a voter to standby or spare",
        .text = "A standby still receives all changes; a spare (--role spare) receives nothing.\n"
                "\n"
                "Examples:\n"
                "  holdfast member demote n3      # continue without n3 during a long outage\n",
        .flags = CLI_FLAG(ROLE) | CLI_FLAG(FORCE),
        .run = run_member_demote,
    },
    {
        .group = "member",
        .name = "update",
        .operands = "NAME",
        .least_operands = 1,
        .most_operands = 1,
        .summary = "change the addresses of a dead member",
        .text = "A running member announces its own addresses, so normally you just restart it "
                "with the new ones. Use this command for a member that cannot do so because the "
                "other members can no longer reach it.\n"
                "\n"
                "Examples:\n"
                "  holdfast member update n3 --peer-address 10.0.0.9:7081\n",
        .flags = CLI_FLAG(PEER_ADDRESS) | CLI_FLAG(API_ADDRESS),
        .run = run_member_update,
    },
    {.name = NULL},
};

const struct cli_command cli_leadership_commands[] = {
    {
        .name = "transfer",
        .operands = "",
        .summary = "transfer leadership to another voter",
        .text = "Examples:\n"
                "  holdfast transfer\n"
                "  holdfast transfer --to n2\n",
        .flags = CLI_FLAG(TO),
        .run = run_transfer,
    },
    {
        .group = "time",
        .name = "accept",
        .operands = "DATE",
        .least_operands = 1,
        .most_operands = 1,
        .summary = "let cluster time step more than 7 days",
        .text = "If the voters' clocks are more than 7 days ahead of cluster time, as after a long "
                "stop, the cluster holds its time. This command allows the step, which expires "
                "everything that was due in between, also recent writes with a shorter TTL.\n"
                "\n"
                "DATE is today's date, as YYYY-MM-DD. Take it from a calendar, not from these "
                "machines: the cluster refuses it if its clocks differ by more than a day. Unless "
                "time is held, the command changes nothing.\n"
                "\n"
                "Examples:\n"
                "  holdfast time accept 2030-01-31\n",
        .run = run_time_accept,
    },
    {
        .name = "drain",
        .operands = "NAME",
        .least_operands = 1,
        .most_operands = 1,
        .summary = "prevent a member from being the leader",
        .text =
            "Use this before maintenance on the member's machine. The member transfers leadership "
            "and does not become leader again until you use --undo or restart it. It remains a "
            "voter and continues to serve clients.\n"
            "\n"
            "With --for-restart, the command first waits until all other voters are healthy and no "
            "other member is drained, so that scripted restarts happen one node at a time.\n"
            "\n"
            "Examples:\n"
            "  holdfast drain n1\n"
            "  holdfast drain n1 --for-restart -t 1d && systemctl restart holdfast\n"
            "  holdfast drain n1 --undo\n",
        .flags = CLI_FLAG(UNDO) | CLI_FLAG(FOR_RESTART),
        .run = run_drain,
    },
    {.name = NULL},
};
