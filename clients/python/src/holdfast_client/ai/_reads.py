"""Linearizable reads of chats: several in one request, and the further pages of a list."""

from collections.abc import Sequence
from typing import Any

from .._async.rows import AsyncRows
from .._builders import path_of
from .._client import AsyncHoldfast
from .._operation import with_query
from .._rows import Page, load
from ._values import Json


def events_path(session_id: str, query: Json) -> str:
    return with_query(f"{path_of('sessions', session_id)}/events", query)


async def read_together(hf: AsyncHoldfast, paths: Sequence[str]) -> list[Any]:
    """Returns the bodies at one revision. That of a session which does not exist is None."""
    body = {"ops": [{"method": "GET", "path": path} for path in paths]}
    reply = await hf.request("POST", "transactions", body=body, consistency="linearizable")
    return [result.get("body") for result in reply.body["results"]]


def page_of[Row](kind: type[Row], body: Json) -> Page[Row]:
    return Page([load(kind, row) for row in body["items"]], body["next_cursor"])


async def with_further_pages[Row](first: Page[Row], rows: AsyncRows[Row]) -> list[Row]:
    """The rows of a list's first page, and of all further pages."""
    found, page = [*first.items], first
    while page.next_cursor is not None:
        page = await rows.page(page.next_cursor)
        found += page.items
    return found
