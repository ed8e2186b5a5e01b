"""A worker on fake nodes."""

import asyncio
from itertools import pairwise

from fake import ok, problem

REGISTER, POLL, LEAVE = (
    r"^PUT agents/a/instances/[\w.-]+$",
    "/poll$",
    r"^DELETE agents/.*\?epoch=5$",
)
OF_A_TASK = "^POST (tasks|transactions)"
FENCED = problem(409, "fenced")


def row(id, epoch=7):
    return {"id": id, "epoch": epoch, "session_id": "s", "attempt": 1}


class Started:
    """A worker. By default, handlers run until the test ends them, even if cancelled."""

    def __init__(self, fake, handler=None, **options):
        self.fake = fake
        self.tasks, self.ends = [], []
        self.worker = fake.client().worker("a", handler or self._handle, **options)
        self.serving = asyncio.create_task(self.worker.serve())

    async def _handle(self, task):
        end = self.fake.loop.create_future()
        self.tasks.append(task)
        self.ends.append(end)
        try:
            return await asyncio.shield(end)
        except asyncio.CancelledError:
            return await end

    async def poll(self, *tasks, **stop):
        """Answers the waiting poll, and returns its body."""
        return (await self.fake.answer(POLL, ok({"tasks": tasks, "stop": stop}))).body


async def start(fake, *ids, **options):
    started = Started(fake, **options)
    started.registration = await fake.answer(REGISTER, ok({"epoch": 5}))
    if ids:
        await started.poll(*map(row, ids))
    return started


class StatusError(Exception):
    """Like the errors of the providers' SDKs."""

    def __init__(self, status, message="down", **fields):
        super().__init__(message)
        vars(self).update(status_code=status, **fields)


def caused(*errors):
    """Makes each error the cause of the one before it, and returns the first."""
    for error, cause in pairwise(errors):
        error.__cause__ = cause
    return errors[0]
