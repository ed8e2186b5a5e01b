from types import TracebackType
from typing import Self

from .. import _checks as check
from .._cluster import Scope
from .._collector import Operations
from .._errors import InvalidArgument
from .._operation import Options, transaction_of
from .._rows import OperationResult, load
from .call import call


class AsyncTransaction(Operations):
    """Executes its operations atomically when the `with` block exits without an exception."""

    def __init__(self, scope: Scope, options: Options) -> None:
        check.keywords(options, check.READ, check.WRITE)
        super().__init__()
        self._scope = scope
        self._options = options
        self._is_entered = False
        self.results: list[OperationResult] = []
        """One result for each operation. Set when the block exits."""
        self.revision = scope.cluster.revision

    def _require_open(self) -> None:
        super()._require_open()
        if not self._is_entered:
            raise InvalidArgument("the transaction", "is sent only at the end of a with block")

    async def __aenter__(self) -> Self:
        self._is_entered = True
        self._require_open()
        return self

    async def __aexit__(
        self,
        kind: type[BaseException] | None,
        error: BaseException | None,
        traceback: TracebackType | None,
    ) -> None:
        steps = self._seal()
        if error is None and steps:
            operation = transaction_of(steps, self._scope.fence)
            reply = await call(Scope(self._scope.cluster), operation, self._options)
            self.results = [load(OperationResult, result) for result in reply.body["results"]]
            self.revision = reply.body["revision"]
