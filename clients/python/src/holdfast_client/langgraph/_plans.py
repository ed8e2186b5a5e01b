"""Runs plans, through which the checkpointer and the store do all their I/O.

A plan is a generator that yields requests and receives their results or errors, so the same plan
works with the blocking and the asyncio client.
"""

from collections.abc import AsyncIterator, Awaitable, Callable, Generator, Iterator, Sequence
from contextlib import AbstractAsyncContextManager, nullcontext
from dataclasses import dataclass
from typing import Any, NamedTuple
from urllib.parse import quote

from .. import AsyncHoldfast, Holdfast
from .._async.call import call as acall
from .._cluster import Scope
from .._operation import Operation, encode, transaction_of, with_query
from .._sync.call import call


class Write(NamedTuple):
    key: str
    value: object = None  # If None and not `deletes`, only check that the item exists.
    must_be_new: bool = False
    must_exist: bool = False
    or_skip: bool = False
    deletes: bool = False
    user_id: str | None = None  # Overrides the user id of the whole commit.

    def operation(self, user_id: str | None) -> Operation:
        """Builds the operation without validating it: the caller has checked the input."""
        path = "items/" + quote(self.key, safe="/@:")
        if self.deletes:
            return Operation("DELETE", path, "write", or_skip=self.or_skip)
        if self.value is None:
            return Operation("CHECK", path, "write", {"If-Match": "*"})
        if user_id := self.user_id or user_id:
            path = with_query(path, {"user_id": user_id})
        headers = {"If-None-Match": "*"} if self.must_be_new else {}
        if self.must_exist:
            headers["If-Match"] = "*"
        body = self.value if isinstance(self.value, bytes) else encode(self.value)
        is_json = not isinstance(self.value, bytes)
        return Operation("PUT", path, "write", headers, body, is_json, or_skip=self.or_skip)


@dataclass(frozen=True)
class Commit:
    operations: Sequence[Operation]


@dataclass(frozen=True)
class Read:
    """A transaction of GETs. The result is the response body for each path."""

    paths: Sequence[str]

    def body(self) -> object:
        return {"ops": [{"method": "GET", "path": path} for path in self.paths]}


@dataclass(frozen=True)
class Get:
    """A read of several items. The result is the row of each item that exists, by key."""

    keys: Sequence[str]


@dataclass(frozen=True)
class Scan:
    """A listing of items. The result is one page of the items with this prefix."""

    prefix: str
    values: bool
    limit: int
    cursor: str | None = None
    after: str | None = None

    def options(self) -> dict[str, Any]:
        return {
            "prefix": self.prefix,
            "values": self.values,
            "limit": self.limit,
            "after": self.after,
        }


@dataclass(frozen=True)
class Delete:
    key: str  # A key that ends in a slash deletes all items with that prefix.


@dataclass(frozen=True)
class Call:
    """A request to call a function: `run` with the blocking client, or `arun` with asyncio."""

    run: Callable[[Holdfast], object]
    arun: Callable[[AsyncHoldfast], Awaitable[object]]


class Embed(Call):
    """A call of the application's embedding model."""


@dataclass(frozen=True)
class Found[T]:
    """Wraps a result that a Listing yields to its consumer, to distinguish it from a request."""

    value: T


type Request = Read | Get | Scan | Commit | Delete | Call
type Plan[T] = Generator[Request, Any, T]
type Listing[T] = Generator[Request | Found[T], Any]
type Slot = Callable[[Request], AbstractAsyncContextManager[object]]
"""Returns the context manager that a request holds while it runs, to limit concurrency."""


def _send(hf: Holdfast, request: Request) -> object:
    if isinstance(request, Call):
        return request.run(hf)
    if isinstance(request, Get):
        return hf.items.get_many(request.keys, consistency="linearizable")
    if isinstance(request, Scan):
        rows = hf.items.list(**request.options(), consistency="linearizable")
        return rows.page(request.cursor)
    if isinstance(request, Read):
        # Always linearizable, so that a read never sees older data than the previous one.
        reply = hf.request("POST", "transactions", body=request.body(), consistency="linearizable")
        return [result["body"] for result in reply.body["results"]]
    if isinstance(request, Commit):
        call(Scope(hf._scope.cluster), transaction_of(request.operations, hf._scope.fence), {})
    elif request.key.endswith("/"):
        hf.items.delete_prefix(request.key)
    else:
        hf.items.delete(request.key)
    return None


async def _asend(hf: AsyncHoldfast, request: Request) -> object:
    if isinstance(request, Call):
        return await request.arun(hf)
    if isinstance(request, Get):
        return await hf.items.get_many(request.keys, consistency="linearizable")
    if isinstance(request, Scan):
        rows = hf.items.list(**request.options(), consistency="linearizable")
        return await rows.page(request.cursor)
    if isinstance(request, Read):
        body = request.body()
        reply = await hf.request("POST", "transactions", body=body, consistency="linearizable")
        return [result["body"] for result in reply.body["results"]]
    if isinstance(request, Commit):
        await acall(
            Scope(hf._scope.cluster), transaction_of(request.operations, hf._scope.fence), {}
        )
    elif request.key.endswith("/"):
        await hf.items.delete_prefix(request.key)
    else:
        await hf.items.delete(request.key)
    return None


def _advance[T](listing: Listing[T], outcome: object) -> Request | Found[T] | None:
    try:
        if isinstance(outcome, Exception):
            return listing.throw(outcome)
        return listing.send(outcome)
    except StopIteration:
        return None


def iterate[T](hf: Holdfast, listing: Listing[T]) -> Iterator[T]:
    outcome: object = None
    while (step := _advance(listing, outcome)) is not None:
        if isinstance(step, Found):
            outcome = None
            yield step.value
            continue
        try:
            outcome = _send(hf, step)
        except Exception as error:
            outcome = error


async def aiterate[T](
    hf: AsyncHoldfast, listing: Listing[T], slot: Slot = nullcontext
) -> AsyncIterator[T]:
    outcome: object = None
    while (step := _advance(listing, outcome)) is not None:
        if isinstance(step, Found):
            outcome = None
            yield step.value
            continue
        try:
            async with slot(step):
                outcome = await _asend(hf, step)
        except Exception as error:
            outcome = error


def _result_of[T](plan: Plan[T]) -> Listing[T]:
    yield Found((yield from plan))


def run[T](hf: Holdfast, plan: Plan[T]) -> T:
    [result] = iterate(hf, _result_of(plan))
    return result


async def arun[T](hf: AsyncHoldfast, plan: Plan[T], slot: Slot = nullcontext) -> T:
    [result] = [found async for found in aiterate(hf, _result_of(plan), slot)]
    return result
