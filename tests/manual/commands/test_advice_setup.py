"""Advice about keys, tokens and a node's first start works in the situation that causes it."""

import struct

import pytest

from cluster import DAEMON
from shell import READY

START = "holdfastd --name $N --data-dir $N $ADDRESSES"
INVITE = "printed 'member invite' -e $DATA $ADDRESSES | grep -o -- '--join.*'"


def test_nodes_that_other_machines_can_reach(sh):
    def node(i):
        return (
            f"holdfastd --name n{i} --data-dir n{i} --api-address 192.0.2.{i} "
            f"--peer-address 192.0.2.{i} --log-format text"
        )

    sh.enter_network("192.0.2.1", "192.0.2.2", "192.0.2.3")
    members = "--initial-cluster n1=192.0.2.1:7081,n2=192.0.2.2:7081"
    sh.follow(
        'between nodes: create one with "holdfast tls new', f"{node(1)} {members}", "printed tls"
    )
    for i in 1, 2:
        sh.start(f"{node(i)} {members} --authority authority.pem", f"n{i}")
    sh.run("await holdfast ping -e ./n1 --ready")

    command = sh.follow(
        'between nodes: run "holdfast member invite',
        f"{node(3)} --join 192.0.2.1",
        "printed member -e ./n1 --peer-address 192.0.2.3 | grep '^ *holdfastd '",
    )
    sh.start(command.strip(), HOLDFAST_DATA_DIR="n3")
    sh.run("await holdfast ping -e ./n3 --ready")


def test_a_token_that_was_sent_without_encryption(sh):
    sh.enter_network("192.0.2.1")
    sh.env["ADDRESSES"] = "--api-address 192.0.2.1 --peer-address 192.0.2.1"
    sh.env["HOLDFAST_ENDPOINTS"] = f"./{sh.env['N']}"
    sh.join("--initial-cluster $N=192.0.2.1:7081")
    sh.run("await holdfast ping --ready; holdfast tls ca -e ./$N >ca.pem")
    sh.run("await 'holdfast token create t read >old'")
    get = "curl -sS --fail-with-body --cacert ca.pem --oauth2-bearer"
    items = "192.0.2.1:7080/v1/namespaces/default/items"

    assert "tls-required" in sh.run(f"fails {get} $(<old) http://{items}")
    sh.follow(
        'replace the token with "holdfast token rotate',
        "curl -sS http://192.0.2.1:7080/problems/tls-required | jq -r .explanation",
        f"""printed 'token rotate' t >new; printed 'token rotate --finish' t
        {get} $(<new) https://{items}; fails {get} $(<old) https://{items}""",
    )


def test_an_expired_invitation(secure):
    sh = secure
    (sh.directory / "clock").write_bytes(struct.pack("qq", -2 * 3600, 0))
    expired = sh.run(
        f"HOLDFAST_TEST_CLOCK=clock LD_PRELOAD={DAEMON.parent}/tests/lib/faults/clock_shift.so "
        "holdfast member invite $N -e $DATA $ADDRESSES | grep -o -- '--join.*'"
    )
    sh.join(sh.follow("minutes ago: create a new one on a member", f"{START} {expired}", INVITE))
    sh.run(READY)


def test_a_certificate_key_that_everyone_can_read(sh):
    flags = "--initial-cluster $N=$PEER --tls-cert cert --tls-key key --log-format text"
    sh.run("""openssl req -x509 -newkey ec -pkeyopt group:P-256 -noenc -keyout key -out cert \
        -subj /CN=localhost -addext subjectAltName=DNS:localhost; chmod 644 key""")
    sh.join(flags)
    sh.follow('run "chmod o=', f"{READY}; cat $N.node", "$(grep -o 'chmod [^\"]*' $N.node)")
    sh.stop_node()
    sh.join(flags)
    sh.run(f"{READY}; fails has chmod $N.node")


@pytest.mark.parametrize("mode", [600, 440, 640])
def test_the_group_may_read_a_token_file(secure, mode):
    secure.run(f"echo $HOLDFAST_TOKEN >token; chmod {mode} token")
    assert "warning" not in secure.run("holdfast list --token-file token")


@pytest.mark.parametrize("mode", [660, 604])
def test_secrets_that_other_users_can_access(secure, mode):
    sh = secure
    sh.run(f"""echo $HOLDFAST_TOKEN >token; holdfast tls new key
        echo k $(openssl rand -hex 32) >keys; chmod {mode} token key keys""")
    remedy = "$(grep chmod <<<$MESSAGE); again 2>&1 | fails has warning"
    sh.follow("can read the token in this file", "holdfast list --token-file token", remedy)
    sh.follow("to impersonate the cluster; run:", "holdfast tls ca key", remedy)
    sh.follow(
        "run chmod 600 on it",
        f"{START} --initial-cluster $N=$PEER --archive-key-file keys --check-config",
        "chmod 600 keys; again",
    )


def test_a_node_that_cannot_record_the_path_of_its_key(sh):
    sh.run("holdfast tls new key; mkdir -p $N/authority.path")
    sh.join("--initial-cluster $N=$PEER --authority key --log-format text")
    sh.follow(
        'so "holdfast tls ca" will need it as an argument',
        f"{READY}; cat $N.node",
        "fails printed tls -e ./$N; printed tls key >ca; holdfast ping -e https://$API --ca ca",
    )


def test_adding_a_node_that_is_forming_another_cluster(three):
    sh = three
    absent = sh.env["PEER"]
    sh.renew()
    sh.join(f"--initial-cluster $N=$PEER,absent={absent}")
    sh.run("await holdfast ping -e $API")
    sh.follow(
        "start it with --join instead of --initial-cluster",
        "holdfast member add $N $ADDRESSES",
        "holdfast member list | fails has $N",
    )
    sh.stop_node()
    sh.join("--join $HOLDFAST_ENDPOINTS")
    sh.run(f"{READY}; holdfast member list | has $N")


def test_check_warns_of_different_clusters(sh):
    sh.run(
        "holdfast snapshot save image; holdfast restore image --data-dir $N --name $N $ADDRESSES"
    )
    sh.join("")
    sh.run(READY)
    first, second = sh.env["HOLDFAST_ENDPOINTS"], f"http://{sh.env['API']}"
    warning = f"clusters: {first} does not have the data that was written through {second}"

    assert sh.run(f"holdfast check -e {first},{second},{first}").rstrip().endswith(warning)
    result = sh.json(f"holdfast check -e {first},{second} -o json 2>warnings")
    assert (result["ok"], result["one_cluster"], len(result["steps"])) == (True, False, 18)
    assert "different clusters" not in sh.run(f"holdfast check -e {second},{second}")
