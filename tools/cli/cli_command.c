#include "tools/cli/cli_command.h"

#include "tools/client/endpoint.h"

const struct cli_command_info cli_commands[N_COMMANDS] = {
    [COMMAND_STATUS] =
        {NULL, "status", "", 0, 0, "show the members, who leads, and what is wrong",
         "Asks one node, and also works without a leader. Warnings are written "
         "below the table. The\n"
         "exit status is 5 if there is no leader. With --all, every endpoint and "
         "member is asked for\n"
         "what it sees itself, and the exit status is 5 if one is not ready.\n"
         "\n"
         "Examples:\n"
         "  holdfast status\n"
         "  holdfast status --all\n"
         "  holdfast status --wait --timeout 2m     # until all members are healthy\n"
         "  holdfast status -o json | jq .leader\n"},
    [COMMAND_PING] = {NULL, "ping", "", 0, 0, "check whether nodes answer",
                      "Asks every endpoint once. With --ready, a node must also see a leader and "
                      "have caught up. The\n"
                      "exit status is 5 if one does not.\n"
                      "\n"
                      "Examples:\n"
                      "  holdfast ping\n"
                      "  holdfast ping --ready --wait --timeout 1m   # until all are ready\n"},
    [COMMAND_GET] =
        {NULL, "get", "KEY", 1, 1, "print the value of an item",
         "Prints only the value, byte for byte. On a terminal, control characters are escaped, and "
         "a\n"
         "value that is not JSON is not shown. With -o json you also get the key, revision, "
         "content\n"
         "type and time of expiry.\n"
         "\n"
         "Examples:\n"
         "  holdfast get settings/theme\n"
         "  holdfast get avatar.png >avatar.png\n"
         "  holdfast get --stale settings/theme        # from the local state of one node\n"},
    [COMMAND_PUT] =
        {NULL, "put", "KEY VALUE", 2, 2, "write an item",
         "VALUE is JSON; - reads it from standard input and @FILE from a file. Put -- before a KEY "
         "or\n"
         "VALUE that begins with a dash.\n"
         "\n"
         "Examples:\n"
         "  holdfast put settings/theme '{\"dark\": true}'\n"
         "  holdfast put greeting --string 'hello, world'\n"
         "  holdfast put avatar.png @avatar.png --content-type application/octet-stream\n"
         "  holdfast put locks/nightly '\"me\"' --if-none-match --ttl 30s   # take a lock\n"
         "  holdfast put counter 8 --if-match 41      # if unchanged since revision 41\n"},
    [COMMAND_DELETE] =
        {NULL, "delete", "KEY", 1, 1, "delete an item",
         "Examples:\n"
         "  holdfast delete settings/theme\n"
         "  holdfast delete locks/nightly --if-match 42  # release your own lock\n"
         "  holdfast delete --prefix cache/              # all items below cache/\n"},
    [COMMAND_LIST] = {NULL, "list", "[PREFIX]", 0, 1, "list items in the order of their keys",
                      "Examples:\n"
                      "  holdfast list settings/\n"
                      "  holdfast list --all -o json\n"},
    [COMMAND_WATCH] = {NULL, "watch", "[PREFIX]", 0, 1, "print what changes, until Ctrl-C",
                       "PREFIX is that of a resource: items/web/, sessions/s1 or tasks/. Contents "
                       "are not shown.\n"
                       "\n"
                       "Examples:\n"
                       "  holdfast watch\n"
                       "  holdfast watch tasks/ --agent coder\n"
                       "  holdfast watch items/settings/ --after 41 -o json\n"},
    [COMMAND_SESSION_CREATE] = {"session", "create", "[ID]", 0, 1, "create a session",
                                "Without an ID, the server generates one. If a session with this "
                                "ID exists, its document is\n"
                                "replaced and its log stays, unless you give --if-none-match.\n"
                                "\n"
                                "Examples:\n"
                                "  holdfast session create --agent support --user u7\n"
                                "  holdfast session create s1 --metadata team=blue "
                                "--state '{\"n\": 1}'\n"},
    [COMMAND_SESSION_GET] = {"session", "get", "ID", 1, 1, "show a session's document",
                             "Examples:\n"
                             "  holdfast session get s1\n"
                             "  holdfast session get s1 -o json | jq .state\n"},
    [COMMAND_SESSION_LIST] = {"session", "list", "", 0, 0, "list sessions, the newest first",
                              "Examples:\n"
                              "  holdfast session list --agent support --status active\n"
                              "  holdfast session list --sort updated --limit 10\n"},
    [COMMAND_SESSION_PATCH] =
        {"session", "patch", "ID [PATCH]", 1, 2, "change some fields of a session",
         "PATCH is a JSON merge patch: null resets a field, and removes a member of state or "
         "metadata; -\n"
         "reads it from standard input and @FILE from a file. The flags set single fields.\n"
         "\n"
         "Examples:\n"
         "  holdfast session patch s1 --status paused\n"
         "  holdfast session patch s1 '{\"state\": {\"step\": 4}}' --if-match 41\n"},
    [COMMAND_SESSION_TOUCH] = {"session", "touch", "ID", 1, 1,
                               "restart the time until a session expires",
                               "Examples:\n"
                               "  holdfast session touch s1\n"
                               "  holdfast session touch s1 --ttl 1h\n"},
    [COMMAND_SESSION_APPEND] =
        {"session", "append", "ID DATA...", 2, 257, "append events to a session's log",
         "Each DATA is the JSON of one event; - reads it from standard input and @FILE from a "
         "file.\n"
         "Either all events are appended, or none.\n"
         "\n"
         "Examples:\n"
         "  holdfast session append s1 '{\"role\": \"user\", \"text\": \"hi\"}'\n"
         "  holdfast session append s2 --create --string 'first words'\n"
         "  holdfast session append s1 '{\"n\": 2}' --expected-seq 1  # after event 1\n"},
    [COMMAND_SESSION_EVENTS] = {"session", "events", "ID", 1, 1, "show a session's log",
                                "Examples:\n"
                                "  holdfast session events s1 --last 20\n"
                                "  holdfast session events s1 --after 100 --all -o json\n"
                                "  holdfast session events s1 --follow\n"},
    [COMMAND_SESSION_DELETE] = {"session", "delete", "ID", 1, 1, "delete a session and its log",
                                "Examples:\n"
                                "  holdfast session delete s1\n"},
    [COMMAND_AGENT_LIST] = {"agent", "list", "", 0, 0, "list agents with their instances and tasks",
                            "Examples:\n"
                            "  holdfast agent list\n"},
    [COMMAND_AGENT_GET] = {"agent", "get", "ID", 1, 1, "show an agent",
                           "Examples:\n"
                           "  holdfast agent get coder -o json | jq .queued\n"},
    [COMMAND_AGENT_RETRY] = {"agent", "retry", "ID", 1, 1,
                             "let all failed tasks of an agent start over",
                             "Examples:\n"
                             "  holdfast agent retry coder\n"},
    [COMMAND_AGENT_DELETE] = {"agent", "delete", "ID", 1, 1,
                              "delete an agent that has no tasks and no instances",
                              "Examples:\n"
                              "  holdfast agent delete coder\n"},
    [COMMAND_TASK_CREATE] = {"task", "create", "AGENT [PAYLOAD]", 1, 2,
                             "create a task for an agent",
                             "PAYLOAD is JSON; - reads it from standard input and @FILE from a "
                             "file. With --id, a task that\n"
                             "exists already is not created again.\n"
                             "\n"
                             "Examples:\n"
                             "  holdfast task create greeter '{\"name\": \"Ada\"}' --id hello\n"
                             "  holdfast task get hello --wait -o json | jq .result\n"},
    [COMMAND_TASK_GET] =
        {"task", "get", "ID", 1, 1, "show a task with its payload and result",
         "With --wait, the command ends when the task has ended, whatever became of it.\n"
         "\n"
         "Examples:\n"
         "  holdfast task get hello\n"
         "  holdfast task get hello --wait --timeout 10m\n"},
    [COMMAND_TASK_LIST] = {"task", "list", "", 0, 0, "list tasks, the newest first",
                           "Examples:\n"
                           "  holdfast task list --agent coder --status failed\n"},
    [COMMAND_TASK_CANCEL] = {"task", "cancel", "ID", 1, 1, "cancel a task",
                             "A worker that has it is told, and has 30 seconds to end it.\n"
                             "\n"
                             "Examples:\n"
                             "  holdfast task cancel hello\n"},
    [COMMAND_TASK_RETRY] = {"task", "retry", "ID", 1, 1,
                            "let a failed or cancelled task start over",
                            "Examples:\n"
                            "  holdfast task retry hello\n"},
    [COMMAND_SCHEDULE_CREATE] =
        {"schedule", "create", "ID CRON AGENT [PAYLOAD]", 3, 4, "create tasks at certain times",
         "CRON has the five fields of crontab, or is like \"@every 90s\". A schedule with this ID "
         "is\n"
         "replaced.\n"
         "\n"
         "Examples:\n"
         "  holdfast schedule create r '0 9 * * mon-fri' reporter --time-zone Asia/Tokyo\n"
         "  holdfast schedule create tidy '@every 10m' janitor '{\"deep\": true}'\n"},
    [COMMAND_SCHEDULE_LIST] = {"schedule", "list", "", 0, 0, "list schedules with their next times",
                               "Examples:\n"
                               "  holdfast schedule list\n"},
    [COMMAND_SCHEDULE_PAUSE] = {"schedule", "pause", "ID", 1, 1,
                                "keep a schedule from creating tasks",
                                "Examples:\n"
                                "  holdfast schedule pause report\n"},
    [COMMAND_SCHEDULE_RESUME] = {"schedule", "resume", "ID", 1, 1, "let a paused schedule go on",
                                 "What it missed while it was paused is not made up.\n"
                                 "\n"
                                 "Examples:\n"
                                 "  holdfast schedule resume report\n"},
    [COMMAND_SCHEDULE_DELETE] = {"schedule", "delete", "ID", 1, 1,
                                 "delete a schedule; its tasks stay",
                                 "Examples:\n"
                                 "  holdfast schedule delete report\n"},
    [COMMAND_USER_DELETE] =
        {"user", "delete", "USER", 1, 1, "delete everything with this user_id",
         "Sessions, items, tasks and schedules of the namespace that have USER as their user_id "
         "are\n"
         "deleted in the background. With --wait, the command ends when they are. The answer says\n"
         "until when backups have them: after a restore of one from before, erase the user again.\n"
         "\n"
         "Examples:\n"
         "  holdfast user delete ada@example.org --wait --timeout 10m\n"},
    [COMMAND_USER_ERASURE] = {"user", "erasure", "ID", 1, 1, "show how far an erasure is",
                              "ID is what holdfast user delete has printed.\n"
                              "\n"
                              "Examples:\n"
                              "  holdfast user erasure 4711 --wait\n"},
    [COMMAND_NAMESPACE_CREATE] =
        {"namespace", "create", "NAME", 1, 1, "create a namespace",
         "A namespace keeps the items and sessions of one tenant apart from all others. "
         "\"default\" "
         "always\n"
         "exists. If there is one with this name, only its metadata is replaced, unless you give\n"
         "--if-none-match.\n"
         "\n"
         "Examples:\n"
         "  holdfast namespace create blue --metadata owner=ops --max-bytes 10G\n"
         "  holdfast put greeting '\"hello\"' -n blue\n"},
    [COMMAND_NAMESPACE_GET] = {"namespace", "get", "NAME", 1, 1,
                               "show a namespace, its quotas and what it holds",
                               "The last rows count what is there: bytes is what max_bytes limits, "
                               "answer_bytes what\n"
                               "max_answer_bytes limits, and queued and running tasks are what "
                               "max_tasks limits.\n"
                               "\n"
                               "Examples:\n"
                               "  holdfast namespace get blue\n"
                               "  holdfast namespace get blue -o json | jq .stats.bytes\n"},
    [COMMAND_NAMESPACE_PATCH] =
        {"namespace", "patch", "NAME", 1, 1, "change the quotas or metadata of a namespace",
         "What is not given stays as it is.\n"
         "\n"
         "Examples:\n"
         "  holdfast namespace patch blue --max-bytes 10G --max-tasks 50000\n"
         "  holdfast namespace patch blue --max-bytes none\n"},
    [COMMAND_NAMESPACE_LIST] = {"namespace", "list", "", 0, 0,
                                "list namespaces in the order of their names",
                                "Examples:\n"
                                "  holdfast namespace list\n"},
    [COMMAND_NAMESPACE_DELETE] =
        {"namespace", "delete", "NAME", 1, 1, "delete a namespace with everything in it",
         "All its items and sessions are gone at once, and can only be had "
         "back from the archive.\n"
         "\n"
         "Examples:\n"
         "  holdfast namespace delete blue\n"},
    [COMMAND_TOKEN_CREATE] =
        {"token", "create", "NAME RIGHT...", 2, SIZE_MAX, "create a token and print it",
         "Whoever has the token can do what its rights say: read:shop or write:shop for one "
         "namespace, read or write for all, monitor, backup, admin, or none. The cluster does not "
         "know the token itself, so keep what is printed. A token that exists is not replaced.\n"
         "\n"
         "Examples:\n"
         "  holdfast token create web write:shop monitor >web.token\n"
         "  holdfast token create ann admin --ttl 30d\n"
         "  holdfast status --token-file web.token\n"},
    [COMMAND_TOKEN_LIST] = {"token", "list", "", 0, 0, "list tokens with their rights",
                            "The rights of \"anonymous\" are those of requests without a token. "
                            "If it is not there, they may do everything.\n"
                            "\n"
                            "Examples:\n"
                            "  holdfast token list\n"},
    [COMMAND_TOKEN_SHOW] = {"token", "show", "NAME", 1, 1, "show a token's rights and times",
                            "Examples:\n"
                            "  holdfast token show web\n"},
    [COMMAND_TOKEN_SET] =
        {"token", "set", "NAME RIGHT...", 2, SIZE_MAX, "replace the rights of a token",
         "The token itself and the time when it expires stay. \"anonymous\" stands for requests "
         "without a token.\n"
         "\n"
         "Examples:\n"
         "  holdfast token set web read:shop\n"
         "  holdfast token set anonymous none\n"},
    [COMMAND_TOKEN_ROTATE] =
        {"token", "rotate", "NAME", 1, 1, "replace a token, in two steps",
         "The first step prints a new token; the old one is still good. Give the new one to all "
         "who "
         "need it, then end the old one with --finish. With --undo, the new one ends instead.\n"
         "\n"
         "Examples:\n"
         "  holdfast token rotate web >web.token\n"
         "  holdfast token rotate web --finish\n"},
    [COMMAND_TOKEN_DELETE] = {"token", "delete", "NAME", 1, 1, "delete a token",
                              "Examples:\n"
                              "  holdfast token delete web\n"},
    [COMMAND_ISSUER_CREATE] =
        {"issuer", "create", "NAME RIGHT...", 2, SIZE_MAX, "let an app's users in",
         "An app's users send the JSON Web Token that they have from the app's issuer, and each "
         "can "
         "do what the rights say: own:shop is for the user's own sessions. Most issuers have a "
         "configuration that names them and their keys; others need --issuer, and a file with "
         "their public keys.\n"
         "\n"
         "Examples:\n"
         "  holdfast issuer create users own:shop --audience shop \\\n"
         "      --keys https://id.example.com/.well-known/openid-configuration\n"
         "  holdfast issuer create users read --issuer app --audience shop --keys a.pem\n"},
    [COMMAND_ISSUER_LIST] = {"issuer", "list", "", 0, 0, "list issuers with their rights",
                             "Examples:\n"
                             "  holdfast issuer list\n"},
    [COMMAND_ISSUER_SHOW] = {"issuer", "show", "NAME", 1, 1, "show an issuer and its keys",
                             "Examples:\n"
                             "  holdfast issuer show users\n"},
    [COMMAND_ISSUER_SET] =
        {"issuer", "set", "NAME [RIGHT...]", 1, SIZE_MAX, "change an issuer, or fetch its keys",
         "What is not given stays. Issuers replace their keys now and then, so run it with --keys "
         "from a timer, as once an hour. It changes nothing if the keys are the same, or cannot be "
         "had.\n"
         "\n"
         "Examples:\n"
         "  holdfast issuer set users \\\n"
         "      --keys https://id.example.com/.well-known/openid-configuration\n"
         "  holdfast issuer set users own:shop read:catalog\n"
         "  holdfast issuer set users --origins https://shop.example.com\n"},
    [COMMAND_ISSUER_DELETE] = {"issuer", "delete", "NAME", 1, 1,
                               "delete an issuer: its users cannot get in any more",
                               "Examples:\n"
                               "  holdfast issuer delete users\n"},
    [COMMAND_MEMBER_LIST] = {"member", "list", "", 0, 0, "show the members",
                             "The same as holdfast status.\n"
                             "\n"
                             "Examples:\n"
                             "  holdfast member list -o json | jq '.members[].name'\n"},
    [COMMAND_MEMBER_ADD] =
        {"member", "add", "NAME", 1, 1, "add a node to the cluster",
         "Usually not needed: a node that runs with --join asks the cluster to add it. Use this "
         "command\n"
         "if that node cannot reach the cluster's API. The node must be running with --join; the "
         "leader\n"
         "connects to it before anything changes. Without --role, it becomes a voter once it has "
         "caught\n"
         "up, if the cluster has fewer voters than the leader's --target-voters.\n"
         "\n"
         "Examples:\n"
         "  holdfast member add n4 --peer-address h4:7081 --api-address h4:7080\n"},
    [COMMAND_MEMBER_REMOVE] =
        {"member", "remove", "NAME", 1, 1, "remove a member permanently",
         "If the member is the leader, it first hands over leadership. The removed node stops, and "
         "its\n"
         "data directory can no longer be used. A removal that would leave too few healthy voters "
         "is\n"
         "refused.\n"
         "\n"
         "Examples:\n"
         "  holdfast member remove n3\n"
         "  holdfast member remove n3 --force   # although another voter is down, too\n"},
    [COMMAND_MEMBER_REPLACE] =
        {"member", "replace", "OLD NEW", 2, 2, "replace a voter with another member",
         "NEW must already be a member and have caught up. It becomes a voter, and OLD is removed\n"
         "permanently: afterwards if OLD is healthy, before if it is not.\n"
         "\n"
         "Examples:\n"
         "  holdfast member replace n3 n4\n"},
    [COMMAND_MEMBER_PROMOTE] =
        {"member", "promote", "NAME", 1, 1, "make a member a voter",
         "The member must be healthy. It first receives everything that it lacks.\n"
         "\n"
         "Examples:\n"
         "  holdfast member promote n4\n"},
    [COMMAND_MEMBER_DEMOTE] =
        {"member", "demote", "NAME", 1, 1, "take away a member's vote",
         "A standby still receives all changes; a spare (--role spare) receives nothing.\n"
         "\n"
         "Examples:\n"
         "  holdfast member demote n3      # it is down for long: go on without it\n"},
    [COMMAND_MEMBER_UPDATE] =
        {"member", "update", "NAME", 1, 1, "change the addresses of a dead member",
         "A member that runs tells the others its addresses itself: restart it with the new ones. "
         "This\n"
         "command is for a member that cannot do that, because the others no longer find it.\n"
         "\n"
         "Examples:\n"
         "  holdfast member update n3 --peer-address 10.0.0.9:7081\n"},
    [COMMAND_MEMBER_INVITE] = {"member", "invite", "NAME", 1, 1,
                               "print the command that starts a new node",
                               "For clusters with an authority.pem. Run it on the machine of a "
                               "member, whose data directory "
                               "is given\n"
                               "with -e [/var/lib/holdfast]. The command that it prints holds an "
                               "invitation, which lets one "
                               "node of this\n"
                               "name join the cluster within an hour.\n"
                               "\n"
                               "Examples:\n"
                               "  sudo holdfast member invite n2 --peer-address 10.0.0.2\n"},
    [COMMAND_TRANSFER] = {NULL, "transfer", "", 0, 0, "transfer leadership to another voter",
                          "Examples:\n"
                          "  holdfast transfer\n"
                          "  holdfast transfer --to n2\n"},
    [COMMAND_DRAIN] =
        {NULL, "drain", "NAME", 1, 1, "keep a member from being the leader",
         "For maintenance of its machine. The member hands over leadership and does not become "
         "leader\n"
         "again until you use --undo or restart it. It stays a voter and serves clients.\n"
         "\n"
         "With --for-restart, the command first waits until all other voters are well and no "
         "other\n"
         "member is drained. So nodes that are restarted by scripts restart one after the other.\n"
         "\n"
         "Examples:\n"
         "  holdfast drain n1\n"
         "  holdfast drain n1 --for-restart -t 1d && systemctl restart holdfast\n"
         "  holdfast drain n1 --undo\n"},
    [COMMAND_SNAPSHOT_SAVE] = {"snapshot", "save", "FILE", 1, 1,
                               "save the whole state to a file, and verify it",
                               "The snapshot has every write that was acknowledged before the "
                               "command began. It is written to\n"
                               "FILE.partial, verified, and then renamed to FILE. A FILE that is a "
                               "pipe or a device is\n"
                               "written to as it is; - is standard output. If the connection "
                               "breaks, the download continues\n"
                               "where it was. The node first writes the snapshot to its own disk, "
                               "so the first byte can take\n"
                               "a while.\n"
                               "\n"
                               "--timeout limits the time without progress, not the whole "
                               "download. Default: 10m until the\n"
                               "first byte, then 60s.\n"
                               "\n"
                               "Examples:\n"
                               "  holdfast snapshot save backup.image\n"
                               "  holdfast snapshot save --stale backup.image   # of one node, "
                               "without a leader\n"},
    [COMMAND_SNAPSHOT_VERIFY] = {"snapshot", "verify", "FILE", 1, 1,
                                 "check every byte of a snapshot file",
                                 "Works without a cluster.\n"
                                 "\n"
                                 "Examples:\n"
                                 "  holdfast snapshot verify backup.image && echo good\n"},
    [COMMAND_SNAPSHOT_INSPECT] =
        {"snapshot", "inspect", "FILE", 1, 1, "describe a snapshot file, and check it",
         "Works without a cluster.\n"
         "\n"
         "Examples:\n"
         "  holdfast snapshot inspect backup.image\n"
         "  holdfast snapshot inspect backup.image -o json | jq .revision\n"},
    [COMMAND_RESTORE] =
        {NULL, "restore", "FILE|URL", 1, 1, "create a new cluster from a snapshot or archive",
         "Writes the data directory DIR, which must be empty or not exist. The cluster is a new "
         "one: it\n"
         "has its own UUID, and its revisions continue far above those of the old cluster. Start "
         "the\n"
         "first node as the output says, and let the others join it with --join. If the restore "
         "is\n"
         "interrupted, run it again. Without other addresses, the node has 127.0.0.1:7080 for "
         "clients\n"
         "and 127.0.0.1:7081 for other nodes.\n"
         "\n"
         "An archive is restored to its newest point, or to the last one before or at "
         "--to-revision or\n"
         "--to-time. If it ends before that point, nothing is restored, unless you add --latest. "
         "After each\n"
         "step, the state is checked against the hash that it had then.\n"
         "\n"
         "Examples:\n"
         "  holdfast restore backup.image --data-dir /var/lib/holdfast --name n1\n"
         "  holdfast restore file:///mnt/n1/archive --data-dir /var/lib/holdfast\n"
         "  holdfast restore file:///mnt/h --data-dir h --to-time 2026-11-29T12:00:00Z\n"},
    [COMMAND_ARCHIVE_LIST] = {"archive", "list", "[URL]", 0, 1,
                              "show the archive's repositories and full backups",
                              "Without a URL, asks a node for its repositories and how far behind "
                              "they are. With a URL, reads\n"
                              "that repository directly, which works without a cluster.\n"
                              "\n"
                              "Examples:\n"
                              "  holdfast archive list\n"
                              "  holdfast archive list file:///var/lib/holdfast/archive\n"},
    [COMMAND_ARCHIVE_NOW] =
        {"archive", "now", "", 0, 0, "archive all up to now, and make a full backup",
         "Asks one node, and waits until each of its repositories has the full backup.\n"
         "\n"
         "Examples:\n"
         "  holdfast archive now --timeout 10m\n"},
    [COMMAND_ARCHIVE_VERIFY] =
        {"archive", "verify", "URL", 1, 1, "check an archive by restoring it",
         "Restores the archive like \"holdfast restore\", but to a temporary directory that is "
         "deleted\n"
         "again. After each step, the state is checked against the hash that it had then.\n"
         "\n"
         "Examples:\n"
         "  holdfast archive verify file:///var/lib/holdfast/archive && echo good\n"},
    [COMMAND_ARCHIVE_SHOW] =
        {"archive", "show", "URL FULL", 2, 2, "describe a full backup",
         "FULL is the name of the full backup, as \"archive list\" shows it.\n"
         "\n"
         "Examples:\n"
         "  holdfast archive show file:///mnt/archive 00000000000000000700-5d0a61c2\n"},
    [COMMAND_ARCHIVE_PIN] =
        {"archive", "pin", "URL FULL", 2, 2, "keep a full backup until it is unpinned",
         "It stays however old it gets. FULL is the name of the full backup, as \"archive list\" "
         "shows it.\n"
         "\n"
         "Examples:\n"
         "  holdfast archive list file:///mnt/archive\n"
         "  holdfast archive pin file:///mnt/archive 00000000000000000700-5d0a61c2\n"},
    [COMMAND_ARCHIVE_UNPIN] =
        {"archive", "unpin", "URL FULL", 2, 2, "let a full backup be removed when it is old",
         "FULL is the name of the full backup, as \"archive list\" shows it.\n"
         "\n"
         "Examples:\n"
         "  holdfast archive unpin file:///mnt/archive 00000000000000000700-5d0a61c2\n"},
    [COMMAND_ARCHIVE_PRUNE] =
        {"archive", "prune", "URL", 1, 1, "remove old backups from a repository",
         "Nodes do this themselves in the repositories that they archive to. Use it for copies of "
         "a\n"
         "repository, and for those of clusters that no longer exist. Everything stays that is "
         "needed\n"
         "to restore a point of the last --retention days, as do pinned full backups, and the "
         "newest\n"
         "full backup of each chain with everything after it. Without --yes, the command only "
         "shows\n"
         "what it would remove.\n"
         "\n"
         "Examples:\n"
         "  holdfast archive prune 's3://second?region=eu-north-1' --retention 90\n"
         "  holdfast archive prune 's3://second?region=eu-north-1' --retention 90 --yes\n"},
    [COMMAND_ARCHIVE_COPY] =
        {"archive", "copy", "FROM TO", 2, 2, "copy an archive to another repository",
         "Copies only what the other repository does not have yet, so you can run it regularly, "
         "or\n"
         "again after an interruption. An encrypted archive is copied as it is, without its keys.\n"
         "\n"
         "Examples:\n"
         "  holdfast archive copy file:///mnt/archive 's3://second?region=eu-north-1'\n"},
    [COMMAND_RECOVER] =
        {NULL, "recover", "[DIR...]", 0, 64, "create a new cluster from a surviving node",
         "Use it only if a majority of the voters will never come back: writes that only they had "
         "are "
         "lost. The\n"
         "node must not be running. Without --yes, the command only shows what the data directory "
         "has\n"
         "and which writes could be missing. The new cluster has its own UUID; nodes of the old "
         "cluster\n"
         "can neither join nor disturb it. If several nodes survived, use the data directory that\n"
         "--inspect marks as the newest.\n"
         "\n"
         "Examples:\n"
         "  holdfast recover --inspect /mnt/n1 /mnt/n2       # which one is the newest?\n"
         "  holdfast recover --data-dir /var/lib/holdfast    # show what would be done\n"
         "  holdfast recover --data-dir /var/lib/holdfast --yes\n"},
    [COMMAND_TLS_NEW] =
        {"tls", "new", "FILE", 1, 1, "make the key of a new cluster, which encrypts its traffic",
         "All nodes of a cluster need the same file: authority.pem in their data directory, or "
         "where\n"
         "holdfastd --authority says. Whoever has it can act as the cluster. A file that exists is "
         "never\n"
         "overwritten.\n"
         "\n"
         "Examples:\n"
         "  holdfast tls new authority.pem\n"},
    [COMMAND_TLS_CA] =
        {"tls", "ca", "[FILE]", 0, 1, "print the certificate by which clients know the cluster",
         "It is no secret, but copy it to clients in a way that you trust: they believe whoever it "
         "vouches for.\n"
         "Without FILE, it comes from the member on this machine, whose data directory is given "
         "with -e\n"
         "[/var/lib/holdfast].\n"
         "\n"
         "Examples:\n"
         "  sudo holdfast tls ca >ca.pem\n"
         "  holdfast tls ca -e data/n1 >ca.pem\n"
         "  holdfast tls ca authority.pem >ca.pem\n"},
    [COMMAND_TLS_ROTATE] =
        {"tls", "rotate", "FILE", 1, 1, "replace the key of a cluster, in two steps",
         "The first step adds a second key to FILE, a copy of the cluster's authority.pem; members "
         "and clients\n"
         "then accept both. With --finish, the first key is removed. Copy the file to all members "
         "after each\n"
         "step. Nothing is interrupted.\n"
         "\n"
         "Examples:\n"
         "  holdfast tls rotate authority.pem\n"
         "  holdfast tls rotate authority.pem --finish\n"},
    [COMMAND_COMPLETION] = {NULL, "completion", "bash", 1, 1,
                            "print a script for completion with the Tab key",
                            "Examples:\n"
                            "  source <(holdfast completion bash)                  # in ~/.bashrc\n"
                            "  holdfast completion bash >/usr/share/bash-completion/completions/"
                            "holdfast\n"},
    [COMMAND_SHOW_VERSION] = {NULL, "version", "", 0, 0, "print the version",
                              "Examples:\n"
                              "  holdfast version\n"},
};

