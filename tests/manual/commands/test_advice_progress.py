"""When an operation is slow or is cut off, the recommended command shows or finishes it."""

import pytest

from cluster import Cluster
from shell import READY, Shell
from tap import Tap


def write_megabytes(sh, count):
    sh.run(f"""for i in $(seq {2 * count}); do
        echo \\"$(head -c 393216 /dev/urandom | base64 -w 0)\\" | api PUT items/k$i @- >/dev/null
    done""")


def restart(sh):
    sh.cluster.stop_node(sh.cluster.nodes[0])
    sh.cluster.start_node(sh.cluster.nodes[0])


def speed_up(sh):
    sh.run(": >settings")
    restart(sh)


@pytest.fixture
def slow(tmp_path):
    """A node that takes 16 s per megabyte of a state transfer or a backup, until speed_up()."""
    (tmp_path / "settings").write_text('transfer-rate = "64K"\n')
    flags = [f"--config={tmp_path}/settings", "--checkpoint-size=1M", "--archive=local"]
    with Cluster(1, flags=flags) as cluster, Shell(cluster, tmp_path) as shell:
        yield shell


def test_a_member_that_is_receiving_the_state(slow):
    sh = slow
    sh.join()
    sh.run(READY)
    sh.stop_node()
    write_megabytes(sh, 24)
    sh.join()
    sh.run("await 'holdfast status -o json | jq -e \"any(.members[]; .needs_state)\"'")
    sh.follow(
        "wait until it has caught up (holdfast status)",
        "holdfast member promote $N",
        'printed status | has "$N.*needs state transfer"',
    )
    sh.follow(
        "see holdfast status --all",
        "await '(holdfast status -e $API || :) | grep -e --all'",
        '(printed "status --all" -e $API || :) | has needs-state',
    )
    speed_up(sh)
    sh.run(f"{READY}; holdfast status --wait -t $PATIENCE_S; holdfast member promote $N")


def test_a_replacement_that_does_not_respond(three):
    sh = three
    sh.join()
    sh.run(READY)
    sh.stop_node()
    sh.cluster.stop_node(sh.cluster.nodes[2])
    sh.run("for name in $N n3; do await 'holdfast status | has \"$name has not been seen\"'; done")
    sh.follow(
        "complete state yet (holdfast status)",
        "holdfast member replace n3 $N -t 5",
        'printed status | has "$N.*NOT HEALTHY"; role n3 | has voter',
    )
    sh.join()
    sh.run("holdfast member replace n3 $N -t $PATIENCE_S; role $N | has voter")


def test_a_membership_change_that_outlasts_the_command(three):
    sh = three
    leader = "holdfast status -o json | jq -r .leader"
    sh.run("holdfast drain n2; holdfast drain n1")
    sh.cluster.stop_node(sh.cluster.nodes[2])
    sh.run(f"await '{leader} | grep \"n[12]\" >name'")
    sh.follow(
        "holdfast status shows its progress",
        "holdfast drain $(<name) -t 10",
        'holdfast status | has "$(<name) .*leader.*drained"',
    )
    sh.cluster.start_node(sh.cluster.nodes[2])
    sh.run(f"await '{leader} | has n3'")


def test_a_slow_backup(slow):
    write_megabytes(slow, 4)
    slow.follow(
        "holdfast archive list shows its progress",
        "holdfast archive now -t 5",
        """await 'holdfast archive list | has "(local) *full"'""",
    )


def test_a_backup_whose_node_becomes_unreachable(tmp_path):
    with (
        Cluster(3, flags=["--archive=local"]) as cluster,
        Shell(cluster, tmp_path) as sh,
        Tap(sh, drops=lambda request: "POST /v1/archives" in tap.requests) as tap,
    ):
        revision = sh.json("api PUT items/k 1")["revision"]
        sh.follow(
            "run holdfast archive list against that node",
            f"holdfast archive now -e {tap.url},{cluster.endpoints[1]}",
            "await 'holdfast archive list -o json | "
            f'jq -e "any(.items[]; .whole and .revision >= {revision})"\'',
        )


def test_an_archive_that_falls_behind(tmp_path):
    flags = [f"--archive=file://{tmp_path}/archive"]
    with Cluster(1, flags=flags) as cluster, Shell(cluster, tmp_path) as sh:
        sh.run("holdfast archive now; mv archive moved; touch archive; holdfast put k 1")
        sh.follow(
            "behind this node; see holdfast archive list",
            "await 'sleep 1; holdfast status | grep \"behind this node\"'",
            "printed archive | has '^warning: repository'",
        )


@pytest.mark.parametrize(
    ("command", "check"),
    [("snapshot save", "snapshot verify"), ("namespace export $N", "namespace import $N-2")],
)
def test_a_download_to_a_pipe_that_cannot_be_resumed(tmp_path, command, check):
    def cuts(size):
        if size < 200_000 or was_cut:
            return False
        was_cut.append(True)
        sh.run("holdfast put k 1")
        restart(sh)
        return True

    was_cut = []
    with Cluster(1) as cluster, Shell(cluster, tmp_path) as sh, Tap(sh, cuts=cuts) as tap:
        write_megabytes(sh, 1)
        sh.follow(
            "no longer has the rest of the download",
            f"holdfast {command} - -e {tap.url} | cat >f",
            f"again; holdfast {check} f",
        )


def test_an_erasure_that_outlasts_the_command(sh):
    sh.run("api PUT items/k?user_id=u 1")
    del sh.env["HOLDFAST_NAMESPACE"]
    with Tap(sh, drops=lambda request: "/erasures/" in request) as tap:
        sh.follow(
            "stopped waiting for the erasure",
            f"holdfast -n $N user delete u --wait -t 5 -e {tap.url}",
            "printed user -o json | jq -e '.purged_at and .deleted.items == 1'",
        )
