"""Runs the benchmarks in --parts, or else those without a result. Once all have one, writes their
figures into the manual.
"""

import argparse
import fcntl
import os
import signal
import sys
from pathlib import Path

from large.programs import Failed
from large.table import say

from . import pages, tables
from .parts import PARTS, Results, built_commit, describe_machine

TOP = Path(__file__).resolve().parents[3]


def parse_arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__)
    for flag in "--build", "--work":
        parser.add_argument(flag, required=True, type=lambda text: Path(text).resolve())
    parser.add_argument("--parts", type=lambda text: text.lower().replace(",", " ").split())
    return parser.parse_args()


def lock(directory: Path) -> None:
    """Locks the directory until this process exits."""
    try:
        fcntl.flock(os.open(directory, os.O_RDONLY), fcntl.LOCK_EX | fcntl.LOCK_NB)
    except BlockingIOError:
        raise Failed("another run is already measuring this build") from None


def main() -> None:
    options = parse_arguments()
    if unknown := [part for part in options.parts if part not in PARTS]:
        raise Failed(f"unknown part {unknown[0]!r}; valid parts: {', '.join(PARTS)}")
    directory, disk = options.build / "measurements", options.work.parent
    directory.mkdir(exist_ok=True)
    lock(directory)
    results = Results(TOP, directory, describe_machine(disk), built_commit(TOP, options.build))
    failed = []
    for part in options.parts or results.missing():
        say(f"measuring the part {part}: {PARTS[part]}")
        if not results.measure(part, ["--build", str(options.build), "--dir", str(disk)]):
            say(f"the part {part} failed")
            failed.append(part)
    if failed:
        raise Failed(f"these parts failed, so no page was written: {','.join(failed)}")
    if missing := results.missing():
        say(f"the pages will be written when these parts are measured: {','.join(missing)}")
        return
    pages.write(TOP, tables.blocks(results))
    say(f"wrote {', '.join(pages.PAGES)}; check that the text around the tables still holds")


signal.signal(signal.SIGTERM, signal.default_int_handler)
try:
    main()
except (Failed, OSError) as error:
    sys.exit(f"tools/bench-compare: {error}")
except KeyboardInterrupt:
    sys.exit("tools/bench-compare: interrupted; the finished parts are kept for the next run")
