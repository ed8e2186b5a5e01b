"""The rounds of `tools/bench-compare large`, which documents and checks the arguments."""

import argparse
import signal
import sys
from contextlib import closing
from pathlib import Path

from .cgroups import Disk, Group, Unavailable
from .holdfast import Holdfast
from .model import COLD_CLIENTS, TURN_CLIENTS, Model
from .postgres import Postgres
from .programs import Failed
from .table import Table, say

COMPARISON_NOTES = """\
One server each, with the same sessions and events. Every measurement starts with an empty page
cache. Backups go to the server's own disk. Holdfast's is compressed, and for a large state includes
a test restore; PostgreSQL's is a plain pg_basebackup. A restore or a new member has limits of its
own, and ends when the server is ready."""
AGING_NOTES = """\
Three times, a tenth of the sessions expired and was replaced by new ones. The first full backup
was made without limits, and is not included."""
PREPARED_NOTES = """\
The copy and the only full backup were made before the turns, without limits. Both restores start
with an empty page cache, and end when the node is ready."""


def measure(system: Holdfast | Postgres, part: str) -> dict[str, float]:
    if part == "backup":
        return {"full backup, s": system.backup().seconds}
    if part == "restore":
        return {"restore, s": system.restore().seconds}
    if part == "join":
        return {"new member, s": system.join().seconds}
    if part == "reads":
        cold, cached = system.reads()
        return {
            f"cold histories/s, {COLD_CLIENTS} clients": cold.per_s,
            "cold history, p99, ms": cold.p99_ms,
            "cached read beside them, p50, ms": cached.p50_ms,
            "cached read beside them, p99, ms": cached.p99_ms,
        }
    turns = system.turns()
    return {f"turns/s, {TURN_CLIENTS} clients": turns.per_s, "turn, p99, ms": turns.p99_ms}


def compare(model: Model, options: argparse.Namespace, parts: list[str]) -> None:
    table = Table()
    say("filling Holdfast")
    holdfast = Holdfast(model, options.size)
    systems: list[Holdfast | Postgres] = [holdfast]
    if options.postgres == "true":
        say("filling PostgreSQL")
        systems.append(Postgres(model, len(holdfast.history.ids)))
    for system in systems:
        table.add(system.title, {"state, GB": system.state_bytes / 1e9})
    for part in parts:
        for system in systems * options.rounds:
            table.add(system.title, measure(system, part))
    table.show([system.title for system in systems])
    print(COMPARISON_NOTES)
    for system in systems:
        system.close()


def compare_aged_sizes(model: Model, options: argparse.Namespace) -> None:
    table = Table()
    for column, size_bytes in ("a tenth", options.size // 10), ("full size", options.size):
        say(f"{column}: filling")
        node = Holdfast(model, size_bytes, is_aged=True)
        size_gb = node.state_bytes / 1e9
        table.add(column, {"aged state, GB": size_gb})
        for name, run in [("full backup", node.backup), ("restore", node.restore)] * options.rounds:
            job = run()
            figures = {
                f"{name}, s per GB": job.seconds / size_gb,
                f"{name}, peak anonymous memory, MiB": job.peak_anonymous_bytes / 2**20,
            }
            table.add(column, figures)
        node.close()
    table.show(["full size", "a tenth"])
    print(AGING_NOTES)


def compare_prepared_sizes(model: Model, options: argparse.Namespace) -> None:
    table = Table()
    for column, size_bytes in ("an eighth", options.size // 8), ("full size", options.size):
        say(f"{column}: filling")
        node = Holdfast(model, size_bytes)
        n_turns = node.prepare_and_continue(options.turns)
        table.add(column, {"state, GB": node.state_bytes / 1e9, "turns to replay": n_turns})
        for _ in range(options.rounds):
            job = node.finish_prepared()
            figures = {
                "finishing a prepared restore, s": job.seconds,
                "its peak anonymous memory, MiB": job.peak_anonymous_bytes / 2**20,
            }
            table.add(column, figures)
            table.add(column, {"whole restore, s": node.restore().seconds})
        node.close()
    table.show(["full size", "an eighth"])
    print(PREPARED_NOTES)


def parse_arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__)
    for flag in "--build", "--work":
        parser.add_argument(flag, required=True, type=lambda text: Path(text).resolve())
    for flag in "--size", "--memory", "--iops", "--disk-rate", "--rounds", "--seconds", "--turns":
        parser.add_argument(flag, required=True, type=int)
    for flag in "--parts", "--postgres", "--transfer-rate":
        parser.add_argument(flag, required=True)
    parser.add_argument("--ports", required=True, type=int, nargs=4)
    return parser.parse_args()


def main() -> None:
    options = parse_arguments()
    parts = options.parts.split(",")
    disk = Disk(options.work, options.iops, options.disk_rate)
    with (
        closing(Group("first", options.memory, disk)) as first,
        closing(Group("second", options.memory, disk)) as second,
    ):
        model = Model(
            build=options.build,
            work=options.work,
            ports=options.ports,
            seconds=options.seconds,
            transfer_rate=options.transfer_rate,
            memory_bytes=options.memory,
            first=first,
            second=second,
        )
        print(
            f"Each server has {options.memory >> 20} MiB, {disk.iops or 'unlimited'} IOPS and "
            f"{disk.bytes_per_s / 1e6 or 'unlimited'} MB/s; --transfer-rate is "
            f"{model.transfer_rate}. Rounds: {options.rounds}, shown as median (range)."
        )
        if compared := [part for part in parts if part not in ("aging", "prepared")]:
            compare(model, options, compared)
        if "aging" in parts:
            compare_aged_sizes(model, options)
        if "prepared" in parts:
            compare_prepared_sizes(model, options)


signal.signal(signal.SIGTERM, signal.default_int_handler)
try:
    main()
except (Failed, Unavailable) as error:
    sys.exit(f"tools/bench-compare: {error}")
except KeyboardInterrupt:
    sys.exit("tools/bench-compare: interrupted")
