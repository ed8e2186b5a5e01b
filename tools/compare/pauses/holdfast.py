"""The failures of a Holdfast node, under an application of each client."""

import signal
from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from functools import partial
from itertools import product
from pathlib import Path

from large.programs import Command, run
from regions.holdfast import EncryptedHoldfast, Holdfast
from regions.sites import CUT, Line, address
from regions.system import API_PORT, VOTERS

from .applications import CLIENTS, SCRIPTS, Pauses, measure

KILLED, FROZEN, POWER_LOSS, CUT_OFF = "killed", "frozen", "power loss", "cut off from its peers"
FETCH = "a reader with `fetch`"


@dataclass(frozen=True)
class Case:
    role: str
    failure: str
    has_fetch: bool = False  # Its pause takes most of a round, so only some cases have it.


PLAIN_CASES = (
    *(Case("leader", failure, True) for failure in (KILLED, FROZEN, POWER_LOSS, CUT_OFF)),
    *(Case("follower", failure) for failure in (KILLED, FROZEN, POWER_LOSS, CUT_OFF)),
)
LIBRARIES = ["TypeScript", "Python, blocking", "Python, asyncio"]
TLS_CASES = tuple(Case("leader", failure) for failure in (FROZEN, POWER_LOSS, CUT_OFF))


class Rounds:
    """Measures failures in one cluster, and restarts the failed node after each."""

    def __init__(self, system: Holdfast, build: Path, python: str) -> None:
        self._system, self._python = system, python
        self._is_secure = isinstance(system, EncryptedHoldfast)
        self._environment = ["env", f"PYTHONPATH={CLIENTS}/python/src"]
        system.start_voters()
        if self._is_secure:
            cli: Command = [build / "holdfast", "-e", system.directory / "n1"]
            token = run([*cli, "token", "create", "application", "write:default"]).strip()
            ca = run([*cli, "tls", "ca"])
            self._environment += f"HOLDFAST_TOKEN={token}", f"HOLDFAST_CA={ca}"

    def _fail(self, node: int, failure: str) -> None:
        if failure != CUT_OFF:
            self._system.kill(node, signal.SIGKILL if failure == KILLED else signal.SIGSTOP)
        if failure in (CUT_OFF, POWER_LOSS):
            self._system.sites.connect(CUT, [node])
        if failure == POWER_LOSS:
            self._system.sites.set_hub_link(node, "down")

    def _recover(self, node: int) -> None:
        self._system.sites.connect(Line(0), [node])
        self._system.sites.set_hub_link(node, "up")
        self._system.restart(node)
        self._system.wait_for_write(node)

    def _measure(self, case: Case, clients: Sequence[str]) -> dict[str, Pauses]:
        leader, follower = self._system.roles()
        node = leader if case.role == "leader" else follower
        scheme = "https" if self._is_secure else "http"
        order = sorted(VOTERS, key=lambda each: (each - node) % len(VOTERS))
        endpoints = ",".join(f"{scheme}://{address(each)}:{API_PORT}" for each in order)
        python: Command = [*self._environment, self._python, CLIENTS / "python/bench/pauses.py"]
        node_js: Command = [*self._environment, "node", SCRIPTS / "application.js"]
        commands: dict[str, Command] = {
            "TypeScript": [*node_js, endpoints, *["fetch"] * case.has_fetch],
            "Python, blocking": [*python, endpoints, "blocking"],
            "Python, asyncio": [*python, endpoints],
        }
        chosen = {client: commands[client] for client in clients}
        results = measure(chosen, partial(self._fail, node, case.failure))
        if case.has_fetch:
            results[FETCH] = {"tokens": results["TypeScript"].pop("fetch")}
        self._recover(node)
        return results

    def run(self) -> Iterator[tuple[str, Pauses]]:
        """Measures each case once. Yields the title of a row, and its figures."""
        # With TLS, the handshakes of one application would delay the others on the same cores.
        groups = [[each] for each in LIBRARIES] if self._is_secure else [LIBRARIES]
        for case, clients in product(TLS_CASES if self._is_secure else PLAIN_CASES, groups):
            title = f"{case.role}, {case.failure}{', with TLS' * self._is_secure}"
            for client, pauses in self._measure(case, clients).items():
                yield f"{title}: {client}", pauses
