"""Prints the failures of tasks in a program that has not configured logging.

The text never includes an exception's message. Providers quote prompts in their messages,
and erasing a user's data does not erase the logs.
"""

import logging
import os
import re
import sys
from collections import deque
from contextlib import suppress
from traceback import walk_tb

from .._causes import Chain, chains_of, connection_failure_of, status_of
from .._errors import NULL_HANDLER, logger
from .._rows import TaskRow
from .._time import now

MOST_PER_MINUTE = 20
MOST_FRAMES = 5
INNERMOST_FRAMES = 2
PACKAGE = os.path.dirname(os.path.dirname(__file__)) + os.sep

# The times of the latest printed failures, to limit their rate across all workers of the process.
_printed_at: deque[float] = deque(maxlen=MOST_PER_MINUTE)


def print_failure(task: TaskRow, error: BaseException) -> None:
    """Prints the failure unless logging is configured. Must be called in the background thread."""
    is_configured = logger.handlers != [NULL_HANDLER] or logging.root.handlers
    if is_configured or not logger.isEnabledFor(logging.ERROR) or sys.stderr is None:
        return
    if len(_printed_at) == MOST_PER_MINUTE and now() - _printed_at[0] < 60_000:
        return
    _printed_at.append(now())
    chain = next(chains_of(error))
    head = (
        f"holdfast-client: attempt {task.attempt} of task {task.id} (agent {task.agent_id}) "
        f'failed, see "holdfast task get {task.id}": {", caused by ".join(map(_words_of, chain))}'
    )
    lines = [re.sub(r"[\0-\x1f\x7f-\x9f]", " ", line) for line in (head, *_frames_of(chain))]
    with suppress(OSError, ValueError):  # Standard error is closed, so nothing can report this.
        sys.stderr.write("\n".join([*lines, ""]))
        sys.stderr.flush()


def _words_of(error: BaseException) -> str:
    """Formats the error's class name, HTTP status and error code.

    The code is untrusted text, so it is included only if it is a single short word.
    """
    name, failure = type(error).__name__, connection_failure_of(error)
    code = failure[0] if failure else vars(error).get("code")
    words = [str(each) for each in (status_of(error), code) if isinstance(each, str | int)]
    safe = [each for each in words if re.fullmatch(r"[\w.-]{1,64}", each, re.ASCII)]
    return " ".join(dict.fromkeys([name, *safe]))


def _frames_of(chain: Chain) -> list[str]:
    """Formats the stack frames outside this package, innermost first.

    Uses the first error in `chain` that has such frames.
    """
    for error in chain:
        frames = [
            f"    at {frame.f_code.co_name} ({frame.f_code.co_filename}:{line})"
            for frame, line in walk_tb(error.__traceback__)
            if not frame.f_code.co_filename.startswith(PACKAGE)
        ]
        if frames:
            # Keep both ends: the outer frames are the handler's, and the inner often an SDK's.
            del frames[MOST_FRAMES - INNERMOST_FRAMES : -INNERMOST_FRAMES]
            return frames[::-1]
    return []