#define BIT(command) ((cli_commands_set)1 << COMMAND_##command)
#define READS                                                                                      \
    (BIT(GET) | BIT(LIST) | BIT(SESSION_GET) | BIT(SESSION_LIST) | BIT(SESSION_EVENTS) |           \
     BIT(SNAPSHOT_SAVE) | BIT(NAMESPACE_GET) | BIT(NAMESPACE_LIST) | BIT(AGENT_LIST) |             \
     BIT(AGENT_GET) | BIT(TASK_GET) | BIT(TASK_LIST) | BIT(SCHEDULE_LIST) | BIT(TOKEN_LIST) |      \
     BIT(TOKEN_SHOW) | BIT(ISSUER_LIST) | BIT(ISSUER_SHOW))
#define FROM_ARCHIVE (BIT(RESTORE) | BIT(ARCHIVE_VERIFY))
#define LISTS                                                                                      \
    (BIT(LIST) | BIT(SESSION_LIST) | BIT(SESSION_EVENTS) | BIT(NAMESPACE_LIST) | BIT(AGENT_LIST) | \
     BIT(TASK_LIST) | BIT(SCHEDULE_LIST) | BIT(TOKEN_LIST) | BIT(ISSUER_LIST))
#define DOCUMENTS    (BIT(SESSION_CREATE) | BIT(SESSION_PATCH))
#define PRECONDITIONS                                                                              \
    (BIT(PUT) | BIT(DELETE) | BIT(SESSION_CREATE) | BIT(SESSION_PATCH) | BIT(SESSION_TOUCH) |      \
     BIT(SESSION_DELETE) | BIT(NAMESPACE_PATCH) | BIT(NAMESPACE_DELETE) | BIT(TOKEN_SET) |         \
     BIT(TOKEN_DELETE) | BIT(ISSUER_SET) | BIT(ISSUER_DELETE))
