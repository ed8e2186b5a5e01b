"""Validates and encodes vectors, as docs/api/search.md describes them."""

import base64
import math
from collections.abc import Iterable, Sequence
from numbers import Real
from typing import Any, SupportsFloat

from ._checks import BYTES
from ._errors import InvalidArgument

MOST_DIMENSIONS = 4096

Vector = Iterable[SupportsFloat]
"""A sequence of numbers, or an array of NumPy or of the module `array`."""


def numbers_of(vector: Any, name: str) -> list[float]:
    if not isinstance(vector, BYTES):
        listed = vector.tolist() if hasattr(vector, "tolist") else vector
        if isinstance(listed, Sequence) and len(listed) <= MOST_DIMENSIONS:
            kinds = set(map(type, listed))
            if bool not in kinds and all(issubclass(kind, Real) for kind in kinds):
                # Map a huge integer to infinity, which is rejected below. float() would raise.
                numbers = [
                    math.inf if type(x) is int and abs(x) > 1e300 else float(x) for x in listed
                ]
                if 0 < sum(x * x for x in numbers) < math.inf:
                    return numbers
    rule = "whose sum of squares is finite and not zero"
    raise InvalidArgument(name, f"must be a sequence of 1 to {MOST_DIMENSIONS} numbers {rule}")


def encode_vector(vector: Vector) -> str:
    """Encodes a vector for an item's value, at one byte per dimension. Keeps only its direction."""
    numbers = numbers_of(vector, "vector")
    peak = max(map(abs, numbers))
    return base64.b64encode(bytes(math.floor(127 * x / peak + 0.5) & 255 for x in numbers)).decode()
