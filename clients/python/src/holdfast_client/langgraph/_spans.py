"""Finds the bytes that a value shares with the previous one, and their place in its chain."""

from bisect import bisect_left, bisect_right
from collections.abc import Callable, Iterator, Sequence
from typing import NamedTuple

SHORTEST_MATCH = 256


class Span(NamedTuple):
    """A range of a chain's bytes."""

    piece: int  # The offset of the piece at which reading starts.
    start: int
    end: int


class Match(NamedTuple):
    """Bytes that the new value has at `new_at`, and the old one at `old_at`."""

    new_at: int
    old_at: int
    size: int


def _longest(most: int, is_shared: Callable[[int], bool]) -> int:
    return bisect_left(range(1, most + 1), True, key=lambda size: not is_shared(size))


def find_matches(old: memoryview, data: bytes, start: int, stop: int) -> list[Match]:
    """Finds the beginning and the end of `old` in the new value, which is `data[start:stop]`."""
    if data.startswith(old, start, stop):
        return [Match(0, 0, len(old))]
    front = _longest(len(old), lambda size: data.startswith(old[:size], start, stop))
    front = front if front >= SHORTEST_MATCH else 0
    first, back = start + front, Match(0, 0, 0)

    def size_before(end: int) -> int:
        return _longest(len(old), lambda size: data.endswith(old[-size:], first, end))

    # Messages can end alike, so go on while there is room for a longer match.
    while stop - first > back.size and (at := data.rfind(old[-SHORTEST_MATCH:], first, stop)) >= 0:
        size = size_before(at + SHORTEST_MATCH)
        stop = at + SHORTEST_MATCH - size
        if size > back.size:
            back = Match(stop - start, len(old) - size, size)
    return [match for match in (Match(0, 0, front), back) if match.size > 0]


def spans_of(match: Match, old: Sequence[Span], offsets: Sequence[int]) -> Iterator[Span]:
    """The parts of the old value's spans that hold the match. `offsets` are the known pieces."""
    at = 0
    for piece, start, end in old:
        first = start + max(match.old_at - at, 0)
        last = min(end, start + match.old_at + match.size - at)
        at += end - start
        if first < last:
            n_before = bisect_right(offsets, first)
            yield Span(max(piece, offsets[n_before - 1]) if n_before else piece, first, last)


def joined(spans: Sequence[Span]) -> list[Span]:
    """Merges each span into the previous one, if it continues that."""
    found: list[Span] = []
    for span in spans:
        if found and found[-1].end == span.start:
            found[-1] = found[-1]._replace(end=span.end)
        else:
            found.append(span)
    return found


def pieces_in(span: Span, offsets: Sequence[int]) -> slice:
    """The part of the sorted `offsets` whose pieces hold the span."""
    return slice(bisect_left(offsets, span.piece), bisect_left(offsets, span.end))
