"""Reads and writes the stored steps and waits of one task. Requests have no deadline."""

import math
from collections.abc import Sequence
from dataclasses import replace
from typing import TYPE_CHECKING, Any

from .._async.call import call
from .._async.rows import AsyncRows
from .._async.tasks import STEP_FILTERS
from .._errors import Conflict
from .._operation import Operation, transaction_of
from .._rows import StepRecord

if TYPE_CHECKING:
    from .run import Run

READ = {"values": True, "limit": 500, "consistency": "linearizable", "deadline_ms": math.inf}


async def read_records(run: "Run", **filters: Any) -> list[StepRecord]:
    scope, path = run.scope.unfenced(), f"tasks/{run.row.id}/steps"
    return await AsyncRows(scope, path, StepRecord, READ | filters, STEP_FILTERS).to_list()


async def write_record(
    run: "Run", name: str, operations: Sequence[Operation]
) -> tuple[int, StepRecord | None]:
    """Commits a step's record and effects, and returns (the record's seq, None).

    If a record with this name already exists, returns (its seq, that record) instead.
    """
    request = replace(transaction_of(operations), kind="repeatable")
    try:
        reply = await call(run.scope.unfenced(), request, {"deadline_ms": math.inf})
    except Conflict as error:
        if error.type == "step-exists":
            for record in await read_records(run, kind="step", name=name):
                return record.seq, record
        raise
    return reply.body["results"][0]["body"]["seq"], None
