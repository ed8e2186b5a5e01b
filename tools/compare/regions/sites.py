"""Network namespaces, called sites, that bench-wan connects with delay, limited bandwidth and loss.

The calling thread moves into a namespace too, together with the threads and programs that it starts
afterwards. From there it reaches every site without delay. The machine's network is not touched.
"""

import contextlib
import ctypes
import dataclasses
import itertools
import os
import shutil
import subprocess
from collections.abc import Iterable
from pathlib import Path
from typing import Literal

SUBNET = "10.77.0"
MTU = 9000  # Jumbo frames, as in cloud networks. They also leave more CPU time for the nodes.
_CLONE_NEWNET = 0x40000000
_libc = ctypes.CDLL(None, use_errno=True)


class Unavailable(Exception):
    """This machine cannot create the network."""


@dataclasses.dataclass(frozen=True)
class Line:
    """The link between two sites. Jitter, bandwidth and loss apply to each direction."""

    round_trip_ms: float
    jitter_ms: float = 0
    mbit_per_s: float = 0  # 0 is unlimited.
    loss_percent: float = 0


CUT = Line(0, loss_percent=100)
ZONES = Line(2)


def address(site: int) -> str:
    return f"{SUBNET}.{site}"


def _check(result: int) -> None:
    if result != 0:
        raise Unavailable(f"network namespaces require root: {os.strerror(ctypes.get_errno())}")


def _ip(wrapper: list[str], *commands: str) -> None:
    subprocess.run([*wrapper, "ip", "-b", "-"], input="\n".join(commands), text=True, check=True)


class Sites:
    """A set of sites. They are numbered from 1, and are initially connected without delay."""

    def __init__(self, build: Path, count: int) -> None:
        if not (shutil.which("ip") and shutil.which("nsenter") and Path("/dev/net/tun").exists()):
            raise Unavailable("network namespaces require ip, nsenter and /dev/net/tun")
        self.all = range(1, count + 1)
        with contextlib.ExitStack() as undo:
            home = self._hold_namespace(undo)
            _check(_libc.unshare(_CLONE_NEWNET))
            undo.callback(lambda: _check(_libc.setns(home, _CLONE_NEWNET)))
            self._paths = {}
            for site in self.all:
                self._paths[site] = f"/proc/{os.getpid()}/fd/{self._hold_namespace(undo)}"
                _check(_libc.unshare(_CLONE_NEWNET))
            self._wan = subprocess.Popen(
                [build / "tools/compare/bench-wan"],
                stdin=subprocess.PIPE,
                stdout=subprocess.PIPE,
                text=True,
                start_new_session=True,
            )
            undo.enter_context(self._wan)
            self._create_devices()
            self._undo = undo.pop_all()

    @staticmethod
    def _hold_namespace(undo: contextlib.ExitStack) -> int:
        descriptor = os.open("/proc/thread-self/ns/net", os.O_RDONLY)
        undo.callback(os.close, descriptor)
        return descriptor

    def _create_devices(self) -> None:
        _ip(
            [], "link set lo up", "link add hub up type bridge", f"addr add {SUBNET}.254/24 dev hub"
        )
        for site, path in self._paths.items():
            self._command(f"tun {site} {path}")
            _ip([], f"link add site{site} master hub up type veth peer name eth0 netns {path}")
            _ip(
                self.wrapper(site),
                "link set lo up",
                "link set eth0 up",
                f"link set wan mtu {MTU} txqueuelen 10000 up",
                f"addr add {address(site)}/24 dev eth0",
                f"route add {SUBNET}.0/28 dev wan src {address(site)} congctl cubic",
            )

    def _command(self, command: str) -> int:
        assert self._wan.stdout is not None
        print(command, file=self._wan.stdin, flush=True)
        outcome, _, rest = self._wan.stdout.readline().partition(" ")
        if outcome != "ok":
            raise OSError(f"bench-wan: {command}: {rest.strip() or 'no response'}")
        return int(rest)

    def wrapper(self, site: int) -> list[str]:
        """Returns the command prefix that runs a program in the site's network namespace."""
        return ["nsenter", f"--net={self._paths[site]}"]

    def connect(
        self, line: Line, some: Iterable[int] | None = None, others: Iterable[int] | None = None
    ) -> None:
        """Apply `line` to all links between two groups of sites. Each defaults to all sites."""
        values = f"{line.round_trip_ms / 2} {line.jitter_ms} {line.mbit_per_s} {line.loss_percent}"
        for one, other in itertools.product(some or [0], others or [0]):
            self._command(f"line {one} {other} {values}")
            self._command(f"line {other} {one} {values}")

    def set_hub_link(self, site: int, state: Literal["up", "down"]) -> None:
        """Connect the site to the calling thread's namespace, or drop all packets between them."""
        _ip([], f"link set site{site} {state}")

    def lost_packets(self) -> int:
        return self._command("lost 0 0")

    def close(self) -> None:
        self._undo.close()
