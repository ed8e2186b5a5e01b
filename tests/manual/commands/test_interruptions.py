"""Every command of holdfast is interrupted after each of its requests, and then run again."""

import itertools
import re
import signal
import subprocess
from collections.abc import Callable
from dataclasses import dataclass

import pytest

from cluster import DAEMON, rounds
from tap import Tap, interrupt

# These use files and repositories, and send no request to a node.
OFFLINE = [
    *(f"archive {name}" for name in ("verify", "show", "pin", "unpin", "prune", "copy")),
    *("snapshot verify", "snapshot inspect", "tls new", "tls ca", "tls rotate"),
    *("restore", "recover", "compact", "completion", "version"),
]
# It only reads, through the socket in a data directory.
LOCAL = ["member invite", "member rejoin"]
ENDLESS = ["watch", "session events s --follow"]

ISSUER = "issuer create $N read:$N --issuer $N --audience a --keys key.pem"
# These send one request each, which a test verifies in this order.
SINGLE = """
ping
requests --audit
put k 1
get k
delete k
session create s
session get s
session patch s --status paused
session touch s
session delete s
session append t 1 --create
task create a --id t
task signal t go
task steps t
agent set a --max-running 1
agent delete idle
schedule create c @yearly a
schedule get c
schedule pause c
schedule resume c
schedule delete c
namespace create $N-2
namespace patch $N-2 --max-tasks 1
namespace delete $N-2
token show $N
token delete $N
issuer show $N
issuer delete $N
archive list
time accept $(date -u +%F)
""".strip().splitlines()


@dataclass
class Case:
    command: str
    prepare: str | Callable = ":"
    check: str = ":"  # Of the result after the second run, whose output is in the file "out".
    # The second run may fail with this message, and the remedy must then finish the job.
    advice: str | None = None
    remedy: str = ":"
    on: str = "sh"


def exported(then=":"):
    """The file f takes several batches, which end inside the session."""

    def prepare(sh):
        event = {"kind": "event", "session_id": "s", "type": "m", "data": 1}
        items = [{"kind": "item", "key": key, "value": 1} for key in "ab"]
        sh.load([{"kind": "session", "id": "s"}, *[event] * 260, *items])
        sh.run(f"rm -f f g; holdfast namespace export $N f; {then}")

    return prepare


def is_whole(name="$N"):
    return f"N={name} api GET stats | jq -e '[.sessions.active, .events, .items] == [1, 260, 2]'"


def tasks(status):
    return lambda sh: sh.load_tasks(1100, status=status)


def has_tasks(test):
    return f"api GET stats | jq -e '.tasks | {test}'"


def member(then=":"):
    def prepare(sh):
        sh.join()
        sh.run(f"holdfast ping -e $API --ready --wait -t $PATIENCE_S; {SETTLE}; {then}")

    return prepare


def dead_member(sh):
    member()(sh)
    sh.stop_node()
    sh.run("await 'holdfast status | has \"$N has not been seen\"'")


def waiting_node(sh):
    sh.join("--join $API")
    sh.run("await holdfast ping -e $API")


SETTLE = "holdfast status --wait -t $PATIENCE_S"
LEAVE = "holdfast member remove $N"
TOKEN = "holdfast token create $N read >old"
IS_VALID = "HOLDFAST_TOKEN=$(tail -n 1 out) holdfast list"
TASKS = "holdfast task create a --id t; holdfast task create b; holdfast task cancel t"
SESSIONS = "holdfast session append s 1 2 --create; holdfast session create t"
# A command cannot tell a killed import from one that another operator is running.
CANCEL = "printed 'namespace cancel-import'; again"
LISTS = ("agent list", "agent instances a", "task list", "schedule list", "session list")

