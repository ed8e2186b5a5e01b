"""What all parts of a test share: random numbers, counts, the history, and the first failure."""

import argparse
import asyncio
import collections
import os
import random
import shutil
import signal
import sys
import tempfile
import time
import traceback
from pathlib import Path

from large import cgroups
from launcher import DAEMON, PATIENCE_S
from launcher import rounds as rounds
from regions import sites

EXIT_SKIPPED = 77
SOURCE = Path(__file__).resolve().parents[3]


class Failure(Exception):
    """The product broke a promise."""


class Skipped(Exception):
    """This machine cannot run the test."""


def require(condition, message):
    if not condition:
        raise Failure(message)


def require_equal(found, expected, what):
    """Compare two values. Of two lists, the message shows the first difference."""
    if found == expected:
        return
    if isinstance(found, list) and isinstance(expected, list):
        pairs = enumerate(zip(found, expected, strict=False))
        at = next((i for i, (a, b) in pairs if a != b), min(len(found), len(expected)))
        what = f"{what} ({len(found)} entries, {len(expected)} expected), from entry {at}"
        found, expected = found[at : at + 3], expected[at : at + 3]
    raise Failure(f"{what}: found {found!r:.600}, expected {expected!r:.600}")


async def eventually(probe, what, interval_s=0.05, limit_s=PATIENCE_S):
    """Call the coroutine function `probe` until its result is true, and return that result."""
    deadline = time.monotonic() + limit_s
    while not (result := await probe()):
        require(time.monotonic() < deadline, f"waited {limit_s} s until {what}")
        await asyncio.sleep(interval_s)
    return result


async def settle(condition):
    """Give `condition()` time to become true. The caller then reports what is still wrong."""
    deadline = time.monotonic() + PATIENCE_S
    while not condition() and time.monotonic() < deadline:
        await asyncio.sleep(0.05)


class Run:
    """One run of a test. Its directory has the data and logs of the nodes, and the history."""

    def __init__(self, seed, directory):
        self.seed = seed
        self.directory = directory
        self.counts = collections.Counter()
        self.stopping = False  # Activities finish and check their current round.
        self.cleanups = []  # Functions that run in reverse order, however the test ends.
        self._history = (directory / "history").open("w")
        self._tasks = set()
        self._failure = asyncio.get_running_loop().create_future()

    def random(self, name):
        """A generator for one actor, so that its choices do not depend on the timing of others."""
        return random.Random(f"{self.seed}/{name}")

    def record(self, text):
        now = time.time()
        clock = time.strftime("%H:%M:%S", time.gmtime(now))
        self._history.write(f"{clock}.{int(now % 1 * 1000):03} {text}\n")

    def count(self, what, n=1):
        self.counts[what] += n

    def peak(self, what, value):
        self.counts[what] = max(self.counts[what], round(value))

    def group(self, name, memory_bytes, disk=None):
        """A control group that is removed at the end of the run."""
        try:
            group = cgroups.Group(name, memory_bytes, disk)
        except cgroups.Unavailable as error:
            raise Skipped(error) from error
        self.cleanups.append(group.close)
        return group

    def sites(self, build, count):
        """A network for the rest of the run. Call this before anything starts a thread."""
        try:
            network = sites.Sites(build, count)
        except sites.Unavailable as error:
            raise Skipped(error) from error
        self.cleanups.append(network.close)
        return network

    def spawn(self, coroutine):
        """Run a coroutine in the background. If it raises an exception, the test fails."""
        task = asyncio.create_task(coroutine)
        self._tasks.add(task)
        task.add_done_callback(self._on_done)
        return task

    def _on_done(self, task):
        self._tasks.discard(task)
        if not task.cancelled() and task.exception() is not None:
            self.fail(task.exception())

    def fail(self, error):
        if not self._failure.done():
            self.record(f"FAILED: {error}")
            self._failure.set_result(error)

    async def complete(self, coroutine):
        """Run a coroutine until it returns or anything fails. Return the failure, or None."""
        try:
            main = self.spawn(coroutine)
            await asyncio.wait([main, self._failure], return_when=asyncio.FIRST_COMPLETED)
            return self._failure.result() if self._failure.done() else None
        finally:
            while self._tasks:
                for task in self._tasks:
                    task.cancel()
                await asyncio.wait(self._tasks, timeout=1)
            for cleanup in reversed(self.cleanups):
                cleanup()
            self._history.close()


def argument_parser(description):
    """A parser with the options that all tests have."""
    parser = argparse.ArgumentParser(description=description)
    parser.add_argument(
        "--build",
        type=lambda text: Path(text).resolve(),
        default=DAEMON.parent,
        help="the directory of holdfastd and holdfast (default: that of $HOLDFASTD, or this one)",
    )
    parser.add_argument(
        "--seed",
        type=int,
        default=os.environ.get("HOLDFAST_TEST_SEED", random.randrange(10**9)),
        help="repeats the choices of a run, but not its timing (default: $HOLDFAST_TEST_SEED)",
    )
    return parser


async def _run_test(test, options):
    run = Run(options.seed, Path(tempfile.mkdtemp(prefix="holdfast-")))
    for number in (signal.SIGINT, signal.SIGTERM):
        asyncio.get_running_loop().add_signal_handler(number, run.fail, Failure("interrupted"))
    error = await run.complete(test(run, options))
    for what, n in sorted(run.counts.items()):
        print(f"{n:9} {what}")
    if error is None or isinstance(error, Skipped):
        shutil.rmtree(run.directory)
    else:
        print(f"The history, and the logs and data of the nodes, are in {run.directory}")
    return error


def main(tests, options):
    """Run each `test(run, options)`, report in cmocka's format for tools/run-tests, and exit."""
    sys.stdout.reconfigure(line_buffering=True)
    print(f"seed {options.seed}")
    results = collections.Counter()
    for test in tests:
        print(f"[ RUN      ] {test.__name__}")
        error = asyncio.run(_run_test(test, options))
        if error is None:
            results["PASSED "] += 1
        elif isinstance(error, Skipped):
            print(f"*** NOT RUN: {error} ***")
            results["SKIPPED"] += 1
        else:
            traceback.print_exception(error, file=sys.stdout)
            print(f"[  ERROR   ] {test.__name__}, seed {options.seed}: {error}")
            results["FAILED "] += 1
    for result, n in results.items():
        print(f"[  {result} ] {n} test(s).")
    sys.exit(1 if results["FAILED "] else 0 if results["PASSED "] else EXIT_SKIPPED)


def main_of(description, *tests):
    """For a program whose only options choose among `tests`."""
    by_name = {test.__name__: test for test in tests}
    parser = argument_parser(description)
    parser.add_argument("--only", choices=by_name, action="append", help="run only this test")
    parser.add_argument("--except", choices=by_name, dest="omitted", help="run all other tests")
    arguments = parser.parse_args()
    names = [name for name in arguments.only or by_name if name != arguments.omitted]
    main([by_name[name] for name in names], arguments)
