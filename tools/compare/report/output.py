"""Finds figures in the Markdown that a benchmark has printed."""

import re

from large.programs import Failed

_NUMBER = r"-?\d+(?:\.\d+)?"
_FIGURE = re.compile(rf"({_NUMBER})(?: \(({_NUMBER}) to ({_NUMBER})\))?")


def figure(numbers: list[float], places: int = 0) -> str:
    """Formats a median and its optional range. Digits are grouped from 10 000 up."""
    median, *ends = (
        f"{number:{',' * (round(number, places) >= 10_000)}.{places}f}".replace(",", " ")
        for number in numbers
    )
    return f"{median} ({' to '.join(ends)})" if ends else median


def _cells(line: str) -> list[str]:
    return [cell.strip() for cell in line.split("|")[1:-1]]


class Output:
    """A benchmark's output. Tables and rows are selected by prefix, and columns by exact title.

    Anything that is missing or ambiguous is an error, so that a change to a benchmark cannot put
    the wrong figure into the manual.
    """

    def __init__(self, part: str, text: str) -> None:
        self._part, self._text = part, text

    def _only(self, found: list[str], what: str) -> str:
        if len(found) != 1:
            raise Failed(f"the output of the part {self._part} has {len(found)} matches for {what}")
        return found[0]

    def _tables(self) -> list[str]:
        return re.findall(r"(?:^\|.*\n)+", self._text, re.MULTILINE)

    def find(self, pattern: str) -> str:
        return self._only(sorted({*re.findall(pattern, self._text)}), repr(pattern))

    def table(self, title: str) -> "Output":
        found = [table for table in self._tables() if table.startswith(f"| {title}")]
        return Output(self._part, self._only(found, f"the table {title!r}"))

    def text(self, row: str, column: str) -> str:
        found = [
            cell
            for header, _, *lines in map(str.splitlines, self._tables())
            for line in lines
            if line.startswith(f"| {row}")
            for title, cell in zip(_cells(header), _cells(line), strict=True)
            if title == column
        ]
        return self._only(found, f"the row {row!r} and the column {column!r}")

    def numbers(self, row: str, column: str) -> list[float]:
        found = _FIGURE.match(self.text(row, column))
        if not found:
            raise Failed(f"the part {self._part} has no figure for {row!r} and {column!r}")
        return [float(number) for number in found.groups() if number]

    def cell(self, row: str, column: str, places: int = 0, divisor: int = 1) -> str:
        return figure([number / divisor for number in self.numbers(row, column)], places)
