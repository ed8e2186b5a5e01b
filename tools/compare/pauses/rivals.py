"""Freezes the leader of etcd, or of Redis with Sentinel, under its Node.js client.

clients/typescript/bench/pauses/rivals.js has the clients' settings.
"""

import signal
from contextlib import closing
from functools import partial
from pathlib import Path

from large.programs import Command, run
from regions.etcd import Etcd
from regions.sites import Sites, address
from regions.system import API_PORT, VOTERS, Servers, wait_until

from .applications import SCRIPTS, Pauses, measure

SENTINEL_PORT = 26379
TUNED_SENTINEL = "down-after-milliseconds main 200", "failover-timeout main 1000"
# The election timeout is Holdfast's. The last flag allows the client's frequent pings.
TUNED_ETCD = "--heartbeat-interval=30", "--election-timeout=150", "--grpc-keepalive-min-time=50ms"


def _freeze(servers: Servers, leader: int, rival: str, is_tuned: bool, hosts: list[str]) -> Pauses:
    settings = "tuned" if is_tuned else "defaults"
    command: Command = ["node", SCRIPTS / "rivals.js", rival, settings, *hosts]
    return measure({rival: command}, partial(servers.kill, leader, signal.SIGSTOP))[rival]


def etcd(sites: Sites, build: Path, work: Path, is_tuned: bool) -> Pauses:
    with closing(Etcd(sites, build, work)) as system:
        system.extra_flags = TUNED_ETCD if is_tuned else ()
        system.start_voters()
        leader, _ = system.roles()
        order = sorted(VOTERS, key=lambda node: node == leader)
        hosts = [f"{address(node)}:{API_PORT}" for node in order]
        return _freeze(system, leader, "etcd", is_tuned, hosts)


def _has_info(node: int, port: int, text: str) -> bool:
    return text in run(["redis-cli", "-h", address(node), "-p", port, "info"])


def redis(sites: Sites, build: Path, work: Path, is_tuned: bool) -> Pauses:
    """Each site has a server and a sentinel. Only the primary freezes, and not its sentinel."""
    primary = VOTERS[0]
    with closing(Servers(sites, work)) as servers, closing(Servers(sites, work)) as sentinels:
        for node in VOTERS:
            directory = servers.directory / f"n{node}"
            directory.mkdir()
            command: Command = [
                *("redis-server", "--port", API_PORT, "--protected-mode", "no", "--dir", directory),
                *("--repl-diskless-sync-delay", 0),
                *(() if node == primary else ("--replicaof", address(primary), API_PORT)),
            ]
            servers.launch(node, command)
            state = "role:master" if node == primary else "master_link_status:up"
            wait_until(f"Redis has {state}", partial(_has_info, node, API_PORT, state))
        settings = f"monitor main {address(primary)} {API_PORT} 2", *TUNED_SENTINEL * is_tuned
        for node in VOTERS:
            file = sentinels.directory / f"n{node}.conf"
            file.write_text("".join(f"sentinel {line}\n" for line in settings))
            sentinels.launch(node, ["redis-server", file, "--sentinel", "--protected-mode", "no"])
        for node in VOTERS:
            knows_all = partial(_has_info, node, SENTINEL_PORT, "slaves=2,sentinels=3")
            wait_until("the sentinels know each other", knows_all, interval_s=0.2)
        hosts = [f"{address(node)}:{SENTINEL_PORT}" for node in VOTERS]
        return _freeze(servers, primary, "redis", is_tuned, hosts)
