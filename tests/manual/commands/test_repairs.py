"""Imports, restores and retries in the situations in which an operator needs them."""

import re
import shlex
from pathlib import Path

import pytest

from shell import TOP
from tap import Tap

USERS = """
holdfast session create of-ann --user ann; holdfast session create of-bob --user bob
holdfast namespace export $N f; holdfast session delete of-bob
"""
PAST = "2020-01-01T00:00:00Z"


def take_tasks(sh, settings="{}"):
    epoch = sh.json(f"api PUT agents/a/instances/w '{settings}'")["epoch"]
    poll = f'{{"epoch":{epoch},"holding":{{}},"take":1}}'
    return sh.json(f"api POST agents/a/instances/w/poll '{poll}'")["tasks"]


def test_a_task_that_fails_during_a_bulk_retry_is_not_retried_again(sh):
    def fail_one(request):
        if request.endswith("/retry") and not failed:
            failed.extend(take_tasks(sh))
            sh.run("""api POST tasks/{id}/fail '{{"epoch":{epoch}}}'""".format(**failed[0]))

    failed = []
    sh.load_tasks(1100, status="failed", max_attempts=1)
    with Tap(sh, fail_one) as tap:
        assert sh.json(f"holdfast agent retry a -o json -e {tap.url}") == {"retried": 1100}
    assert sh.json("api GET stats")["tasks"]["failed"] == 1


def test_an_erasure_blocks_only_the_data_of_its_user(sh):
    sh.run(USERS + "holdfast user delete eve --wait; holdfast namespace import $N-2 f")
    sh.run("holdfast user delete ann --wait")

    sh.run("holdfast namespace restore $N f --session of-bob --yes; holdfast session get of-bob")
    for command in "restore $N f --session of-ann --yes", "import $N f --replace":
        assert "--with-erased" in sh.run(f"fails holdfast namespace {command}")
    sh.run("fails holdfast session get of-ann")


@pytest.mark.parametrize(
    "write",
    [
        "holdfast session create s --user ann",
        "api PUT items/k?user_id=ann 1",
        "holdfast task create a --user ann",
        """api PUT schedules/c '{"cron":"@yearly","task":{"agent_id":"a","user_id":"ann"}}'""",
    ],
)
def test_a_copy_does_not_bring_an_erased_user_back(sh, write):
    sh.run(f"{write}; holdfast namespace export $N f; holdfast user delete ann --wait")
    sh.follow(
        "add --with-erased, and erase them again",
        "holdfast namespace import $N-2 f",
        "again --with-erased; "
        "holdfast -n $N-2 user delete ann --wait -o json | jq -e '.deleted | add == 1'",
    )


def test_an_erasure_just_before_a_restore_writes_is_noticed(sh):
    def erase(request):
        if request.endswith("/erasures") and tap.requests.count(request) == 1:
            sh.run("holdfast user delete bob --wait")

    sh.run(USERS)
    with Tap(sh, erase) as tap:
        said = sh.run(f"fails holdfast namespace restore $N f --session of-bob --yes -e {tap.url}")
    assert "--with-erased" in said
    sh.run("fails holdfast session get of-bob")


def test_a_rejected_erasure_does_not_log_the_user(secure):
    secure.run("""
        HOLDFAST_TOKEN=$(holdfast token create reader read) fails holdfast user delete annabel
        HOLDFAST_TOKEN=holdfast_$(printf %064d 0) fails holdfast user delete annabel
        await has /users/ $DATA.log""")
    assert "annabel" not in secure.run("cat $DATA.log; holdfast requests --audit -o json")


def test_a_read_only_namespace_can_be_repaired(sh):
    sh.run(USERS + "holdfast namespace patch $N --mode read-only")
    sh.run("holdfast namespace restore $N f --session of-bob --yes; holdfast session get of-bob")
    assert "read-only" in sh.run("fails api PUT items/k 1")
    sh.follow(
        "starts no tasks; to reopen it",
        'await \'holdfast status -o json | grep -o "$N is read-only[^\\"]*"\'',
        "printed 'namespace patch'; holdfast put k 1",
    )


