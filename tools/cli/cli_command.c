#include "tools/cli/cli_command.h"

#include "tools/client/endpoint.h"

const struct cli_flag_info cli_flags[N_CLI_FLAGS] = {
    [CLI_ENDPOINT] =
        {"endpoint", 'e', VALUE_REQUIRED, "URL", SCOPE_ALL,
         "API address of a node, or several separated by commas; or the data directory "
         "of the node on this machine [HOLDFAST_ENDPOINTS, else " ENDPOINT_DEFAULT "]"},
    [CLI_CA] = {"ca", 0, VALUE_REQUIRED, "FILE", SCOPE_ALL,
                "encrypt connections, and trust the certificate in FILE alone, as holdfast tls ca "
                "prints it [HOLDFAST_CA]"},
    [CLI_NAMESPACE] = {"namespace", 'n', VALUE_REQUIRED, "NAME", SCOPE_ALL,
                       "namespace of the items and sessions [HOLDFAST_NAMESPACE, else default]"},
    [CLI_OUTPUT] = {"output", 'o', VALUE_REQUIRED, "table|json", SCOPE_ALL,
                    "format of the output [table]"},
    [CLI_TIMEOUT] = {"timeout", 't', VALUE_REQUIRED, "TIME", SCOPE_ALL,
                     "time limit for the whole command, including retries [15s]"},
    [CLI_HELP] = {"help", 'h', VALUE_NONE, NULL, SCOPE_ALL, "print this help and exit"},
    [CLI_VERSION] = {"version", 0, VALUE_NONE, NULL, SCOPE_ALL, "print the version and exit"},
    [CLI_STALE] = {"stale", 0, VALUE_NONE, NULL, SCOPE_LISTED,
                   "read the local state of one node, which may be older"},
    [CLI_MIN_REVISION] = {"min-revision", 0, VALUE_REQUIRED, "N", SCOPE_LISTED,
                          "read the local state of one node once it has reached revision N"},
    [CLI_TTL] = {"ttl", 0, VALUE_REQUIRED, "TIME", SCOPE_LISTED,
                 "time-to-live, after which it expires: 500ms, 30s, 5m, 2h, 7d"},
    [CLI_IF_MATCH] = {"if-match", 0, VALUE_REQUIRED, "N|*", SCOPE_LISTED,
                      "only if it is unchanged since revision N (*: only if it exists)"},
    [CLI_IF_NONE_MATCH] = {"if-none-match", 0, VALUE_OPTIONAL, NULL, SCOPE_LISTED,
                           "only if it does not exist"},
    [CLI_CONTENT_TYPE] = {"content-type", 0, VALUE_REQUIRED, "TYPE", SCOPE_LISTED,
                          "application/json or application/octet-stream [application/json]"},
    [CLI_STRING] = {"string", 0, VALUE_NONE, NULL, SCOPE_LISTED,
                    "take the value as text, and store it as a JSON string"},
    [CLI_AGENT] = {"agent", 0, VALUE_REQUIRED, "ID", SCOPE_LISTED, "the agent that it belongs to"},
    [CLI_USER] = {"user", 0, VALUE_REQUIRED, "ID", SCOPE_LISTED, "the user that it belongs to"},
    [CLI_METADATA] = {"metadata", 0, VALUE_REQUIRED, "KEY=VALUE", SCOPE_LISTED,
                      "one pair of its metadata; may be repeated"},
    [CLI_STATE] =
        {"state", 0, VALUE_REQUIRED, "JSON", SCOPE_LISTED,
         "state of the session, a JSON object; - reads it from standard input, @FILE from a file"},
    [CLI_STATUS] = {"status", 0, VALUE_REQUIRED, "STATUS", SCOPE_LISTED,
                    "of a session: active, paused or closed; of a task: queued, running, "
                    "succeeded, failed or cancelled"},
    [CLI_SORT] = {"sort", 0, VALUE_REQUIRED, "KEY", SCOPE_LISTED,
                  "sort sessions by created [default] or updated, namespaces by bytes or quota, "
                  "and the agents of all namespaces by wait or failure"},
    [CLI_ORDER] = {"order", 0, VALUE_REQUIRED, "asc|desc", SCOPE_LISTED,
                   "ascending or descending order"},
    [CLI_LIMIT] = {"limit", 0, VALUE_REQUIRED, "N", SCOPE_LISTED,
                   "number of rows per page, 1 to 500 [50]"},
    [CLI_CURSOR] = {"cursor", 0, VALUE_REQUIRED, "CURSOR", SCOPE_LISTED,
                    "continue after an earlier page, with the cursor that it showed"},
    [CLI_ALL] = {"all", 0, VALUE_NONE, NULL, SCOPE_LISTED,
                 "show all pages of a list; with status, what each node sees"},
    [CLI_TYPE] = {"type", 0, VALUE_REQUIRED, "TYPE", SCOPE_LISTED,
                  "type of the events [message], or of the task"},
    [CLI_CREATE] = {"create", 0, VALUE_NONE, NULL, SCOPE_LISTED,
                    "create the session if it does not exist"},
    [CLI_EVENT_ID] = {"id", 0, VALUE_REQUIRED, "ID", SCOPE_LISTED,
                      "id of the event or task, which makes sure that there is only one; with "
                      "several events, give one for each DATA"},
    [CLI_EXPECTED_SEQ] = {"expected-seq", 0, VALUE_REQUIRED, "N", SCOPE_LISTED,
                          "only if event N is the last one (0: if there are no events)"},
    [CLI_TRUNCATE_AFTER] = {"truncate-after", 0, VALUE_REQUIRED, "N", SCOPE_LISTED,
                            "first remove all events after N"},
    [CLI_AFTER] = {"after", 0, VALUE_REQUIRED, "N", SCOPE_LISTED,
                   "only events, or revisions, after N"},
    [CLI_BEFORE] = {"before", 0, VALUE_REQUIRED, "N", SCOPE_LISTED, "only events before N"},
    [CLI_LAST] = {"last", 0, VALUE_REQUIRED, "N", SCOPE_LISTED,
                  "only the last N events (1 to 500), oldest first"},
    [CLI_FOLLOW] = {"follow", 0, VALUE_NONE, NULL, SCOPE_LISTED,
                    "print each event when it is appended, until Ctrl-C or --timeout"},
    [CLI_DATA_DIR] = {"data-dir", 0, VALUE_REQUIRED, "DIR", SCOPE_LISTED,
                      "the node's data directory (required)"},
    [CLI_NAME] = {"name", 0, VALUE_REQUIRED, "NAME", SCOPE_LISTED, "name of the node [n1]"},
    [CLI_PEER_ADDRESS] = {"peer-address", 0, VALUE_REQUIRED, "HOST:PORT", SCOPE_LISTED,
                          "address at which the other nodes reach the node"},
    [CLI_API_ADDRESS] = {"api-address", 0, VALUE_REQUIRED, "HOST:PORT", SCOPE_LISTED,
                         "address at which clients reach the node"},
    [CLI_INSPECT] = {"inspect", 0, VALUE_NONE, NULL, SCOPE_LISTED,
                     "only show what the data directories have, and which is the newest"},
    [CLI_YES] = {"yes", 0, VALUE_NONE, NULL, SCOPE_LISTED,
                 "make the change; without this flag, only show it"},
    [CLI_ZONE] = {"zone", 0, VALUE_REQUIRED, "ZONE", SCOPE_LISTED, "failure zone of the node"},
    [CLI_ROLE] = {"role", 0, VALUE_REQUIRED, "ROLE", SCOPE_LISTED, "voter, standby or spare"},
    [CLI_FORCE] = {"force", 0, VALUE_NONE, NULL, SCOPE_LISTED,
                   "make the change although voters are down, as long as a majority is healthy"},
    [CLI_TO] = {"to", 0, VALUE_REQUIRED, "NAME", SCOPE_LISTED, "name of the new leader"},
    [CLI_TO_REVISION] = {"to-revision", 0, VALUE_REQUIRED, "N", SCOPE_LISTED,
                         "restore up to this revision"},
    [CLI_TO_TIME] = {"to-time", 0, VALUE_REQUIRED, "TIME", SCOPE_LISTED,
                     "restore up to this time, by the cluster's clock, like 2026-11-29T12:00:00Z"},
    [CLI_LATEST] = {"latest", 0, VALUE_NONE, NULL, SCOPE_LISTED,
                    "if the archive ends before that point, restore its newest state"},
    [CLI_CLUSTER] = {"cluster", 0, VALUE_REQUIRED, "UUID", SCOPE_LISTED,
                     "UUID of the cluster, if the repository has archives of several"},
    [CLI_KEY_FILE] = {"archive-key-file", 0, VALUE_REQUIRED, "FILE", SCOPE_LISTED,
                      "file with the keys of an encrypted archive"},
    [CLI_WORK_DIR] = {"work-dir", 0, VALUE_REQUIRED, "DIR", SCOPE_LISTED,
                      "directory for temporary files; it needs space for the whole state (verify) "
                      "or 64 MiB (copy) [TMPDIR, else /tmp]"},
    [CLI_RETENTION] = {"retention", 0, VALUE_REQUIRED, "TIME", SCOPE_LISTED,
                       "time of which every point must stay restorable, in whole days [30d]"},
    [CLI_PREFIX] = {"prefix", 0, VALUE_NONE, NULL, SCOPE_LISTED,
                    "delete all items whose keys begin with KEY"},
    [CLI_READY] = {"ready", 0, VALUE_NONE, NULL, SCOPE_LISTED,
                   "the nodes must also see a leader and have caught up"},
    [CLI_WAIT] = {"wait", 0, VALUE_NONE, NULL, SCOPE_LISTED,
                  "wait until all is well, or the task or erasure is done, up to --timeout"},
    [CLI_TIME_ZONE] = {"time-zone", 0, VALUE_REQUIRED, "NAME", SCOPE_LISTED,
                       "time zone of CRON, like Europe/Berlin [UTC]"},
    [CLI_MAX_BYTES] = {"max-bytes", 0, VALUE_REQUIRED, "SIZE|none", SCOPE_LISTED,
                       "limit of what the namespace holds: 512K, 64M, 10G"},
    [CLI_MAX_TASKS] = {"max-tasks", 0, VALUE_REQUIRED, "N|none", SCOPE_LISTED,
                       "limit of unfinished tasks"},
    [CLI_WRITES_PER_S] = {"writes-per-s", 0, VALUE_REQUIRED, "N|none", SCOPE_LISTED,
                          "limit of writes per second"},
    [CLI_MAX_ANSWER_BYTES] = {"max-answer-bytes", 0, VALUE_REQUIRED, "SIZE|none", SCOPE_LISTED,
                              "limit of the answers that are kept for Idempotency-Key"},
    [CLI_AUTHORITY] = {"authority", 0, VALUE_REQUIRED, "FILE", SCOPE_LISTED,
                       "the cluster's key [the file that the node uses]"},
    [CLI_FINISH] = {"finish", 0, VALUE_NONE, NULL, SCOPE_LISTED, "end the old key or token"},
    [CLI_UNDO] = {"undo", 0, VALUE_NONE, NULL, SCOPE_LISTED,
                  "let the member become leader again, or end the new token"},
    [CLI_FOR_RESTART] = {"for-restart", 0, VALUE_NONE, NULL, SCOPE_LISTED,
                         "wait until the member may restart, up to --timeout"},
    [CLI_TOKEN_FILE] = {"token-file", 0, VALUE_REQUIRED, "FILE", SCOPE_ALL,
                        "file with the token to send [HOLDFAST_TOKEN has the token itself]"},
    [CLI_ISSUER] = {"issuer", 0, VALUE_REQUIRED, "TEXT", SCOPE_LISTED,
                    "what the tokens have as \"iss\" [as the configuration says]"},
    [CLI_AUDIENCE] = {"audience", 0, VALUE_REQUIRED, "TEXT", SCOPE_LISTED,
                      "what tokens for your app have in \"aud\"; several with commas, or repeated"},
    [CLI_AUDIENCE_CLAIM] = {"audience-claim", 0, VALUE_REQUIRED, "CLAIM", SCOPE_LISTED,
                            "the claim with the audience, such as client_id or azp [aud]"},
    [CLI_SUBJECT] = {"subject", 0, VALUE_REQUIRED, "CLAIM", SCOPE_LISTED,
                     "the claim with the user's id [sub]"},
    [CLI_KEYS] = {"keys", 0, VALUE_REQUIRED, "FILE|URL", SCOPE_LISTED,
                  "the issuer's public keys: a JWK set, PEM, or the URL of its configuration; - "
                  "reads standard input"},
    [CLI_ORIGINS] = {"origins", 0, VALUE_REQUIRED, "URL", SCOPE_LISTED,
                     "web pages that may call the API, with commas or repeated; or none"},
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
