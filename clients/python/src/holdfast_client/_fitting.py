"""An answer that exceeds a request loses its oldest large tool outputs, so the rest is stored."""

from collections.abc import Callable, Iterable

from ._errors import logger
from ._operation import encode

REMOVED = "The tool has run. Its output was removed, because the answer exceeds 4 MiB."

FITTED_BYTES = 3 * 1024 * 1024  # The rest of the 4 MiB is for an approval, and the task's effects.
SMALL_OUTPUT_BYTES = 1024


def is_large_output(output: object) -> bool:
    """Smaller outputs are always streamed and stored."""
    return len(encode(output)) > SMALL_OUTPUT_BYTES


def without_oldest_outputs[T](
    values: Iterable[T], size_bytes: int, without_output: Callable[[T], T | None]
) -> tuple[list[T], int]:
    """Replaces the first values that have a large output, until `size_bytes` has fallen to 3 MiB.

    `without_output` returns None for all other values. Also returns the number of replacements.
    """
    fitted, removed = [], 0
    for value in values:
        short = without_output(value) if size_bytes > FITTED_BYTES else None
        if short is not None:
            size_bytes -= len(encode(value)) - len(encode(short))
            removed += 1
        fitted.append(value if short is None else short)
    return fitted, removed


def warn_of_removed(task_id: str, removed: int) -> None:
    if removed:
        problem = "the answer of task %r exceeds 4 MiB, so %d of its tool outputs are not stored"
        logger.warning(problem, task_id, removed)
