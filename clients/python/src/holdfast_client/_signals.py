"""Temporarily handles SIGINT and SIGTERM in this process, but not in forked children."""

import os
import signal
import threading
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from typing import Any

NUMBERS = (signal.SIGINT, signal.SIGTERM)

_replaced: dict[int, Any] = {}
_callbacks: list[Callable[[], object]] = []
_forking = threading.local()  # `mask` saves the thread's signal mask during a fork.


def _on_signal(number: int, frame: object) -> None:
    for callback in _callbacks:
        callback()


def _restore() -> None:
    for number, handler in _replaced.items():
        if signal.getsignal(number) is _on_signal:  # Keep a handler that the application set later.
            signal.signal(number, signal.SIG_DFL if handler is None else handler)
    _replaced.clear()
    _callbacks.clear()


@contextmanager
def handling_signals(callback: Callable[[], object]) -> Iterator[None]:
    """Calls `callback` on SIGINT or SIGTERM during the block. Works only in the main thread."""
    if threading.current_thread() is not threading.main_thread():
        yield
        return
    _callbacks.append(callback)
    try:
        for number in NUMBERS:
            _replaced.setdefault(number, signal.signal(number, _on_signal))
        yield
    finally:
        _restore()


def _before_fork() -> None:
    """Blocks SIGINT and SIGTERM during a fork.

    Otherwise, a signal to the child could be lost before _restore() has reset its handlers.
    """
    if _replaced:
        _forking.mask = signal.pthread_sigmask(signal.SIG_BLOCK, NUMBERS)


def _unblock() -> None:
    if hasattr(_forking, "mask"):
        mask = _forking.mask
        del _forking.mask
        signal.pthread_sigmask(signal.SIG_SETMASK, mask)


def _in_child() -> None:
    _restore()
    _unblock()


if hasattr(os, "register_at_fork"):
    os.register_at_fork(before=_before_fork, after_in_parent=_unblock, after_in_child=_in_child)
