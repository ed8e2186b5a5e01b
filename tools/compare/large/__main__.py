"""Entry point of `tools/bench-compare large`. That script documents and checks the arguments."""

import argparse
import signal
import sys
from collections.abc import Iterator
from contextlib import ExitStack, closing
from pathlib import Path

from . import pull, steady
from .cgroups import Group, Unavailable
from .holdfast import Holdfast
from .model import COLD_CLIENTS, Job, Machine, Model
from .postgres import Postgres
from .programs import Failed, run
from .table import Table, say
from .volume import Volume, make_mounts_private

SPARE_VOLUME_BYTES = 16 << 30  # Room for logs, and for the data that the chat turns add.
# These parts have their own data and their own table. The other parts share both.
SEPARATE_PARTS = "variants", "aging", "steady", "pull", "prepared"

COMPARISON_NOTES = """\
One server each, with the same sessions and events. Every measurement starts with an empty page
cache. Backups go to the server's own disk. Holdfast's is compressed, and for a large state includes
a test restore; PostgreSQL's is a plain pg_basebackup. A restore or a new member has a machine of
its own, and ends when the server is ready. Chat turns run without an archive, and their rounds
follow each other after a warm-up."""
VARIANTS_NOTES = """\
Each row changes one thing in the chat turns of one node. With three nodes, the requests are per
node."""
AGING_NOTES = """\
Three times, a tenth of the sessions expired and was replaced by new ones. The first full backup
was made without limits, and is not included."""
PREPARED_NOTES = """\
The copy and the only full backup were made before the turns, without limits. Both restores start
with an empty page cache, and end when the node is ready."""
LIGHT_LOAD_NOTES = """\
One server each, with an empty page cache at each start. Holdfast's state is aged, and its local
archive is on, except with three nodes. "Log wait" is the calculated time of a log write in the
disk's queue. The strict disk has 5 ms of credit and no latency. The lenient one has 1 s of credit,
and takes 0.6 ms to read and 0.9 ms to write. A pull copies the state from the strict disk to a
second machine, beside 60 chat turns per second, except in the rows "alone". "snapshot" is
"holdfast snapshot save". "backup" is the same with --max-age 36h, or a plain pg_basebackup. The
"full backup" goes to the node's local archive, and includes a test restore."""


def measure(system: Holdfast | Postgres, part: str) -> dict[str, float]:
    if part == "backup":
        return {"full backup, s": system.backup().seconds}
    if part == "restore":
        return {"restore, s": system.restore().seconds}
    if part == "join":
        return {"new member, s": system.join().seconds}
    cold, cached = system.reads()
    return {
        f"cold histories/s, {COLD_CLIENTS} clients": cold.per_s,
        "cold history, p99, ms": cold.p99_ms,
        "cached read beside them, p50, ms": cached.p50_ms,
        "cached read beside them, p99, ms": cached.p99_ms,
    }


def measure_writes(system: Holdfast | Postgres, model: Model, part: str, table: Table) -> None:
    prefix = f"{model.memory_bytes >> 20} MiB: "
    if part == "turns":
        for turns in system.turns(model):
            table.add(system.title, {prefix + row: value for row, value in turns.figures().items()})
    elif isinstance(system, Holdfast):
        for seconds in system.starts_after_kill(model):
            table.add(system.title, {f"{prefix}start after SIGKILL, s": seconds})


def compare(model: Model, options: argparse.Namespace, parts: list[str]) -> None:
    table = Table()
    say("filling Holdfast")
    holdfast = Holdfast(model, options.size)
    n_sessions = len(holdfast.history.ids)
    systems: list[Holdfast | Postgres] = [holdfast]
    if options.earlier:
        say("filling the earlier build")
        earlier = Path(options.earlier)
        systems.append(Holdfast(model, options.size, earlier=earlier, n_sessions=n_sessions))
    if options.postgres == "true":
        say("filling PostgreSQL")
        systems.append(Postgres(model, n_sessions))
    for system in systems:
        table.add(system.title, {"state, GB": system.state_bytes / 1e9})
    for part in parts:
        if part not in ("turns", "kill"):
            for system in systems * model.rounds:
                table.add(system.title, measure(system, part))
            continue
        for memory_bytes in options.memory:
            with model.with_memory(memory_bytes) as sized:
                for system in systems:
                    measure_writes(system, sized, part, table)
    table.show([system.title for system in systems])
    print(COMPARISON_NOTES)
    for system in systems:
        system.close()


