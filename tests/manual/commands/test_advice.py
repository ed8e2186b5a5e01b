"""Where a message tells the operator to run something, that works in the same situation."""

import re
import signal

import pytest

from shell import READY
from tap import Tap, interrupt

STATUS = "holdfast status -o json | jq -r '.warnings[]'"


def test_data(sh):
    sh.follow(
        "create it with holdfast namespace create",
        "holdfast -n $N-2 put k 1",
        "holdfast namespace create $N-2; again",
    )
    sh.follow("use --string for text", "holdfast put a hello", "again --string")
    sh.follow(", or use --string", "holdfast session append s hello --create", "again --string")
    sh.run("holdfast put b 1")
    sh.follow(
        "more rows are available: add --all", "holdfast list --limit 1", "again --all | has ^b"
    )
    sh.run("for i in {1..51}; do holdfast namespace patch $N --max-tasks $i; done")
    sh.follow(
        "use --all to see the rest",
        "holdfast requests --audit",
        "(($(again --all | grep -c $N) > 51))",
    )


def test_tasks(sh):
    sh.load_tasks(1, status="failed", error={"type": "Boom", "message": "m"})
    sh.follow(
        "shows the error types", "holdfast agent retry a --error boom", "printed task | has Boom"
    )
    sh.load_tasks(1, run_at="2100-01-01T00:00:00Z")
    sh.follow(
        "To skip a backoff or delay, add --now",
        "holdfast task retry t0",
        "again --now; holdfast task get t0 | has no-worker",
    )
    sh.follow(
        "use --timeout to wait longer",
        "holdfast task get t0 --wait -t 3",
        "holdfast task cancel t0 >out & (again --timeout $PATIENCE_S || :) | has cancelled",
    )


def test_exports(sh):
    sh.run("holdfast put k 1; holdfast namespace export $N f; holdfast snapshot save image")
    sh.follow(
        "add --replace to delete its current contents",
        "holdfast namespace import $N f",
        "again --replace",
    )
    sh.follow(
        "wrote it, add --edited",
        "head -n -1 f | holdfast namespace import $N-2 -",
        "again --edited",
    )
    sh.follow(
        "is a cluster snapshot: use holdfast namespace restore",
        "holdfast namespace import $N-3 image",
        "printed 'namespace restore' $N image --as $N-3",
    )
    sh.follow(
        "if it is a namespace export",
        "holdfast restore f --data-dir d",
        "printed 'namespace import' $N-4 f",
    )
    sh.follow(
        "choose another directory with --work-dir",
        "TMPDIR=missing holdfast namespace import $N-5 - <f",
        "again --work-dir .",
    )
    restore = "holdfast put k 2; holdfast namespace restore $N f --items k"
    sh.follow(
        "that differ, add --overwrite",
        f"{restore} --yes",
        "again --overwrite; holdfast get k | has 1",
    )
    sh.follow(
        "to apply these changes, add --yes",
        f"{restore} --overwrite",
        "again --yes; holdfast get k | has 1",
    )


def test_unfinished_imports(sh):
    def cut_off(command, number):
        assert interrupt(sh, command, number, lambda sent: sent[-1].startswith("POST"))

    sh.run("holdfast put k 1; holdfast namespace export $N f; holdfast delete k")
    merge, copy = (
        f"holdfast namespace restore $N f {how}" for how in ("--items k --yes", "--as $N-2")
    )
    cut_off(merge, signal.SIGINT)
    sh.follow("run the command again to finish it", "cat $N.log", f"{merge}; holdfast get k")
    cut_off(copy, signal.SIGINT)
    sh.follow(
        "remains closed: run the command again", "cat $N.log", f"{copy}; holdfast -n $N-2 get k"
    )
    replace = "holdfast namespace import $N f --replace"
    for remedy in f"{replace}; holdfast get k", "holdfast namespace delete $N":
        cut_off(replace, signal.SIGKILL)
        sh.follow(
            "repeat it with --replace or delete the namespace",
            f'await "{STATUS} | grep $N"',
            f"{remedy}; {STATUS} | fails has $N",
        )


