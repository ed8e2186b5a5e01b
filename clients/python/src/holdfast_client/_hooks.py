"""Runs calls and handlers inside the application's context managers, for example for tracing."""

from collections.abc import Callable, Iterator
from contextlib import AbstractContextManager, contextmanager
from dataclasses import dataclass, field
from typing import Any

from ._builders import REQUEST
from ._errors import InvalidArgument, logger

Hook = Callable[[Any], AbstractContextManager[object]]


@dataclass
class RequestInfo:
    """The argument of `around_request`. It describes one call, including all its attempts."""

    method: str
    path: str
    """The path, without the query string."""
    background: bool
    """True if the client makes the call by itself: for a worker, a draft or a lock renewal."""
    headers: dict[str, str] = field(default_factory=dict)
    """Headers that the hook adds here are sent with every attempt."""
    status: int | None = None
    """The HTTP status, set if the call succeeds. After a failure, read it from the exception."""


@contextmanager
def _around(manager: object, name: str) -> Iterator[None]:
    """Runs the block inside `manager`, the context manager that the hook `name` returned.

    The manager cannot suppress an exception, because the caller would then have no result.
    """
    if not isinstance(manager, AbstractContextManager):
        raise InvalidArgument(name, "must return a plain context manager: use @contextmanager")
    manager.__enter__()
    try:
        yield
    except BaseException as error:
        manager.__exit__(type(error), error, error.__traceback__)
        raise
    manager.__exit__(None, None, None)


@contextmanager
def _around_call(hook: Hook, request: RequestInfo) -> Iterator[None]:
    with _around(hook(request), "around_request"):
        REQUEST["headers"](request.headers, "request.headers")
        yield


@contextmanager
def _around_background_call(hook: Hook, request: RequestInfo) -> Iterator[None]:
    """Like _around_call(), but only logs the hook's exceptions."""
    # The application could not catch an exception here, and failing the call could lose a lease or
    # a result.
    has_begun, failure = False, None
    try:
        with _around_call(hook, request):
            has_begun = True
            try:
                yield
            except BaseException as error:
                failure = error
                raise
    except Exception as error:
        if error is not failure:
            logger.exception("around_request failed for %s %s", request.method, request.path)
    if failure is not None:
        raise failure
    if not has_begun:
        request.headers = {}
        yield


def around_request(hook: Hook, request: RequestInfo) -> AbstractContextManager[None]:
    return (_around_background_call if request.background else _around_call)(hook, request)


def wrap_handler(hook: Hook, handler: Callable[[Any], Any], is_async: bool) -> Callable[[Any], Any]:
    def blocking(task: object) -> object:
        with _around(hook(task), "around_handler"):
            return handler(task)

    async def awaiting(task: object) -> object:
        with _around(hook(task), "around_handler"):
            return await handler(task)

    return awaiting if is_async else blocking
