"""Entry point of `tools/bench-compare regions`. That script documents and checks the arguments."""

import argparse
import itertools
import signal
import sys
from contextlib import closing
from pathlib import Path

from large.programs import Failed
from large.table import Table, say

from .etcd import Etcd
from .holdfast import EncryptedHoldfast, Holdfast
from .measurements import BULK_BYTES, BULK_CLIENTS, LAG_CLIENTS, Measurements
from .sites import ZONES, Sites, Unavailable
from .system import STANDBY, System

NOTES = f"""\
Three voters are a round trip apart, and clients are next to the node that they use. For the rows on
a standby, the voters are {ZONES.round_trip_ms} ms apart, and only the standby is far. Its lag is
the time from a write's acknowledgment until a stale read shows it, while {LAG_CLIENTS} clients
write. etcd's learners serve no linearizable reads. Latencies and lags are medians. Values have
256 bytes; large writes have {BULK_BYTES >> 10} KiB and {BULK_CLIENTS} clients, and only their
bandwidth is limited. TLS is between the nodes."""


def parse_arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__)
    for flag in "--build", "--work":
        parser.add_argument(flag, required=True, type=lambda text: Path(text).resolve())
    for flag in "--rounds", "--seconds":
        parser.add_argument(flag, required=True, type=int)
    parser.add_argument("--etcd", required=True)
    parser.add_argument("--round-trips", required=True, type=int, nargs="+")
    return parser.parse_args()


def compare(options: argparse.Namespace, round_trip_ms: int) -> list[str]:
    """Measure all systems at this round-trip time, print the table, and return the failures."""
    kinds: list[type[System]] = [Holdfast, EncryptedHoldfast]
    if options.etcd == "true":
        kinds.append(Etcd)
    layouts = Measurements.far_voters, Measurements.far_standby
    table = Table()
    failures = []
    for layout, kind in itertools.product(layouts, kinds * options.rounds):
        say(f"{round_trip_ms} ms: starting {kind.title}")
        with (
            closing(Sites(options.build, STANDBY)) as sites,
            closing(kind(sites, options.build, options.work)) as system,
        ):
            try:
                for row, value in layout(Measurements(system, round_trip_ms, options.seconds)):
                    table.add(kind.title, {row: value})
            except Failed as error:
                failures.append(f"{kind.title} at {round_trip_ms} ms: {error}")
                say(failures[-1])
    table.show([kind.title for kind in kinds], f"round trip of {round_trip_ms} ms")
    return failures


def main() -> None:
    options = parse_arguments()
    print(f"Rounds: {options.rounds}, shown as median (range).")
    failures = [text for ms in options.round_trips for text in compare(options, ms)]
    print(NOTES)
    if failures:
        raise Failed("\n".join(["some rounds are incomplete:", *failures]))


signal.signal(signal.SIGTERM, signal.default_int_handler)
try:
    main()
except (Failed, Unavailable) as error:
    sys.exit(f"tools/bench-compare: {error}")
except KeyboardInterrupt:
    sys.exit("tools/bench-compare: interrupted")
