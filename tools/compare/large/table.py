"""Collects the figures of all rounds, and prints their medians and ranges as Markdown."""

import statistics
import sys
import time


def say(progress: str) -> None:
    print(time.strftime("%H:%M:%S"), progress, file=sys.stderr)


def _number(value: float) -> str:
    return f"{value:.0f}" if value >= 100 else f"{value:.3g}"


def _cell(values: list[float]) -> str:
    if not values:
        return "-"
    spread = f" ({_number(min(values))} to {_number(max(values))})" if len(values) > 1 else ""
    return _number(statistics.median(values)) + spread


class Table:
    """With two columns, a third shows the ratio of the first to the second."""

    def __init__(self) -> None:
        self._rows: dict[str, dict[str, list[float]]] = {}

    def add(self, column: str, figures: dict[str, float]) -> None:
        for row, value in figures.items():
            say(f"{column}: {row}: {_number(value)}")
            self._rows.setdefault(row, {}).setdefault(column, []).append(value)

    def show(self, columns: list[str], title: str = "") -> None:
        has_ratio = len(columns) == 2
        header = [title, *columns, *(["ratio"] if has_ratio else [])]
        lines = [header, ["---"] * len(header)]
        for row, values in self._rows.items():
            lines.append([row, *(_cell(values.get(column, [])) for column in columns)])
            if has_ratio and len(values) == 2:
                first, second = (statistics.median(values[column]) for column in columns)
                lines[-1].append(f"{first / second:.2f}" if second else "")
        print("", *(f"| {' | '.join(line)} |" for line in lines), "", sep="\n")