@pytest.mark.parametrize(
    ("task", "worker"), [({"timeout_ms": 10000}, "{}"), ({}, '{"ttl_ms":10000}')]
)
def test_a_task_keeps_its_last_attempt_in_a_read_only_namespace(sh, task, worker):
    sh.load_tasks(1, max_attempts=1, **task)
    assert take_tasks(sh, worker)
    sh.run("holdfast namespace patch $N --mode read-only")
    sh.run("await 'api GET tasks/t0 | fails has running'")

    assert "its namespace is read-only" in sh.run("holdfast task get t0")
    assert "read-only" in sh.run("holdfast agent get a")
    sh.run("holdfast namespace patch $N --mode open")
    assert take_tasks(sh)[0]["attempt"] == 1


@pytest.mark.parametrize("query", ["", "&user_id=u"])
def test_imported_sessions_are_listed_by_their_times(sh, query):
    def order():
        return [row["id"] for row in sh.json(f"api GET 'sessions?sort=updated{query}'")["items"]]

    years = [str(1971 + i * 7 % 50) for i in range(20)]
    sh.load({"kind": "session", "id": y, "user_id": "u", "updated_at": y + PAST[4:]} for y in years)

    assert order() == sorted(years, reverse=True)
    sh.run("holdfast session append 1971 1")
    assert order()[0] == "1971"


@pytest.mark.parametrize(
    ("change", "flags", "is_paused"),
    [
        ("true", "", True),
        ("holdfast namespace patch $N --mode read-only", "", False),
        ("holdfast namespace patch $N --mode read-only", "--paused", True),
        ("holdfast namespace delete $N", "", False),
    ],
)
def test_a_copy_is_paused_if_its_source_runs(sh, change, flags, is_paused):
    sh.run("holdfast schedule create c @yearly a; holdfast task create a")
    sh.run(f"holdfast namespace export $N f; {change}")
    assert ("are paused" in sh.run(f"holdfast namespace import $N-2 f {flags}")) == is_paused
    assert sh.json("N=$N-2 api GET schedules/c")["paused"] == is_paused
    assert (sh.json("N=$N-2 api GET agents/a")["paused_until"] is not None) == is_paused


@pytest.mark.parametrize("command", ["import $N f --replace", "restore $N f --replace --yes"])
def test_a_replacement_names_the_settings_that_it_drops(sh, command):
    settings = "holdfast namespace get $N -o json | jq '[.quotas, .mode]'"
    sh.run("""holdfast namespace export $N f
        holdfast namespace patch $N --max-bytes 1G --max-tasks 7 --writes-per-s 900 \
            --max-answer-bytes 1M --mode read-only""")
    before = sh.json(settings)

    sh.follow(
        "to get its current settings back", f"holdfast namespace {command}", "printed namespace"
    )
    assert sh.json(settings) == before
    sh.run('holdfast requests --audit | has "replace-namespace *$N"; holdfast namespace delete $N')


def test_a_cancelled_import_is_not_audited_as_a_deletion(sh):
    audit = sh.run("""api POST import '{"header":{"kind":"header","format":1},"mode":"merge"}'
        holdfast namespace cancel-import $N; holdfast requests --audit | grep $N""")
    assert "POST import" in audit
    assert "delete-namespace" not in audit


def test_skipped_records_do_not_count_as_imported(sh):
    sh.write_export(
        [
            {"kind": "session", "id": "old", "expires_at": PAST},
            *[{"kind": "event", "session_id": "old", "type": "m", "data": 1}] * 200,
            {"kind": "session", "id": "new"},
            {"kind": "event", "session_id": "new", "type": "m", "data": 1},
            {"kind": "item", "key": "k", "value": 1, "expires_at": PAST},
        ]
    )
    assert ": 1 session, 1 event; expired" in sh.run("holdfast namespace import $N-2 f --edited")