#define NAMESPACES (BIT(NAMESPACE_CREATE) | BIT(NAMESPACE_PATCH))
#define ISSUERS    (BIT(ISSUER_CREATE) | BIT(ISSUER_SET))

const struct cli_flag_info cli_flags[N_CLI_FLAGS] = {
    [CLI_ENDPOINT] =
        {"endpoint", 'e', VALUE_REQUIRED, "URL", 0,
         "API address of a node, or several separated by commas; or the data directory "
         "of the node on this machine [HOLDFAST_ENDPOINTS, else " ENDPOINT_DEFAULT "]"},
    [CLI_CA] = {"ca", 0, VALUE_REQUIRED, "FILE", 0,
                "encrypt connections, and trust the certificate in FILE alone, as holdfast tls ca "
                "prints it [HOLDFAST_CA]"},
    [CLI_NAMESPACE] = {"namespace", 'n', VALUE_REQUIRED, "NAME", 0,
                       "namespace of the items and sessions [HOLDFAST_NAMESPACE, else default]"},
    [CLI_OUTPUT] = {"output", 'o', VALUE_REQUIRED, "table|json", 0, "format of the output [table]"},
    [CLI_TIMEOUT] = {"timeout", 't', VALUE_REQUIRED, "TIME", 0,
                     "time limit for the whole command, including retries [15s]"},
    [CLI_HELP] = {"help", 'h', VALUE_NONE, NULL, 0, "print this help and exit"},
    [CLI_VERSION] = {"version", 0, VALUE_NONE, NULL, 0, "print the version and exit"},
    [CLI_STALE] = {"stale", 0, VALUE_NONE, NULL, READS,
                   "read the local state of one node, which may be older"},
    [CLI_MIN_REVISION] = {"min-revision", 0, VALUE_REQUIRED, "N", READS,
                          "read the local state of one node once it has reached revision N"},
    [CLI_TTL] = {"ttl", 0, VALUE_REQUIRED, "TIME",
                 BIT(PUT) | DOCUMENTS | BIT(SESSION_TOUCH) | BIT(TOKEN_CREATE),
                 "time-to-live, after which it expires: 500ms, 30s, 5m, 2h, 7d"},
    [CLI_IF_MATCH] = {"if-match", 0, VALUE_REQUIRED, "N|*", PRECONDITIONS,
                      "only if it is unchanged since revision N (*: only if it exists)"},
    [CLI_IF_NONE_MATCH] = {"if-none-match", 0, VALUE_OPTIONAL, NULL,
                           BIT(PUT) | BIT(SESSION_CREATE) | BIT(NAMESPACE_CREATE),
                           "only if it does not exist"},
    [CLI_CONTENT_TYPE] = {"content-type", 0, VALUE_REQUIRED, "TYPE", BIT(PUT),
                          "application/json or application/octet-stream [application/json]"},
    [CLI_STRING] = {"string", 0, VALUE_NONE, NULL,
                    BIT(PUT) | BIT(SESSION_APPEND) | BIT(TASK_CREATE) | BIT(SCHEDULE_CREATE),
                    "take the value as text, and store it as a JSON string"},
    [CLI_AGENT] = {"agent", 0, VALUE_REQUIRED, "ID",
                   DOCUMENTS | BIT(SESSION_LIST) | BIT(TASK_LIST) | BIT(WATCH),
                   "the agent that it belongs to"},
    [CLI_USER] = {"user", 0, VALUE_REQUIRED, "ID",
                  BIT(PUT) | DOCUMENTS | BIT(SESSION_LIST) | BIT(TASK_CREATE) | BIT(TASK_LIST) |
                      BIT(SCHEDULE_CREATE) | BIT(WATCH),
                  "the user that it belongs to"},
    [CLI_METADATA] = {"metadata", 0, VALUE_REQUIRED, "KEY=VALUE", DOCUMENTS | NAMESPACES,
                      "one pair of its metadata; may be repeated"},
    [CLI_STATE] =
        {"state", 0, VALUE_REQUIRED, "JSON", DOCUMENTS,
         "state of the session, a JSON object; - reads it from standard input, @FILE from a file"},
    [CLI_STATUS] = {"status", 0, VALUE_REQUIRED, "STATUS",
                    DOCUMENTS | BIT(SESSION_LIST) | BIT(TASK_LIST),
                    "of a session: active, paused or closed; of a task: queued, running, "
                    "succeeded, failed or cancelled"},
    [CLI_SORT] = {"sort", 0, VALUE_REQUIRED, "created|updated", BIT(SESSION_LIST),
                  "sort by time of creation or of the last change [created]"},
    [CLI_ORDER] = {"order", 0, VALUE_REQUIRED, "asc|desc", LISTS, "ascending or descending order"},
    [CLI_LIMIT] = {"limit", 0, VALUE_REQUIRED, "N", LISTS,
                   "number of rows per page, 1 to 500 [50]"},
    [CLI_CURSOR] = {"cursor", 0, VALUE_REQUIRED, "CURSOR", LISTS,
                    "continue after an earlier page, with the cursor that it showed"},
    [CLI_ALL] = {"all", 0, VALUE_NONE, NULL, LISTS | BIT(STATUS),
                 "show all pages of a list; with status, what each node sees"},
    [CLI_TYPE] = {"type", 0, VALUE_REQUIRED, "TYPE",
                  BIT(SESSION_APPEND) | BIT(TASK_CREATE) | BIT(SCHEDULE_CREATE),
                  "type of the events [message], or of the task"},
    [CLI_CREATE] = {"create", 0, VALUE_NONE, NULL, BIT(SESSION_APPEND),
                    "create the session if it does not exist"},
    [CLI_EVENT_ID] = {"id", 0, VALUE_REQUIRED, "ID", BIT(SESSION_APPEND) | BIT(TASK_CREATE),
                      "id of the event or task, which makes sure that there is only one; with "
                      "several events, give one for each DATA"},
    [CLI_EXPECTED_SEQ] = {"expected-seq", 0, VALUE_REQUIRED, "N", BIT(SESSION_APPEND),
                          "only if event N is the last one (0: if there are no events)"},
    [CLI_TRUNCATE_AFTER] = {"truncate-after", 0, VALUE_REQUIRED, "N", BIT(SESSION_APPEND),
                            "first remove all events after N"},
    [CLI_AFTER] = {"after", 0, VALUE_REQUIRED, "N", BIT(SESSION_EVENTS) | BIT(WATCH),
                   "only events, or revisions, after N"},
    [CLI_BEFORE] = {"before", 0, VALUE_REQUIRED, "N", BIT(SESSION_EVENTS), "only events before N"},
    [CLI_LAST] = {"last", 0, VALUE_REQUIRED, "N", BIT(SESSION_EVENTS),
                  "only the last N events (1 to 500), oldest first"},
    [CLI_FOLLOW] = {"follow", 0, VALUE_NONE, NULL, BIT(SESSION_EVENTS),
                    "print each event when it is appended, until Ctrl-C or --timeout"},
    [CLI_DATA_DIR] = {"data-dir", 0, VALUE_REQUIRED, "DIR", BIT(RESTORE) | BIT(RECOVER),
                      "the node's data directory (required)"},
    [CLI_NAME] = {"name", 0, VALUE_REQUIRED, "NAME", BIT(RESTORE), "name of the node [n1]"},
    [CLI_PEER_ADDRESS] = {"peer-address", 0, VALUE_REQUIRED, "HOST:PORT",
                          BIT(RESTORE) | BIT(MEMBER_ADD) | BIT(MEMBER_UPDATE) | BIT(MEMBER_INVITE),
                          "address at which the other nodes reach the node"},
    [CLI_API_ADDRESS] = {"api-address", 0, VALUE_REQUIRED, "HOST:PORT",
                         BIT(RESTORE) | BIT(MEMBER_ADD) | BIT(MEMBER_UPDATE) | BIT(MEMBER_INVITE),
                         "address at which clients reach the node"},
    [CLI_INSPECT] = {"inspect", 0, VALUE_NONE, NULL, BIT(RECOVER),
                     "only show what the data directories have, and which is the newest"},
    [CLI_YES] = {"yes", 0, VALUE_NONE, NULL, BIT(RECOVER) | BIT(ARCHIVE_PRUNE),
                 "make the change; without this flag, only show it"},
    [CLI_ZONE] = {"zone", 0, VALUE_REQUIRED, "ZONE", BIT(MEMBER_ADD), "failure zone of the node"},
    [CLI_ROLE] = {"role", 0, VALUE_REQUIRED, "ROLE", BIT(MEMBER_ADD) | BIT(MEMBER_DEMOTE),
                  "voter, standby or spare"},
    [CLI_FORCE] = {"force", 0, VALUE_NONE, NULL,
                   BIT(MEMBER_REMOVE) | BIT(MEMBER_REPLACE) | BIT(MEMBER_PROMOTE) |
                       BIT(MEMBER_DEMOTE),
                   "make the change although voters are down, as long as a majority is healthy"},
    [CLI_TO] = {"to", 0, VALUE_REQUIRED, "NAME", BIT(TRANSFER), "name of the new leader"},
    [CLI_TO_REVISION] = {"to-revision", 0, VALUE_REQUIRED, "N", FROM_ARCHIVE,
                         "restore up to this revision"},
    [CLI_TO_TIME] = {"to-time", 0, VALUE_REQUIRED, "TIME", FROM_ARCHIVE,
                     "restore up to this time, by the cluster's clock, like 2026-11-29T12:00:00Z"},
    [CLI_LATEST] = {"latest", 0, VALUE_NONE, NULL, FROM_ARCHIVE,
                    "if the archive ends before that point, restore its newest state"},
    [CLI_CLUSTER] = {"cluster", 0, VALUE_REQUIRED, "UUID",
                     FROM_ARCHIVE | BIT(ARCHIVE_LIST) | BIT(ARCHIVE_SHOW) | BIT(ARCHIVE_PIN) |
                         BIT(ARCHIVE_UNPIN) | BIT(ARCHIVE_PRUNE) | BIT(ARCHIVE_COPY),
                     "UUID of the cluster, if the repository has archives of several"},
    [CLI_KEY_FILE] = {"archive-key-file", 0, VALUE_REQUIRED, "FILE",
                      FROM_ARCHIVE | BIT(ARCHIVE_LIST) | BIT(ARCHIVE_PRUNE),
                      "file with the keys of an encrypted archive"},
    [CLI_WORK_DIR] = {"work-dir", 0, VALUE_REQUIRED, "DIR",
                      BIT(ARCHIVE_VERIFY) | BIT(ARCHIVE_PIN) | BIT(ARCHIVE_COPY),
                      "directory for temporary files; it needs space for the whole state (verify) "
                      "or 64 MiB (copy) [TMPDIR, else /tmp]"},
    [CLI_RETENTION] = {"retention", 0, VALUE_REQUIRED, "TIME", BIT(ARCHIVE_PRUNE),
                       "time of which every point must stay restorable, in whole days [30d]"},
    [CLI_PREFIX] = {"prefix", 0, VALUE_NONE, NULL, BIT(DELETE),
                    "delete all items whose keys begin with KEY"},
    [CLI_READY] = {"ready", 0, VALUE_NONE, NULL, BIT(PING),
                   "the nodes must also see a leader and have caught up"},
    [CLI_WAIT] = {"wait", 0, VALUE_NONE, NULL,
                  BIT(PING) | BIT(STATUS) | BIT(TASK_GET) | BIT(USER_DELETE) | BIT(USER_ERASURE),
                  "wait until all is well, or the task or erasure is done, up to --timeout"},
    [CLI_TIME_ZONE] = {"time-zone", 0, VALUE_REQUIRED, "NAME", BIT(SCHEDULE_CREATE),
                       "time zone of CRON, like Europe/Berlin [UTC]"},
    [CLI_MAX_BYTES] = {"max-bytes", 0, VALUE_REQUIRED, "SIZE|none", NAMESPACES,
                       "limit of what the namespace holds: 512K, 64M, 10G"},
    [CLI_MAX_TASKS] = {"max-tasks", 0, VALUE_REQUIRED, "N|none", NAMESPACES,
                       "limit of unfinished tasks"},
    [CLI_WRITES_PER_S] = {"writes-per-s", 0, VALUE_REQUIRED, "N|none", NAMESPACES,
                          "limit of writes per second"},
    [CLI_MAX_ANSWER_BYTES] = {"max-answer-bytes", 0, VALUE_REQUIRED, "SIZE|none", NAMESPACES,
                              "limit of the answers that are kept for Idempotency-Key"},
    [CLI_AUTHORITY] = {"authority", 0, VALUE_REQUIRED, "FILE", BIT(MEMBER_INVITE),
                       "the cluster's key, if the node was started with --authority"},
    [CLI_FINISH] = {"finish", 0, VALUE_NONE, NULL, BIT(TLS_ROTATE) | BIT(TOKEN_ROTATE),
                    "end the old key or token"},
    [CLI_UNDO] = {"undo", 0, VALUE_NONE, NULL, BIT(DRAIN) | BIT(TOKEN_ROTATE),
                  "let the member become leader again, or end the new token"},
    [CLI_FOR_RESTART] = {"for-restart", 0, VALUE_NONE, NULL, BIT(DRAIN),
                         "wait until the member may restart, up to --timeout"},
    [CLI_TOKEN_FILE] = {"token-file", 0, VALUE_REQUIRED, "FILE", 0,
                        "file with the token to send [HOLDFAST_TOKEN has the token itself]"},
    [CLI_ISSUER] = {"issuer", 0, VALUE_REQUIRED, "TEXT", ISSUERS,
                    "what the tokens have as \"iss\" [as the configuration says]"},
    [CLI_AUDIENCE] = {"audience", 0, VALUE_REQUIRED, "TEXT", ISSUERS,
                      "what tokens for your app have in \"aud\""},
    [CLI_SUBJECT] = {"subject", 0, VALUE_REQUIRED, "CLAIM", ISSUERS,
                     "the claim with the user's id [sub]"},
    [CLI_KEYS] = {"keys", 0, VALUE_REQUIRED, "FILE|URL", ISSUERS,
                  "the issuer's public keys: a JWK set, PEM, or the URL of its configuration; - "
                  "reads standard input"},
    [CLI_ORIGINS] = {"origins", 0, VALUE_REQUIRED, "URL", ISSUERS,
                     "web pages that may call the API, separated by commas, or none"},
};

bool cli_flag_fits(enum cli_flag flag, enum cli_command command)
{
    return cli_flags[flag].commands == 0 || (cli_flags[flag].commands >> command & 1) != 0;
}
