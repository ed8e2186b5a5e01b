"""holdfastd --dev, on which the helpers for applications' tests are built."""

import os
import re
import shutil
import signal
import subprocess
from pathlib import Path

import pytest

from cluster import DAEMON, PATIENCE_S, Cluster, take_port, until
from holdfast_client import Holdfast

PAGE = Path(__file__).parents[4] / "docs/testing-applications.md"


@pytest.mark.parametrize("send", [os.kill, os.killpg])
@pytest.mark.parametrize("number", [signal.SIGINT, signal.SIGTERM, signal.SIGHUP])
def test_a_signal_stops_it_and_removes_its_directory(dev, send, number):
    node = dev.start()
    node.client().items.put("k", 1)
    assert re.fullmatch(r"http://127\.0\.0\.1:\d+", node.url)
    assert len(dev.directories()) == 1

    send(node.pid, number)

    assert (node.end()[0], node.stdout.read(), dev.directories()) == (0, "", set())


def test_it_survives_a_hangup_under_nohup(dev):
    node = dev.start(wrapper=["nohup"])
    until(dev.directories)
    os.killpg(node.pid, signal.SIGHUP)
    assert node.client().items.add("n", 1) == 1


def test_the_end_of_input_stops_it_even_during_startup(dev):
    node = dev.start()
    node.stdin.close()
    node.stdout.close()
    assert (node.end()[0], dev.directories()) == (0, set())


def test_a_crash_is_reported_and_leaves_nothing(dev):
    node = dev.start()
    node.client()
    os.kill(node.child(), signal.SIGKILL)
    status, log = node.end()
    assert (status, "signal 9" in log, dev.directories()) == (1, True, set())


def test_the_next_start_removes_only_what_a_killed_node_has_created(dev, tmp_path):
    running = dev.start().client()
    used = dev.directories()
    killed = [dev.start(), dev.start()]
    for node in killed:
        node.client()
    for node in killed:
        node.kill()
        node.end()
    abandoned, other = dev.directories() - used
    for path in abandoned, other:  # The kernel releases the lock after it has closed the log.
        subprocess.run(["flock", path, "true"], check=True)
    saved = other.rename(dev.directory / "holdfast-dev-saved0")
    shutil.copytree(saved, other, symlinks=True, ignore=shutil.ignore_patterns("*.sock"))
    (dev.directory / "holdfast-dev-my0own/data").mkdir(parents=True)
    (tmp_path / "data").mkdir()
    (dev.directory / "holdfast-dev-linked").symlink_to(tmp_path)
    (abandoned / "data/link").symlink_to(tmp_path)
    kept = dev.directories() - {abandoned}

    node = dev.start()
    node.stdin.close()
    node.end()

    assert dev.directories() == kept
    assert all((path / "data").is_dir() for path in kept)
    assert running.items.add("n", 1) == 1


def test_many_run_at_once(dev):
    nodes = [dev.start() for _ in range(20)]
    assert [node.client().items.add("n", 1) for node in nodes] == [1] * 20
    for node in nodes:
        node.stdin.close()
    assert ({node.end()[0] for node in nodes}, dev.directories()) == ({0}, set())


def test_the_settings_of_a_real_node_are_ignored(dev, tmp_path):
    config = tmp_path / "holdfast.conf"
    config.write_text("this is not valid")
    with Cluster(1) as real:
        node = dev.start(
            HOLDFAST_CONFIG=config,
            HOLDFAST_NAME="n1",
            HOLDFAST_DATA_DIR=real.nodes[0].directory,
            HOLDFAST_METRICS_ADDRESS=f"127.0.0.1:{real.nodes[0].api}",
            HOLDFAST_JOIN=real.endpoints[0],
            HOLDFAST_ARCHIVE=f"file://{tmp_path}",
            http_proxy=f"http://127.0.0.1:{take_port()}",
        )
        node.client().items.add("n", 1)
        node.terminate()

        assert node.end()[0] == 0
        assert [*tmp_path.iterdir()] == [config]
        assert real.client().items.add("n", 1) == 1


def test_a_fixed_port_serves_one_node_at_a_time(dev):
    address = f"127.0.0.1:{take_port()}"
    for _ in range(2):
        node = dev.start("--api-address", address, "--name", "mine")
        assert node.client().request("GET", "/v1/cluster").body["leader"] == "mine"
        second = dev.start("--api-address", address)
        assert "already in use" in second.end()[1]
        assert (node.url, second.returncode, second.stdout.read()) == (f"http://{address}", 1, "")
        node.terminate()
        node.end()


@pytest.mark.parametrize("flag", ["--data-dir", "--config", "--join", "--authority", "--mirror"])
def test_a_wrong_flag_is_named(dev, flag, tmp_path):
    status, log = dev.start(flag, tmp_path).end()
    assert (status, flag in log, dev.directories(), tmp_path.exists()) == (2, True, set(), True)


def test_tmpdir_may_be_long_but_must_exist(dev):
    path = dev.directory / ("a, ü" * 40)
    assert "TMPDIR" in dev.start(TMPDIR=path).end()[1]
    path.mkdir()
    assert dev.start(TMPDIR=path).client().items.add("n", 1) == 1


def test_the_shortest_abbreviation_of_data_dir_is_not_ambiguous(tmp_path):
    command = [DAEMON, "--name=n1", "--d", tmp_path, "--check-config"]
    assert bytes(tmp_path) in subprocess.run(command, capture_output=True, check=True).stderr


def test_the_script_of_the_manual_runs(dev):
    script = re.search(r"(?ms)^```bash\n(.*?)^```", PAGE.read_text())[1]
    env = os.environ | {"PATH": f"{DAEMON.parent}:{os.environ['PATH']}", "TMPDIR": dev.directory}
    assert b"leader" in subprocess.check_output(["bash", "-ec", script], env=env)
    until(lambda: not dev.directories())


def test_it_keeps_its_url_and_directory_when_a_state_transfer_restarts_it(dev, tmp_path):
    node = dev.start()
    hf = node.client()
    directories, child = dev.directories(), node.child()
    others = [f"127.0.0.1:{take_port()}" for _ in range(2)]
    for i, address in enumerate(others):
        flags = [f"--name=n{i}", f"--data-dir={tmp_path}/{i}", f"--join={node.url}"]
        flags += [f"--api-address={address}", f"--peer-address=127.0.0.1:{take_port()}"]
        command = ["setpriv", "--pdeathsig=KILL", DAEMON, "--checkpoint-size=1M", "--archive=none"]
        dev.callback(dev.enter_context(subprocess.Popen(command + flags)).kill)

    def roles():
        return [each["role"] for each in hf.request("GET", "/v1/cluster").body["members"]]

    until(lambda: roles() == ["voter"] * 3)
    os.kill(child, signal.SIGSTOP)
    majority = Holdfast(others, deadline_ms=PATIENCE_S * 1000)
    for _ in range(200):
        majority.items.put("large", os.urandom(500_000))
    majority.items.add("n", 1)
    os.kill(child, signal.SIGCONT)

    until(lambda: b"_HOLDFASTD_RESTART" in Path(f"/proc/{child}/environ").read_bytes())
    assert (hf.items.add("n", 1), dev.directories()) == (2, directories)
    node.stdin.close()
    assert (node.end()[0], node.stdout.read(), dev.directories()) == (0, "", set())