@pytest.mark.parametrize(("flags", "advice"), [(".", "jq -c ."), ("-s .", "jq -c '.[]'")])
def test_other_layouts_of_json_are_recognized(sh, flags, advice):
    sh.write_export([{"kind": "item", "key": "k", "value": 1}])
    sh.run(f"jq {flags} f >g")
    sh.follow(advice, "holdfast namespace import $N-2 g --edited", f"{advice} g >h; mv h g; again")


ROWS = r"""
CREATE TABLE files (name text, user_id bigint, content bytea);
INSERT INTO chats SELECT i, 7, 'Chat', '2020-01-01' FROM generate_series(1, 30) i;
INSERT INTO messages SELECT i % 30 + 1, i, i, 'user',
    jsonb_build_array(jsonb_build_object('type', 'text', 'text', E'"Grüße"\n\\')), NULL,
    now() - i % 30 * interval '1 day' FROM generate_series(1, 600) i;
INSERT INTO files VALUES ('a', 7, repeat('x', 500)::bytea);
"""


def test_chats_are_migrated_from_postgresql_as_the_manual_says(sh):
    page = (TOP / "docs/moving.md").read_text()
    tables, chats = re.findall(r"```sql\n(.*?);\n```", page, re.S)[:2]
    items = re.search(r"```sql\n(.*?)```", (TOP / "docs/export-format.md").read_text(), re.S)[1]
    before, union, after = chats.rpartition("UNION ALL")
    query = before + items + union + after
    commands = re.search(r"```sh\n(psql .*?)```", page, re.S)[1]
    (sh.directory / "chats.sql").write_text(query)
    server = max(Path("/usr/lib/postgresql").glob("*/bin"))
    as_nobody = f"unshare --user --map-user=65534 --map-group=65534 {server}"
    sh.env |= {"PGHOST": "127.0.0.1", "PGPORT": sh.env["API"].split(":")[1], "PGUSER": "postgres"}
    sh.run(f"{as_nobody}/initdb -D data -U postgres -E UTF8 --locale=C.UTF-8 --no-sync")
    postgres = sh.start(f"{as_nobody}/postgres -D data -F -h $PGHOST -k ''")
    sh.run(f"await pg_isready; createdb app; psql -X app -c {shlex.quote(tables + ';' + ROWS)}")

    # As on a disk that becomes full at the end of a line.
    half = int(sh.run("psql -XAt -f chats.sql -o whole app; head -n 300 whole | wc -c"))
    limited = f'psql() (trap "" XFSZ; prlimit --fsize={half} psql "$@")'
    status, output = sh.attempt(f"{limited}\n{commands}")
    assert status != 0, output
    assert (sh.directory / "chats.part").stat().st_size == half
    assert not (sh.directory / "chats.jsonl").exists()

    assert "30 sessions, 600 events, 1 item" in sh.run(commands)
    assert sh.run("N=chats api GET items/files/a") == "x" * 500
    assert sh.json("N=chats api GET sessions?sort=updated")["items"][0]["id"] == "1"
    message = sh.json("N=chats api GET sessions/1/events")["items"][0]["data"]
    assert message["parts"][0]["text"] == '"Grüße"\n\\'
    for mistake, cause in [
        ("psql -X app -f chats.sql", "without headings"),
        ('psql -X app -c "COPY ($(<chats.sql)) TO STDOUT"', "doubled the backslashes"),
        (
            'jq -cs \'sort_by(.kind | . != "header", . != "session")[]\' chats.jsonl',
            "sort the file",
        ),
    ]:
        assert cause in sh.run(f"{mistake} >f; fails holdfast namespace import $N-2 f --edited")
    postgres.terminate()
    postgres.wait()