def test_archives(sh):
    sh.run("holdfast put k 1; holdfast archive now")
    sh.follow(
        "holdfast archive list URL shows them",
        "holdfast archive show $ARCHIVE 999999",
        "holdfast archive list $ARCHIVE | has REVISION",
    )
    for name, target in (
        ("a", "--to-revision 9000000000000000"),
        ("b", "--to-time 2100-01-01T00:00:00Z"),
    ):
        sh.follow(
            "to restore that point, add --latest",
            f"holdfast restore $ARCHIVE --data-dir {name} $ADDRESSES {target}",
            "again --latest >out",
        )
    sh.run("holdfast archive copy $ARCHIVE file://$PWD/both")
    command = sh.follow("Start it without --initial-cluster", "cat out", "grep '^ *holdfastd ' out")
    sh.start(f"{command.strip()} --archive file://$PWD/both")
    sh.run(f"{READY}; holdfast -e $API get k; holdfast -e $API archive now")
    sh.follow(
        "and choose one with --cluster",
        "holdfast restore file://$PWD/both --data-dir c",
        "id=$(holdfast status -o json | jq -r .cluster_id); "
        "holdfast archive list file://$PWD/both | has $id; again --cluster $id",
    )


def test_a_damaged_sole_node_is_restored_from_its_own_directory(sh):
    node = "holdfastd --name $N --data-dir $N $ADDRESSES"
    process = sh.start(f"{node} --initial-cluster $N=$PEER")
    sh.run(f"{READY}; holdfast -e $API -n default put k 1; holdfast -e $API archive now")
    process.kill()
    process.wait()
    sh.follow(
        "restore the archive: holdfast restore",
        f"yes | head -c 8192 >$N/state/data.mdb || true; {node}",
        """eval "$(grep -o 'holdfast restore .*--latest' <<<"$MESSAGE")" """,
    )
    sh.start(node)
    sh.run(f"{READY}; holdfast -e $API -n default get k")


def test_tokens(secure):
    sh = secure
    sh.follow(
        "so rights for it have no effect yet",
        "holdfast token create t read:new >t",
        "printed namespace; HOLDFAST_TOKEN=$(<t) holdfast -n new list",
    )
    sh.follow(
        "has only one secret: run", "holdfast token rotate t --finish", "printed token >t; again"
    )
    sh.follow(
        "rotate it if it must stay secret",
        "holdfast list --token-file $(<t)",
        "printed token t >u; HOLDFAST_TOKEN=$(<u) holdfast -n new list",
    )
    sh.follow(
        "already has a second secret",
        "holdfast token rotate t",
        "printed token; HOLDFAST_TOKEN=$(<t) fails holdfast -n new list",
    )
    sh.follow(
        'as printed by "holdfast token create"',
        "HOLDFAST_TOKEN=wrong holdfast list",
        "HOLDFAST_TOKEN=$(printed token v read) holdfast list",
    )
    page = "curl -sS --cacert ca.pem $HOLDFAST_ENDPOINTS/problems"
    sh.follow(
        "an operator creates one with",
        f"HOLDFAST_TOKEN= fails holdfast list; {page}/unauthenticated",
        "holdfast token create w read >w; HOLDFAST_TOKEN=$(<w) holdfast list",
    )
    sh.follow(
        "An operator can grant it with",
        f"HOLDFAST_TOKEN=$(<w) fails holdfast put k 1; {page}/forbidden",
        "holdfast token set w write; HOLDFAST_TOKEN=$(<w) holdfast put k 1",
    )
    sh.follow(
        "represents requests without a token",
        "holdfast token create anonymous read",
        "printed token anonymous read; HOLDFAST_TOKEN= holdfast list",
    )


