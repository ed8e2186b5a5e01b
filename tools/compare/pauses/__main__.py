"""Entry point of the part "clients" of `tools/bench-compare failover`, which checks the flags."""

import argparse
import re
import signal
import sys
from contextlib import closing
from multiprocessing.pool import ThreadPool
from pathlib import Path

from large.programs import Failed, run
from large.table import Table, say
from regions.holdfast import EncryptedHoldfast, Holdfast
from regions.sites import Sites, Unavailable
from regions.system import VOTERS

from . import rivals
from .holdfast import Rounds

# With their defaults, the rivals mostly wait, so this many of their rounds run beside the rest.
BACKGROUND_ROUNDS = 4
RIVALS = {"Redis": (rivals.redis, "redis-server"), "etcd": (rivals.etcd, "etcd")}


def parse_arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__)
    for flag in "--build", "--work":
        parser.add_argument(flag, required=True, type=lambda text: Path(text).resolve())
    parser.add_argument("--rounds", required=True, type=int)
    parser.add_argument("--python", required=True)
    parser.add_argument("--etcd", required=True)
    return parser.parse_args()


class Comparison:
    """Collects the figures. A round that fails is recorded, and the others still run."""

    def __init__(self, options: argparse.Namespace) -> None:
        self._options = options
        self.ours, self.theirs = Table(), Table()
        self.failures: list[str] = []
        self.lost_locks = 0.0

    def _note(self, failure: str) -> None:
        self.failures.append(failure)
        say(failure)

    def measure_rival(self, name: str, is_tuned: bool) -> None:
        options, (measure, program) = self._options, RIVALS[name]
        version = re.findall(r"\d+\.\d+\.\d+", run([program, "--version"]))[0]
        row = f"{name} {version}, {'tuned' if is_tuned else 'defaults'}"
        try:
            with closing(Sites(options.build, len(VOTERS))) as sites:
                self.theirs.add_row(row, measure(sites, options.build, options.work, is_tuned))
        except Failed as error:
            self._note(f"{row}: {error}")

    def measure_holdfast(self, kind: type[Holdfast]) -> None:
        options, left = self._options, self._options.rounds
        while left > 0:
            with (
                closing(Sites(options.build, len(VOTERS))) as sites,
                closing(kind(sites, options.build, options.work)) as system,
            ):
                rounds = Rounds(system, options.build, options.python)
                try:
                    while left > 0:
                        left -= 1
                        for row, pauses in rounds.run():
                            self.lost_locks += pauses.pop("lost locks", 0)
                            self.ours.add_row(row, pauses)
                except Failed as error:
                    self._note(f"{kind.title}: {error}")


def main() -> None:
    options = parse_arguments()
    comparison = Comparison(options)
    names = [name for name in RIVALS if name != "etcd" or options.etcd == "true"] * options.rounds
    with ThreadPool(BACKGROUND_ROUNDS) as pool:
        defaults = pool.starmap_async(comparison.measure_rival, [(x, False) for x in names], 1)
        for name in names:
            comparison.measure_rival(name, True)
        for kind in Holdfast, EncryptedHoldfast:
            comparison.measure_holdfast(kind)
        defaults.get()
    times = f"{options.rounds} times, ms"
    comparison.ours.show(
        ["calls", "tasks", "tokens", "`tasks.wait()`", "a lock's renewal"],
        f"longest pause if the client's node fails, {times}",
        has_ratios=False,
    )
    print(f"Locks lost: {comparison.lost_locks:.0f}.")
    title = f"longest pause if the leader freezes, {times}"
    comparison.theirs.show(["writes", "subscription"], title, has_ratios=False)
    if comparison.failures:
        raise Failed("\n".join(["some rounds are incomplete:", *comparison.failures]))


signal.signal(signal.SIGTERM, signal.default_int_handler)
try:
    main()
except (Failed, Unavailable) as error:
    sys.exit(f"tools/bench-compare: {error}")
except KeyboardInterrupt:
    sys.exit("tools/bench-compare: interrupted")
