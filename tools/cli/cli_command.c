#include "tools/cli/cli_command.h"

#include "storage/schema/tasks/new_task.h"
#include "tools/client/endpoint.h"

const struct cli_flag_info cli_flags[N_CLI_FLAGS] = {
    [CLI_ENDPOINT] = {"endpoint", 'e', VALUE_REQUIRED, "URL", SCOPE_ALL,
                      "API address of a node (comma-separated for several), or the data directory "
                      "of a node on this machine [HOLDFAST_ENDPOINTS, else " ENDPOINT_DEFAULT "]"},
    [CLI_CA] = {"ca", 0, VALUE_REQUIRED, "FILE", SCOPE_ALL,
                "use TLS and trust only the CA certificate in FILE, as printed by holdfast tls ca "
                "[HOLDFAST_CA]"},
    [CLI_NAMESPACE] = {"namespace", 'n', VALUE_REQUIRED, "NAME", SCOPE_ALL,
                       "namespace to use [HOLDFAST_NAMESPACE, else default]"},
    [CLI_OUTPUT] = {"output", 'o', VALUE_REQUIRED, "table|json", SCOPE_ALL,
                    "output format [table]"},
    [CLI_TIMEOUT] = {"timeout", 't', VALUE_REQUIRED, "TIME", SCOPE_ALL,
                     "time limit for the whole command, including retries [15s]"},
    [CLI_HELP] = {"help", 'h', VALUE_NONE, NULL, SCOPE_ALL, "print this help and exit"},
    [CLI_VERSION] = {"version", 0, VALUE_NONE, NULL, SCOPE_ALL, "print the version and exit"},
    [CLI_STALE] = {"stale", 0, VALUE_NONE, NULL, SCOPE_LISTED,
                   "read from one node's local state, which may be out of date"},
    [CLI_MIN_REVISION] = {"min-revision", 0, VALUE_REQUIRED, "N", SCOPE_LISTED,
                          "read from one node's local state once it has reached revision N"},
    [CLI_TTL] = {"ttl", 0, VALUE_REQUIRED, "TIME", SCOPE_LISTED,
                 "time to live: 500ms, 30s, 5m, 2h, 7d"},
    [CLI_IF_MATCH] = {"if-match", 0, VALUE_REQUIRED, "N|*", SCOPE_LISTED,
                      "only if it is unchanged since revision N (*: only if it exists)"},
    [CLI_IF_NONE_MATCH] = {"if-none-match", 0, VALUE_OPTIONAL, NULL, SCOPE_LISTED,
                           "only if it does not exist"},
    [CLI_CONTENT_TYPE] = {"content-type", 0, VALUE_REQUIRED, "TYPE", SCOPE_LISTED,
                          "application/json or application/octet-stream [application/json]"},
    [CLI_STRING] = {"string", 0, VALUE_NONE, NULL, SCOPE_LISTED,
                    "treat the value as text and store it as a JSON string"},
    [CLI_AGENT] = {"agent", 0, VALUE_REQUIRED, "ID", SCOPE_LISTED, "agent id"},
    [CLI_USER] = {"user", 0, VALUE_REQUIRED, "ID", SCOPE_LISTED, "user id"},
    [CLI_METADATA] = {"metadata", 0, VALUE_REQUIRED, "KEY=VALUE", SCOPE_LISTED,
                      "metadata key and value; may be repeated"},
    [CLI_STATE] =
        {"state", 0, VALUE_REQUIRED, "JSON", SCOPE_LISTED,
         "session state as a JSON object; - reads it from standard input, @FILE from a file"},
    [CLI_STATUS] = {"status", 0, VALUE_REQUIRED, "STATUS", SCOPE_LISTED,
                    "session status (active, paused or closed) or task status (queued, running, "
                    "succeeded, failed or cancelled)"},
    [CLI_SORT] = {"sort", 0, VALUE_REQUIRED, "KEY", SCOPE_LISTED,
                  "sort key: created [default] or updated for sessions, bytes or quota for "
                  "namespaces, wait or failure for the agents of all namespaces"},
    [CLI_ORDER] = {"order", 0, VALUE_REQUIRED, "asc|desc", SCOPE_LISTED, "sort order"},
    [CLI_LIMIT] = {"limit", 0, VALUE_REQUIRED, "N", SCOPE_LISTED,
                   "number of rows per page, 1 to 500 [50]"},
    [CLI_CURSOR] = {"cursor", 0, VALUE_REQUIRED, "CURSOR", SCOPE_LISTED,
                    "continue from the cursor printed with an earlier page"},
    [CLI_ALL] = {"all", 0, VALUE_NONE, NULL, SCOPE_LISTED,
                 "show all pages of a list; with status, show each node's own view"},
    [CLI_TYPE] = {"type", 0, VALUE_REQUIRED, "TYPE", SCOPE_LISTED,
                  "event type [message] or task type"},
    [CLI_CREATE] = {"create", 0, VALUE_NONE, NULL, SCOPE_LISTED,
                    "create the session if it does not exist"},
    [CLI_EVENT_ID] = {"id", 0, VALUE_REQUIRED, "ID", SCOPE_LISTED,
                      "event or task id, which prevents duplicates; with several events, give one "
                      "for each DATA"},
    [CLI_EXPECTED_SEQ] = {"expected-seq", 0, VALUE_REQUIRED, "N", SCOPE_LISTED,
                          "only if the last event is N (0: only if there are no events)"},
    [CLI_TRUNCATE_AFTER] = {"truncate-after", 0, VALUE_REQUIRED, "N", SCOPE_LISTED,
                            "remove all events after N before appending"},
    [CLI_AFTER] = {"after", 0, VALUE_REQUIRED, "N", SCOPE_LISTED,
                   "only events or revisions after N"},
    [CLI_BEFORE] = {"before", 0, VALUE_REQUIRED, "N", SCOPE_LISTED, "only events before N"},
    [CLI_LAST] = {"last", 0, VALUE_REQUIRED, "N", SCOPE_LISTED,
                  "only the last N events (1 to 500), oldest first"},
    [CLI_FOLLOW] = {"follow", 0, VALUE_NONE, NULL, SCOPE_LISTED,
                    "print events as they are appended, until Ctrl-C or --timeout"},
    [CLI_DATA_DIR] = {"data-dir", 0, VALUE_REQUIRED, "DIR", SCOPE_LISTED,
                      "the node's data directory (required)"},
    [CLI_NAME] = {"name", 0, VALUE_REQUIRED, "NAME", SCOPE_LISTED, "node name [n1]"},
    [CLI_PEER_ADDRESS] = {"peer-address", 0, VALUE_REQUIRED, "HOST:PORT", SCOPE_LISTED,
                          "address that other nodes use to reach the node"},
    [CLI_API_ADDRESS] = {"api-address", 0, VALUE_REQUIRED, "HOST:PORT", SCOPE_LISTED,
                         "address that clients use to reach the node"},
    [CLI_INSPECT] = {"inspect", 0, VALUE_NONE, NULL, SCOPE_LISTED,
                     "only show what each data directory contains and which is the newest"},
    [CLI_YES] = {"yes", 0, VALUE_NONE, NULL, SCOPE_LISTED,
                 "apply the change; without this flag, the command is a dry run"},
    [CLI_ZONE] = {"zone", 0, VALUE_REQUIRED, "ZONE", SCOPE_LISTED, "failure zone of the node"},
    [CLI_ROLE] = {"role", 0, VALUE_REQUIRED, "ROLE", SCOPE_LISTED, "voter, standby or spare"},
    [CLI_FORCE] = {"force", 0, VALUE_NONE, NULL, SCOPE_LISTED,
                   "make the change even if voters are down, as long as a majority is healthy"},
    [CLI_TO] = {"to", 0, VALUE_REQUIRED, "NAME", SCOPE_LISTED, "name of the new leader"},
    [CLI_TO_REVISION] = {"to-revision", 0, VALUE_REQUIRED, "N", SCOPE_LISTED,
                         "restore up to this revision"},
    [CLI_TO_TIME] = {"to-time", 0, VALUE_REQUIRED, "TIME", SCOPE_LISTED,
                     "restore up to this time (cluster time), such as 2026-11-29T12:00:00Z"},
    [CLI_LATEST] = {"latest", 0, VALUE_NONE, NULL, SCOPE_LISTED,
                    "if the archive ends before the target, restore its latest state"},
    [CLI_ACCEPT_HASH_MISMATCH] = {"accept-hash-mismatch", 0, VALUE_NONE, NULL, SCOPE_LISTED,
                                  "keep the state even if it does not have the recorded hash"},
    [CLI_CLUSTER] = {"cluster", 0, VALUE_REQUIRED, "UUID", SCOPE_LISTED,
                     "cluster UUID, if the repository contains several clusters"},
    [CLI_KEY_FILE] = {"archive-key-file", 0, VALUE_REQUIRED, "FILE", SCOPE_LISTED,
                      "key file for an encrypted archive"},
    [CLI_WORK_DIR] = {"work-dir", 0, VALUE_REQUIRED, "DIR", SCOPE_LISTED,
                      "directory for temporary files; needs space for the entire state (verify, "
                      "restore) or 64 MiB (copy) [TMPDIR, else /tmp]"},
    [CLI_RETENTION] = {"retention", 0, VALUE_REQUIRED, "TIME", SCOPE_LISTED,
                       "how far back point-in-time restore must reach, in whole days [30d]"},
    [CLI_PREFIX] = {"prefix", 0, VALUE_NONE, NULL, SCOPE_LISTED,
                    "delete all items whose keys start with KEY"},
    [CLI_READY] = {"ready", 0, VALUE_NONE, NULL, SCOPE_LISTED,
                   "also require that each node has a leader and has caught up"},
    [CLI_WAIT] =
        {"wait", 0, VALUE_NONE, NULL, SCOPE_LISTED,
         "wait until the nodes are healthy, or the task or erasure has finished, up to --timeout"},
    [CLI_TIME_ZONE] = {"time-zone", 0, VALUE_REQUIRED, "NAME", SCOPE_LISTED,
                       "time zone for CRON, such as Europe/Berlin [UTC]"},
    [CLI_SESSION] = {"session", 0, VALUE_REQUIRED, "ID", SCOPE_LISTED, "session id"},
    [CLI_BLOCKS] = {"blocks", 0, VALUE_REQUIRED, "ID", SCOPE_LISTED,
                    "only the tasks that block task ID"},
    [CLI_PARENT] = {"parent", 0, VALUE_REQUIRED, "ID", SCOPE_LISTED,
                    "only the children of task ID"},
    [CLI_NOW] = {"now", 0, VALUE_NONE, NULL, SCOPE_LISTED,
                 "if the task is queued, skip its backoff or delay"},
    [CLI_ERROR] = {"error", 0, VALUE_REQUIRED, "TYPE", SCOPE_LISTED,
                   "only tasks with this error type ('' for errors without a type)"},
    [CLI_MAX_REVISION] = {"max-revision", 0, VALUE_REQUIRED, "N", SCOPE_LISTED,
                          "skip tasks that changed after revision N [current revision]"},
    [CLI_PAUSE] = {"pause", 0, VALUE_REQUIRED, "TIME", SCOPE_LISTED,
                   "do not start tasks for this long: 30s, 15m, 2h"},
    [CLI_RESUME] = {"resume", 0, VALUE_NONE, NULL, SCOPE_LISTED, "resume a paused agent"},
    [CLI_MAX_RUNNING] = {"max-running", 0, VALUE_REQUIRED, "N|none", SCOPE_LISTED,
                         "maximum number of tasks running at once"},
    [CLI_MAX_STARTS] = {"max-starts-per-minute", 0, VALUE_REQUIRED, "N|none", SCOPE_LISTED,
                        "maximum number of attempts started per minute, across all workers"},
    [CLI_MANUAL] = {"manual", 0, VALUE_OPTIONAL, NULL, SCOPE_LISTED,
                    "mark the agent's tasks as handled by people, so long waits are expected; "
                    "--manual=false clears this"},
    [CLI_ALL_NAMESPACES] =
        {"all-namespaces", 0, VALUE_NONE, NULL, SCOPE_LISTED,
         "list the agents with the longest waits or latest failures across all namespaces"},
    [CLI_MAX_BYTES] = {"max-bytes", 0, VALUE_REQUIRED, "SIZE|none", SCOPE_LISTED,
                       "storage quota of the namespace: 512K, 64M, 10G"},
    [CLI_MAX_TASKS] = {"max-tasks", 0, VALUE_REQUIRED, "N|none", SCOPE_LISTED,
                       "maximum number of unfinished tasks"},
    [CLI_WRITES_PER_S] = {"writes-per-s", 0, VALUE_REQUIRED, "N|none", SCOPE_LISTED,
                          "maximum number of writes per second"},
    [CLI_MAX_ANSWER_BYTES] = {"max-answer-bytes", 0, VALUE_REQUIRED, "SIZE|none", SCOPE_LISTED,
                              "maximum total size of the responses stored for Idempotency-Key"},
    [CLI_MODE] = {"mode", 0, VALUE_REQUIRED, "MODE", SCOPE_LISTED, "open or read-only"},
    [CLI_AUTHORITY] = {"authority", 0, VALUE_REQUIRED, "FILE", SCOPE_LISTED,
                       "the cluster's key file [the file that the node uses]"},
    [CLI_FINISH] = {"finish", 0, VALUE_NONE, NULL, SCOPE_LISTED,
                    "finish the rotation: revoke the old key or token"},
    [CLI_UNDO] =
        {"undo", 0, VALUE_NONE, NULL, SCOPE_LISTED,
         "allow the member to become leader again (drain), or revoke the new token (token rotate)"},
    [CLI_RATES] = {"rates", 0, VALUE_NONE, NULL, SCOPE_LISTED,
                   "show recent request rates, response times and finished tasks"},
    [CLI_SLOW] = {"slow", 0, VALUE_NONE, NULL, SCOPE_LISTED,
                  "list slow requests and what they waited for"},
    [CLI_AUDIT] = {"audit", 0, VALUE_NONE, NULL, SCOPE_LISTED,
                   "list deletions, administrative changes and rejected requests"},
    [CLI_FOR_RESTART] = {"for-restart", 0, VALUE_NONE, NULL, SCOPE_LISTED,
                         "wait until the member can safely restart, up to --timeout"},
    [CLI_TOKEN_FILE] = {"token-file", 0, VALUE_REQUIRED, "FILE", SCOPE_ALL,
                        "read the token from FILE [HOLDFAST_TOKEN holds the token itself]"},
    [CLI_ISSUER] = {"issuer", 0, VALUE_REQUIRED, "TEXT", SCOPE_LISTED,
                    "expected \"iss\" claim [from the issuer's OpenID configuration]"},
    [CLI_AUDIENCE] =
        {"audience", 0, VALUE_REQUIRED, "TEXT", SCOPE_LISTED,
         "expected \"aud\" claim of tokens for your app; comma-separated or repeated for several"},
    [CLI_AUDIENCE_CLAIM] = {"audience-claim", 0, VALUE_REQUIRED, "CLAIM", SCOPE_LISTED,
                            "claim that contains the audience, such as client_id or azp [aud]"},
    [CLI_SUBJECT] = {"subject", 0, VALUE_REQUIRED, "CLAIM", SCOPE_LISTED,
                     "claim that contains the user id [sub]"},
    [CLI_KEYS] = {"keys", 0, VALUE_REQUIRED, "FILE|URL", SCOPE_LISTED,
                  "the issuer's public keys: a JWK set, a PEM file, or the URL of its OpenID "
                  "configuration; - reads standard input"},
    [CLI_ORIGINS] =
        {"origins", 0, VALUE_REQUIRED, "URL", SCOPE_LISTED,
         "browser origins allowed to call the API (CORS), comma-separated or repeated; or none"},
    [CLI_ITEMS] = {"items", 0, VALUE_REQUIRED, "PREFIX", SCOPE_LISTED,
                   "restore the items whose keys start with PREFIX"},
    [CLI_OVERWRITE] = {"overwrite", 0, VALUE_NONE, NULL, SCOPE_LISTED,
                       "also overwrite sessions and items that differ from the source"},
    [CLI_AS] = {"as", 0, VALUE_REQUIRED, "NAME", SCOPE_LISTED,
                "restore a copy into this new namespace"},
    [CLI_REPLACE] = {"replace", 0, VALUE_NONE, NULL, SCOPE_LISTED,
                     "delete the current contents of the namespace"},
    [CLI_EDITED] = {"edited", 0, VALUE_NONE, NULL, SCOPE_LISTED,
                    "accept an export whose end line is incorrect or missing"},
    [CLI_PAUSED] = {"paused", 0, VALUE_NONE, NULL, SCOPE_LISTED,
                    "pause the imported agents and schedules"},
    [CLI_WITH_ERASED] = {"with-erased", 0, VALUE_NONE, NULL, SCOPE_LISTED,
                         "continue even if this may restore data of erased users"},
    [CLI_FULL_SPEED] = {"full-speed", 0, VALUE_NONE, NULL, SCOPE_LISTED,
                        "import at full speed, without pausing for other tenants' writes"},
    [CLI_VALUES] = {"values", 0, VALUE_NONE, NULL, SCOPE_LISTED, "also show the stored values"},
    [CLI_SET] = {"set", 0, VALUE_REQUIRED, "FIELD=VALUE", SCOPE_LISTED,
                 "set a field of the task, such as timeout_ms=5m; may be repeated"},
};

const struct cli_command *cli_command_at(const struct cli_command *const *catalog, size_t n)
{
    for (; *catalog != NULL; catalog++) {
        for (const struct cli_command *command = *catalog; command->name != NULL; command++) {
            if (n-- == 0) {
                return command;
            }
        }
    }
    return NULL;
}

bool cli_flag_fits(enum cli_flag flag, const struct cli_command *command)
{
    return cli_flags[flag].scope == SCOPE_ALL || (command->flags >> flag & 1) != 0;
}

bool cli_field_fits(const struct task_field *field, const struct cli_command *command)
{
    return field->form != TASK_FORM_JSON && strcmp(field->name, "agent_id") != 0 &&
           ((field->flags & TASK_IN_SCHEDULE) != 0 || strcmp(command->group, "task") == 0);
}
