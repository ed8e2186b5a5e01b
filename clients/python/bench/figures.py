"""Figures that several benchmarks measure and print."""

from collections.abc import Sequence
from contextlib import suppress
from pathlib import Path
from statistics import median


def median_and_range(values: list[float], digits: int) -> str:
    middle, least, most = (f"{pick(values):.{digits}f}" for pick in (median, min, max))
    return middle if least == most else f"{middle} ({least} to {most})"


def cpu_ms(pids: Sequence[int]) -> float:
    """The CPU time of these processes and their children, including those that have exited."""
    total = 0.0
    for pid in pids:
        # Ignore a process that exits meanwhile: its parent's counters then include its CPU time.
        with suppress(FileNotFoundError, ProcessLookupError):
            stat = Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()
            total += 10 * (int(stat[13]) + int(stat[14]))
            for task in Path(f"/proc/{pid}/task").iterdir():
                total += int((task / "schedstat").read_text().split()[0]) / 1e6
                total += cpu_ms([*map(int, (task / "children").read_text().split())])
    return total