def test_keys(secure):
    sh = secure
    sh.run("holdfast tls new key; holdfast tls ca key >other.pem; echo text >broken.pem")
    sh.follow(
        "to get the certificate for --ca",
        "holdfast list --ca other.pem",
        "printed tls -e $DATA >other.pem; again",
    )
    sh.follow(
        "to get the certificate for this file",
        "holdfast list --ca broken.pem",
        "printed tls -e $DATA >broken.pem; again",
    )
    sh.follow(
        "if nodes use it, replace its key with", "holdfast tls new key", "printed tls key >out"
    )
    sh.follow(
        "When they all have it, run:", "cat out", "printed 'tls ca' key; printed 'tls rotate'"
    )
    sh.follow(
        "without --finish first", "holdfast tls rotate key --finish", "printed tls key; again"
    )
    sh.run("holdfast tls rotate key; head -n 3 key >half; chmod 600 half; mkdir empty")
    sh.follow("already has a second key", "holdfast tls rotate key", "printed tls; again")
    check = "holdfastd --name n --data-dir d $ADDRESSES --initial-cluster n=$PEER"
    check += " --authority key --check-config"
    sh.run("chmod 644 key")
    sh.follow('run "chmod 600', check, "chmod 600 key; again 2>&1 | fails has chmod")
    sh.follow(
        "not a complete authority.pem", "holdfast tls ca half", "rm half; printed tls half; again"
    )
    sh.follow(
        "A cluster without this file is not encrypted",
        "holdfast tls ca -e $PWD/empty",
        "printed tls empty/authority.pem; again",
    )


@pytest.mark.parametrize("mistake", ["name", "cut", "none", "key"])
def test_invitations(secure, mistake):
    def invitation(arguments):
        return re.search(
            r"--invitation (\S+)", sh.run(f"holdfast member invite {arguments} {here}")
        )[1]

    sh = secure
    here = "-e $DATA $ADDRESSES"
    start = "holdfastd --name $N --data-dir $N $ADDRESSES --join ${HOLDFAST_ENDPOINTS/https/http}"
    remedy = f"printed 'member invite' {here} | grep -o -- '--join.*'"
    if mistake == "name":
        flags = sh.follow(
            "the invitation is for a node named",
            f"{start} --invitation {invitation('other')}",
            remedy,
        )
    elif mistake == "cut":
        flags = sh.follow(
            "the invitation is incomplete", f"{start} --invitation {invitation('$N')[:30]}", remedy
        )
    elif mistake == "key":
        sh.run("holdfast tls new key")
        flags = sh.follow(
            "was not issued by this cluster",
            f"{start} --invitation {invitation('$N --authority key')}",
            remedy,
        )
    else:
        flags = sh.follow("and this node has no invitation", start, remedy)
    sh.join(flags.strip())
    sh.run(READY)


def test_members(three):
    sh = three
    sh.follow(
        "holdfast member list shows all members",
        "holdfast transfer --to n9",
        "holdfast member list | has n3",
    )
    sh.follow(
        "until you use --undo or restart it",
        "holdfast drain n2",
        "again --undo; await holdfast transfer --to n2; again",
    )
    sh.follow("undrain it first", "holdfast transfer --to n2", "printed drain n2; await again")
    sh.run("holdfast drain n2")
    sh.follow(
        "which is drained until it is restarted",
        "holdfast drain n3 --for-restart -t 5",
        "printed drain; await again",
    )
    sh.follow("a new node must join first", "holdfast member replace n3 $N", "holdfast member list")
    sh.join()
    sh.run(f"{READY}; holdfast status --wait")
    with Tap(sh, drops=lambda request: request.startswith("DELETE")) as tap:
        sh.follow(
            "has not been removed yet; finish with",
            f"holdfast member replace n3 $N -t 10 -e {tap.url}",
            "printed 'member remove'; role $N | has voter",
        )


