from collections.abc import AsyncIterator, Callable

from .. import _checks as check
from .._cluster import Scope
from .._histories import AsyncHistories
from .._operation import Options, given, read
from .._rows import Event, Page, load
from .call import call


class AsyncRows[Row]:
    """Iterates over all matching rows, and fetches pages on demand. `limit` is the page size."""

    def __init__(
        self,
        scope: Scope,
        path: str,
        kind: type[Row],
        options: Options,
        filters: check.Shape,
        is_wanted: Callable[[Row], bool] | None = None,
    ) -> None:
        check.filters(options, filters, check.LIST)
        self._scope = scope
        self._path = path
        self._kind = kind
        self._options = options
        self._is_wanted = is_wanted

    async def page(self, cursor: str | None = None) -> Page[Row]:
        """Returns the first page, or the next one if given a page's `next_cursor`."""
        check.keywords({"cursor": cursor}, {"cursor": check.text})
        return await self._page(cursor)

    async def _page(self, cursor: str | None, default_limit: int | None = None) -> Page[Row]:
        query = {name: value for name, value in self._options.items() if name not in check.READ}
        query["limit"] = given(query, "limit", default_limit)
        operation = read(self._path, **query, cursor=cursor)
        if self._kind is Event:
            body = await AsyncHistories.read(self._scope, operation, self._options)
        else:
            body = (await call(self._scope, operation, self._options)).body
        rows = [load(self._kind, row) for row in body["items"]]
        if self._is_wanted is not None:
            rows = list(filter(self._is_wanted, rows))
        return Page(rows, body["next_cursor"], body.get("last_seq"))

    async def __aiter__(self) -> AsyncIterator[Row]:
        page = await self.page()
        while True:
            for row in page.items:
                yield row
            if page.next_cursor is None:
                return
            # Many loops end within the first page. One that goes on is likely to read all rows.
            page = await self._page(page.next_cursor, check.MOST_ROWS)

    async def to_list(self, most: int | None = None) -> list[Row]:
        """Returns all rows, or only the first `most` rows."""
        check.keywords({"most": most}, {"most": check.integer()})
        page = await self.page()
        rows = page.items
        while page.next_cursor is not None and (most is None or len(rows) < most):
            page = await self._page(page.next_cursor, check.MOST_ROWS)
            rows += page.items
        return rows[:most]
