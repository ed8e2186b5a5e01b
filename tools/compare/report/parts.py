"""Runs the benchmarks, and saves their output. All results must be from one machine and commit."""

import json
import os
import re
import signal
import subprocess
from pathlib import Path

from large.programs import Failed, run

COMPARE = "tools/bench-compare"
RECOVERIES = ("recovery-1", "recovery-2", "recovery-3")
PARTS = {
    "memory": f"{COMPARE} memory",
    "load": f"{COMPARE} load --rounds 5 --seconds 2",
    "failover": f"{COMPARE} failover --parts kill,stop",
    "pauses": f"{COMPARE} failover --parts clients --rounds 10",
    "browser": f"{COMPARE} failover --parts browser --rounds 3",
    "overload": f"{COMPARE} overload --phases 10,15,30,45",
    "bursts": f"{COMPARE} answers",
    "steady": f"{COMPARE} answers --answers 1000 --seconds 8 --parts node,redis",
    "chats": f"{COMPARE} chats",
    "workers": f"{COMPARE} workers --rounds 5",
    "steps": f"{COMPARE} steps --rounds 5 --tasks 1000",
    "search": f"{COMPARE} search --parts stores",
    "integrations": f"{COMPARE} integrations",
    "turns": f"{COMPARE} turns",
    "large": f"{COMPARE} large --parts turns,kill --size 800M --seconds 20",
    "jobs": f"{COMPARE} large --parts backup,restore,join,reads --seconds 10",
    "light": f"{COMPARE} large --parts steady,pull --size 500M --seconds 12 --long 0",
    "prepared": f"{COMPARE} large --parts prepared --size 4G --turns 50000",
    **dict.fromkeys(RECOVERIES, "tools/bench-recovery"),
}

# Changes to these paths do not invalidate saved results, because they hold no code under test.
UNMEASURED = ("**/*.md", "**/test/**", "**/tests/**", "tools/compare/**", "clients/*/bench/**")


def _changes_since(top: Path, commit: str) -> list[str]:
    git = ["git", "-c", "safe.directory=*", "-C", str(top)]  # The clone may be another user's.
    paths = [f":(exclude,glob){pattern}" for pattern in UNMEASURED]
    return run([*git, "diff", "--name-only", commit, "--", *paths]).splitlines()


def built_commit(top: Path, build: Path) -> str:
    """Returns the build's commit. Raises Failed if it is dirty or differs from the source tree.

    The two must match, because the benchmarks run the client libraries from the source tree.
    """
    found = re.search(r"\+([0-9a-f]+)(\.dirty)?", run([build / "holdfastd", "--version"]))
    if not found or found[2] or _changes_since(top, found[1]):
        raise Failed(
            'the build must match a commit: commit your changes, and run "tools/dev build"'
        )
    return found[1]


def describe_machine(disk: Path) -> str:
    model = re.search(r"^model name\s*: (.*)", Path("/proc/cpuinfo").read_text(), re.MULTILINE)
    processor = re.sub(r"\((R|TM)\)", "", model[1]) if model else os.uname().machine
    memory_gib = os.sysconf("SC_PHYS_PAGES") * os.sysconf("SC_PAGE_SIZE") / 2**30
    file_system = run(["findmnt", "-no", "FSTYPE", "-T", disk]).split()[-1]
    return (
        f"{len(os.sched_getaffinity(0))} cores ({processor}), {memory_gib:.0f} GiB of memory, "
        f"and one disk with {file_system}"
    )


def replace(file: Path, text: str) -> None:
    temporary = file.with_name(f"{file.name}.new")
    temporary.write_text(text, encoding="utf-8")
    temporary.replace(file)


class Results:
    """The saved results: a file for each finished part, with its command and then its output."""

    def __init__(self, top: Path, directory: Path, machine: str, commit: str) -> None:
        self._top, self._directory = top, directory
        file = directory / "conditions.json"
        if not any(directory.glob("*.md")):
            replace(file, json.dumps({"machine": machine, "commit": commit}))
        conditions = json.loads(file.read_text(encoding="utf-8"))
        self.machine: str = conditions["machine"]
        self.commit: str = conditions["commit"]
        advice = f"to start again, move {directory} away"
        if self.machine != machine:
            raise Failed(f"the earlier parts ran on {self.machine}, not on {machine}; {advice}")
        if changes := _changes_since(top, self.commit):
            raise Failed(
                f"the earlier parts measured {self.commit}, and {changes[0]} has changed; {advice}"
            )

    def output(self, part: str) -> str:
        """The part's saved output, or "" if it has not finished with its current command."""
        file = self._directory / f"{part}.md"
        text = file.read_text(encoding="utf-8") if file.exists() else ""
        command, _, output = text.partition("\n")
        return output if command == PARTS[part] else ""

    def missing(self) -> list[str]:
        return [part for part in PARTS if not self.output(part)]

    def measure(self, part: str, flags: list[str]) -> bool:
        """Runs the part's benchmark. If it succeeds, saves its output and returns True."""
        with subprocess.Popen(
            [*PARTS[part].split(), *flags],
            cwd=self._top,
            stdout=subprocess.PIPE,
            encoding="utf-8",
            start_new_session=True,
        ) as benchmark:
            try:
                output, _ = benchmark.communicate()
            except KeyboardInterrupt:
                os.killpg(benchmark.pid, signal.SIGTERM)
                # Wait while the benchmark stops its servers and removes their data.
                benchmark.communicate()
                raise
        if benchmark.returncode == 0:
            replace(self._directory / f"{part}.md", f"{PARTS[part]}\n{output}")
        return benchmark.returncode == 0