def test_a_replacement_of_a_dead_voter_that_fails_halfway(three):
    sh = three
    sh.join()
    sh.run(READY)
    sh.cluster.stop_node(sh.cluster.nodes[2])
    sh.run(f'await "{STATUS} | has n3"')
    with Tap(sh, drops=lambda request: not request.startswith("GET")) as tap:
        replace = f"holdfast member replace n3 $N -t 5 -e {tap.url}"
        sh.follow(
            "the replacement is incomplete; run this command again", replace, "role n3 | has voter"
        )
        tap.drops = lambda request: request.startswith("PATCH")
        sh.follow(
            "is not a voter yet; finish with",
            replace,
            "printed 'member promote'; role $N | has voter",
        )


def test_a_lost_voter(three):
    sh = three
    sh.cluster.stop_node(sh.cluster.nodes[2])
    sh.follow(
        "if it is permanently lost, remove it",
        f'await "{STATUS} | grep remove"',
        "printed 'member remove'",
    )
    sh.join("--join $HOLDFAST_ENDPOINTS")
    sh.run("await 'role $N | has voter'")
    sh.stop_node()
    sh.follow(
        "if that member's data was lost, remove it first",
        "rm -r $N; holdfastd --name $N --data-dir $N $ADDRESSES --join $HOLDFAST_ENDPOINTS",
        "printed 'member remove'",
    )
    sh.join("--join $HOLDFAST_ENDPOINTS")
    sh.run("await 'role $N | has voter'")


def test_a_lost_majority(three):
    sh = three
    sh.run("holdfast put k 1")
    for node in sh.cluster.nodes[1:]:
        sh.cluster.stop_node(node)
    sh.follow(
        'permanently lost, see "holdfast recover"',
        f'await "({STATUS} || :) | grep recover"',
        "printed recover --help",
    )
    sh.follow("use --stale to read from one node", "holdfast get k", "again --stale")
    sh.cluster.stop_node(sh.cluster.nodes[0])
    recover = "holdfast recover --data-dir $DATA"
    sh.follow(
        "to compare data directories, add --inspect", "holdfast recover $DATA", "again --inspect"
    )
    sh.follow("compare them first", recover, "holdfast recover --inspect $DATA $DATA/../n2")
    sh.start(
        sh.follow(
            "to recover this data directory, add --yes",
            recover,
            "again --yes | grep '^ *holdfastd '",
        ).splitlines()[-1]
    )
    sh.run("holdfast get k -t $PATIENCE_S")


def test_a_restored_node_gets_a_new_key(secure):
    sh = secure
    sh.run("holdfast put k 1; holdfast snapshot save image")
    sh.follow(
        "If it is lost, create a new FILE",
        "holdfast restore image --data-dir d $ADDRESSES | tee out",
        "printed 'tls new'; holdfast tls ca d/authority.pem >ca.pem",
    )
    sh.start(sh.run("grep -m 1 '^ *holdfastd ' out").strip())
    sh.run("holdfast -e https://$API get k -t $PATIENCE_S")


def test_a_new_member(three):
    sh = three
    check = "holdfastd --name $N --data-dir $N $ADDRESSES --check-config"
    sh.follow(
        "whose nodes are voters: use --join",
        f"{check} --temporary --initial-cluster $N=$PEER",
        f"{check} --temporary --join $HOLDFAST_ENDPOINTS",
    )
    sh.join("--join $API")
    sh.follow(
        "holdfast status shows when it has caught up",
        "await holdfast member add $N $ADDRESSES --role standby",
        f"{READY}; holdfast status --wait | has $N",
    )
    sh.follow(
        "to make a standby a voter later",
        f"{check} --join $HOLDFAST_ENDPOINTS --role leader",
        "printed member $N; role $N | has voter",
    )


def test_a_node_without_an_archive(three):
    three.follow(
        "Other members may have one",
        "holdfast archive list",
        "printed status | has 'archive\\|backups'",
    )
