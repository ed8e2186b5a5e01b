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


def _ratio(first: list[float] | None, second: list[float] | None) -> str:
    if not first or not second or not statistics.median(second):
        return "-"
    return f"{statistics.median(first) / statistics.median(second):.2f}"


class Table:
    """A table of figures, followed by the ratios of the first column to each other column."""

    def __init__(self) -> None:
        self._rows: dict[str, dict[str, list[float]]] = {}

    def add(self, column: str, figures: dict[str, float]) -> None:
        for row, value in figures.items():
            say(f"{column}: {row}: {_number(value)}")
            self._rows.setdefault(row, {}).setdefault(column, []).append(value)

    def add_row(self, row: str, figures: dict[str, float]) -> None:
        for column, value in figures.items():
            self.add(column, {row: value})

    def show(self, columns: list[str], title: str = "", *, has_ratios: bool = True) -> None:
        others = columns[1:] if has_ratios else []
        ratios = ["ratio" if len(others) == 1 else f"ratio to {column}" for column in others]
        lines = [[title, *columns, *ratios], ["---"] * (1 + len(columns) + len(ratios))]
        for row, values in self._rows.items():
            lines.append([row, *(_cell(values.get(column, [])) for column in columns)])
            lines[-1] += (_ratio(values.get(columns[0]), values.get(other)) for other in others)
        print("", *(f"| {' | '.join(line)} |" for line in lines), "", sep="\n")