def compare_variants(model: Model, options: argparse.Namespace) -> None:
    table = Table()
    say("filling Holdfast")
    node = Holdfast(model, options.size)
    variants = {
        "no change": node.turns(model),
        "a local archive": node.turns(model, archive="local"),
        "three nodes": node.turns(model, is_cluster=True),
        "random idempotency keys": node.turns(model, "--random-keys"),
        "tasks retained for a day": node.turns(model, "--task-retention=1d"),
    }
    for variant, rounds in variants.items():
        for turns in rounds:
            for column, value in turns.figures().items():
                table.add(column, {variant: value})
    node.close()
    table.show(list(turns.figures()), has_ratios=False)
    print(VARIANTS_NOTES)


def compare_aged_sizes(model: Model, options: argparse.Namespace) -> None:
    table = Table()
    for column, size_bytes in ("a tenth", options.size // 10), ("full size", options.size):
        say(f"{column}: filling")
        node = Holdfast(model, size_bytes, is_aged=True)
        size_gb = node.state_bytes / 1e9
        table.add(column, {"aged state, GB": size_gb})
        jobs = [("full backup", node.backup), ("restore", node.restore)]
        for name, measure in jobs * model.rounds:
            job = measure()
            figures = {
                f"{name}, s per GB": job.seconds / size_gb,
                f"{name}, peak anonymous memory, MiB": job.peak_anonymous_bytes / 2**20,
            }
            table.add(column, figures)
        node.close()
    table.show(["full size", "a tenth"])
    print(AGING_NOTES)


def light_loads(
    model: Model, options: argparse.Namespace, parts: list[str], server: Holdfast | Postgres
) -> Iterator[dict[str, float]]:
    yield {"state, GB": server.state_bytes / 1e9}
    if "steady" in parts:
        yield from steady.measure(model, server, options.long * (server.title != "earlier"))
        if isinstance(server, Holdfast):
            yield from server.steady_cluster()
    for _ in range(model.rounds * ("pull" in parts)):
        yield from pull.measure(model, server)
        if isinstance(server, Holdfast):
            yield server.backup_beside_turns()


def compare_light_loads(model: Model, options: argparse.Namespace, parts: list[str]) -> None:
    table = Table()
    say("filling Holdfast")
    # The earlier build writes the data, because it may not know the newer one's feature level.
    earlier = Path(options.earlier) if options.earlier else None
    node = Holdfast(model, options.size, is_aged=True, earlier=earlier)
    systems: list[Holdfast | Postgres] = [node]
    if options.postgres == "true":
        say("filling PostgreSQL")
        systems.append(Postgres(model, node.n_sessions_before_aging))
    servers = [node.run_by("Holdfast", model.build), *systems] if earlier else systems
    for server in servers:
        for figures in light_loads(model, options, parts, server):
            table.add(server.title, figures)
    table.show([server.title for server in servers])
    print(LIGHT_LOAD_NOTES)
    for system in systems:
        system.close()


def finishing_figures(job: Job) -> dict[str, float]:
    return {
        "finishing a prepared restore, s": job.seconds,
        "of which the node's start, s": job.start_seconds,
        "its reads": job.reads,
        "its writes": job.writes,
        "its written MB": job.written_bytes / 1e6,
        "its peak anonymous memory, MiB": job.peak_anonymous_bytes / 2**20,
    }


def compare_prepared_builds(model: Model, options: argparse.Namespace) -> None:
    """Times both builds on the same prepared restore. The earlier build writes the archive."""
    table, earlier = Table(), Path(options.earlier)
    say("filling")
    node = Holdfast(model, options.size, earlier=earlier)
    with model.unlimited():
        n_turns = node.prepare_and_continue(options.turns)
    for column, build in [("Holdfast", model.build), ("earlier", earlier)] * model.rounds:
        table.add(column, finishing_figures(node.finish_prepared(build)))
    node.close()
    table.show(["Holdfast", "earlier"], f"{node.state_bytes / 1e9:.1f} GB, {n_turns} turns")
    print(PREPARED_NOTES)


def compare_prepared_sizes(model: Model, options: argparse.Namespace) -> None:
    table = Table()
    for column, size_bytes in ("an eighth", options.size // 8), ("full size", options.size):
        say(f"{column}: filling")
        node = Holdfast(model, size_bytes)
        with model.unlimited():
            n_turns = node.prepare_and_continue(options.turns)
        table.add(column, {"state, GB": node.state_bytes / 1e9, "turns to replay": n_turns})
        for _ in range(model.rounds):
            table.add(column, finishing_figures(node.finish_prepared()))
            table.add(column, {"whole restore, s": node.restore().seconds})
        node.close()
    table.show(["full size", "an eighth"])
    print(PREPARED_NOTES)


def parse_arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__)
    for flag in "--build", "--work":
        parser.add_argument(flag, required=True, type=lambda text: Path(text).resolve())
    for flag in "--size", "--iops", "--disk-rate", "--rounds", "--seconds", "--warmup", "--turns":
        parser.add_argument(flag, required=True, type=int)
    parser.add_argument("--long", required=True, type=int)
    for flag in "--parts", "--postgres", "--earlier", "--transfer-rate":
        parser.add_argument(flag, required=True)
    for flag in "--memory", "--ports":
        parser.add_argument(flag, required=True, type=int, nargs="+")
    return parser.parse_args()


def create_machines(options: argparse.Namespace, stack: ExitStack) -> list[Machine]:
    make_mounts_private()
    options.work.chmod(0o711)  # Lets the user postgres reach its directory.
    directory = options.work
    if {"steady", "pull"} & {*options.parts.split(",")}:
        # Otherwise a read of an image can wait for 400 ms behind the writeback of the real disk.
        (directory := options.work / "memory").mkdir()
        run(["mount", "-t", "tmpfs", "-o", "size=80%,mode=711", "tmpfs", directory])
        stack.callback(run, ["umount", directory])
    machines = []
    for name in "first", "second", "third":
        group = stack.enter_context(closing(Group(name, options.memory[0])))
        volume = Volume(options.build, directory / name, 9 * options.size + SPARE_VOLUME_BYTES)
        stack.callback(volume.close)
        machines.append(Machine(volume, group))
    return machines


def main() -> None:
    options = parse_arguments()
    parts = options.parts.split(",")
    with ExitStack() as stack:
        model = Model(
            build=options.build,
            ports=options.ports,
            rounds=options.rounds,
            seconds=options.seconds,
            warmup_s=options.warmup,
            transfer_rate=options.transfer_rate,
            memory_bytes=options.memory[0],
            iops=options.iops,
            bytes_per_s=options.disk_rate,
            machines=create_machines(options, stack),
        )
        print(
            f"Each server has {model.memory_bytes >> 20} MiB, unless a row says otherwise, and "
            f"{model.iops or 'unlimited'} IOPS and {model.bytes_per_s / 1e6 or 'unlimited'} MB/s "
            f"for reads and writes together; --transfer-rate is {model.transfer_rate}. "
            f"Rounds: {model.rounds}, shown as median (range)."
        )
        if compared := [part for part in parts if part not in SEPARATE_PARTS]:
            compare(model, options, compared)
        if "variants" in parts:
            compare_variants(model, options)
        if "aging" in parts:
            compare_aged_sizes(model, options)
        if "steady" in parts or "pull" in parts:
            compare_light_loads(model, options, parts)
        if "prepared" in parts:
            (compare_prepared_builds if options.earlier else compare_prepared_sizes)(model, options)


signal.signal(signal.SIGTERM, signal.default_int_handler)
try:
    main()
except (Failed, Unavailable) as error:
    sys.exit(f"tools/bench-compare: {error}")
except KeyboardInterrupt:
    sys.exit("tools/bench-compare: interrupted")