CASES = [
    Case("status --all"),
    Case("member list"),
    Case("check", check="fails has FAILED out"),
    Case("list --all --limit 1", exported(), "has ^a out; has ^b out"),
    *(Case(f"{name} --all --limit 1", f"{TASKS}; {SESSIONS}") for name in LISTS),
    *(Case(f"{name} list --all") for name in ("namespace", "token", "issuer")),
    Case("session events s --all --limit 1", SESSIONS),
    Case("namespace get $N"),
    Case("agent get a", TASKS),
    Case("task get t --wait", lambda sh: sh.load_tasks(1, id="t", status="succeeded")),
    Case("task cancel t0", lambda sh: sh.load_tasks(1), has_tasks(".cancelled == 1")),
    Case("task retry t", TASKS, has_tasks(".queued == 2")),
    Case("agent retry a", tasks("failed"), has_tasks(".queued == 1100")),
    Case("agent cancel a", tasks("queued"), has_tasks(".cancelled == 1100")),
    Case("agent purge a --status failed", tasks("failed"), has_tasks("add == 0")),
    Case("user delete u --wait", "api PUT items/k?user_id=u 1", "fails holdfast get k"),
    Case("user erasure $(cat id) --wait", "api DELETE users/u | jq -r .id >id"),
    Case(
        "namespace export $N g", exported(), f"holdfast namespace import $N-2 g; {is_whole('$N-2')}"
    ),
    Case("snapshot save $N.image", check="holdfast snapshot verify $N.image"),
    Case("archive now", "holdfast put k 1", "holdfast archive verify $ARCHIVE"),
    Case("namespace import $N f --replace", exported("holdfast put c 1"), is_whole()),
    Case("namespace restore $N f --replace --yes", exported("holdfast put c 1"), is_whole()),
    *(
        Case(
            command,
            exported(then),
            is_whole(name),
            advice="wait for it to finish, or run holdfast namespace cancel-import",
            remedy=CANCEL,
        )
        for command, then, name in [
            ("namespace import $N-2 f", ":", "$N-2"),
            ("namespace restore $N f --as $N-2", ":", "$N-2"),
            (
                "namespace restore $N f --session s --items a --overwrite --yes",
                "holdfast session delete s; holdfast delete a",
                "$N",
            ),
        ]
    ),
    Case(
        "namespace cancel-import $N",
        """api POST import '{"header":{"kind":"header","format":1},"mode":"merge"}'""",
        "api GET import | has discarded",
    ),
    Case(
        "token create $N read:$N",
        check=IS_VALID,
        advice="generates a new secret for it",
        remedy="printed 'token rotate'",
    ),
    Case("token set $N write:$N", TOKEN, "holdfast token show $N | has write"),
    Case(
        "token rotate $N",
        TOKEN,
        IS_VALID,
        advice="or the new one with --undo",
        remedy="again --undo; again",
    ),
    Case(
        "token rotate $N --finish",
        f"{TOKEN}; holdfast token rotate $N >new",
        "HOLDFAST_TOKEN=$(<new) holdfast list; HOLDFAST_TOKEN=$(<old) fails holdfast list",
    ),
    Case(
        ISSUER,
        "public_key >key.pem",
        "holdfast issuer delete $N",
        advice='change it with "holdfast issuer set',
        remedy="printed 'issuer set' read:$N",
    ),
    Case(
        "issuer set $N own:$N --keys key.pem",
        f"public_key >key.pem; holdfast {ISSUER}",
        "holdfast issuer show $N | has own; holdfast issuer delete $N",
    ),
    Case("member add $N $ADDRESSES --role standby", waiting_node, LEAVE, on="three"),
    Case("member remove $N", member(), "await '[ -z \"$(role $N)\" ]'", on="three"),
    Case("member promote $N", member(), f"role $N | has voter; {LEAVE}", on="three"),
    Case(
        "member demote n3",
        f"holdfast member promote n3; {SETTLE}",
        "role n3 | has standby",
        on="three",
    ),
    Case(
        "member replace $(cat old) $N",
        member("[ -f old ] || echo n3 >old"),
        "role $N | has voter; await '[ -z \"$(role $(<old))\" ]'; echo $N >old",
        advice="already removed, finish with: holdfast member promote",
        remedy="printed 'member promote'",
        on="three",
    ),
    Case(
        "member update $N --api-address localhost:${API#*:}",
        dead_member,
        f"await 'holdfast member list | has localhost'; {LEAVE}",
        on="three",
    ),
    Case("transfer --to n2", "holdfast transfer --to n1", "has 'n2 is the leader' out", on="three"),
    Case(
        "drain n2 --for-restart",
        "holdfast drain n2 --undo; await holdfast transfer --to n2",
        'await "holdfast status -o json | jq -e \'.leader | . and . != \\"n2\\"\'"',
        on="three",
    ),
]

# What a second run says if only the last response was lost. The check still has to pass.
IS_DONE = "already exists|no import is running|has only one secret|does not exist"
IS_DONE += "|nothing was changed: the task"


def test_every_command_is_classified():
    usage = subprocess.check_output([DAEMON.with_name("holdfast"), "--help"], text=True)
    rows = re.findall(r"^ .*", usage.split("\nGlobal flags")[0], re.MULTILINE)
    names = {re.match(r"  (completion|[a-z-]+( [a-z-]+)?)", row)[1] for row in rows}
    lines = OFFLINE + LOCAL + ENDLESS + SINGLE + [case.command for case in CASES]

    assert {
        next((n for n in names if f"{line} ".startswith(f"{n} ")), line) for line in lines
    } == names


def test_the_simple_commands_send_one_request(sh):
    sh.load([{"kind": "agent", "id": "idle"}])
    sh.run(f"{TOKEN}; public_key >key.pem; holdfast {ISSUER}")
    counts = {}
    for command in SINGLE:
        with Tap(sh) as tap:
            sh.run(f"holdfast {command} -e {tap.url}")
        counts[command] = len(set(tap.requests))

    assert counts == dict.fromkeys(SINGLE, 1)


@pytest.mark.parametrize("command", ENDLESS)
def test_a_stream_can_be_followed_again(sh, command):
    sh.run(SESSIONS)
    assert interrupt(sh, f"holdfast {command}", signal.SIGKILL, bool)
    sh.start(f"holdfast {command}")
    sh.run("await 'holdfast session append s 4711; has \"4711\\|append\" $N.log'")


def steps(requests):
    """A command that polls repeats a request any number of times. Five of these count."""
    return sum(min(len(list(same)), 5) for _, same in itertools.groupby(requests))


# With few rounds, the cases take the two signals in turn.
INTERRUPTIONS = [
    pytest.param(case, number, id=f"{case.command}-{number.name}")
    for i, case in enumerate(CASES)
    for turn, number in enumerate([signal.SIGKILL, signal.SIGINT])
    if rounds(0, 1) or i % 2 == turn
]


@pytest.mark.parametrize(("case", "number"), INTERRUPTIONS)
def test_an_interrupted_command_can_be_run_again(request, case, number):
    sh = request.getfixturevalue(case.on)
    command = f"holdfast {case.command} -t $PATIENCE_S"
    for n in itertools.count(1):
        sh.renew()
        if callable(case.prepare):
            case.prepare(sh)
        else:
            sh.run(case.prepare)
        sent = interrupt(sh, command, number, lambda requests, n=n: steps(requests) == n)
        print("interrupted after", sent)
        status, output = sh.attempt(command if sent else "cat $N.log")
        if status != 0 and case.advice and case.advice in output:
            output = sh.follow(case.advice, command, case.remedy)
        elif status != 0:
            assert re.search(IS_DONE, output), output
        (sh.directory / "out").write_text(output)
        sh.run(case.check)
        if not sent:
            break
    assert n > 1
