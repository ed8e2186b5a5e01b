"""LangGraph's checkpointer interface. Each sync and async pair of methods runs the same plan."""

import copy
import os
from collections.abc import AsyncIterator, Iterator, Mapping, Sequence
from typing import Any, Self

from langchain_core.runnables import RunnableConfig
from langgraph.checkpoint.base import (
    BaseCheckpointSaver,
    ChannelVersions,
    Checkpoint,
    CheckpointMetadata,
    CheckpointTuple,
    DeltaChannelHistory,
)
from langgraph.checkpoint.serde.base import SerializerProtocol

from .. import AsyncHoldfast, AsyncTask, Holdfast, InvalidArgument, Task
from .. import _checks as check
from ._cache import Cache
from ._config import attempt_of, place_of, text_of, thread_id_of, user_of
from ._history import read_history
from ._layout import ThreadKeys
from ._limiter import Limiter
from ._owners import transfer_thread
from ._plans import Plan, aiterate, arun, iterate, run
from ._prepare import prepare
from ._reader import Reader
from ._select import Selection
from ._threads import Thread, delete_idle, delete_thread, list_threads
from ._writer import Writer


class HoldfastSaver(BaseCheckpointSaver[str]):
    """Stores LangGraph's threads as items under `lg-py/`.

    `graph.compile(checkpointer=HoldfastSaver(hf))` supports `invoke` and `ainvoke`, with either
    kind of client. For up to `cache_size` channels, the saver caches the last value's length and
    digest, so that it can store only what was appended.
    """

    def __init__(
        self,
        hf: Holdfast | AsyncHoldfast,
        *,
        serde: SerializerProtocol | None = None,
        cache_size: int = 10_000,
    ) -> None:
        if not isinstance(hf, Holdfast | AsyncHoldfast):
            raise InvalidArgument("hf", "must be a Holdfast or an AsyncHoldfast")
        if serde is not None and not hasattr(serde, "dumps_typed"):
            raise InvalidArgument("serde", "must be a serializer of LangGraph")
        check.integer(1)(cache_size, "cache_size")
        # LangGraph replaces `serde` in copies of the saver, so no other object may cache it.
        super().__init__(serde=serde)
        self._hf, self._async_hf = hf.as_sync(), hf.as_async()
        self._cache = Cache(cache_size)
        self._limiter = Limiter()

    def __deepcopy__(self, memo: object) -> Self:
        """Returns a shallow copy, so that a copied graph shares the connections and caches."""
        return copy.copy(self)

    def prepare[T](
        self,
        task: Task | AsyncTask,
        input: T,
        config: RunnableConfig,
    ) -> tuple[T | None, RunnableConfig]:
        """Returns the input and config to pass to `invoke` or `stream` in a task's handler.

        The run's writes are fenced by the task's epoch. A retry continues the run instead of adding
        the input again. A closing worker stops the graph between two steps.
        """
        self._check_task(task)
        return run(task.client.as_sync(), prepare(self.serde, self._cache, task, input, config))

    async def aprepare[T](
        self,
        task: Task | AsyncTask,
        input: T,
        config: RunnableConfig,
    ) -> tuple[T | None, RunnableConfig]:
        """Like `prepare`, for `ainvoke` or `astream`."""
        self._check_task(task)
        plan = prepare(self.serde, self._cache, task, input, config)
        return await arun(task.client.as_async(), plan)

    def get_tuple(self, config: RunnableConfig) -> CheckpointTuple | None:
        return self._run(config, self._load(config))

    async def aget_tuple(self, config: RunnableConfig) -> CheckpointTuple | None:
        return await self._arun(config, self._load(config))

    def list(
        self,
        config: RunnableConfig | None,
        *,
        filter: dict[str, Any] | None = None,
        before: RunnableConfig | None = None,
        limit: int | None = None,
    ) -> Iterator[CheckpointTuple]:
        """Lists checkpoints, grouped by thread and then by namespace, newest first."""
        return iterate(self._hf, Selection(self.serde, config, filter, before, limit).listing())

    def alist(
        self,
        config: RunnableConfig | None,
        *,
        filter: dict[str, Any] | None = None,
        before: RunnableConfig | None = None,
        limit: int | None = None,
    ) -> AsyncIterator[CheckpointTuple]:
        selection = Selection(self.serde, config, filter, before, limit)
        return aiterate(self._async_hf, selection.listing())

    def put(
        self,
        config: RunnableConfig,
        checkpoint: Checkpoint,
        metadata: CheckpointMetadata,
        new_versions: ChannelVersions,
    ) -> RunnableConfig:
        return self._run(config, self._writer(config).put(checkpoint, metadata, new_versions))

    async def aput(
        self,
        config: RunnableConfig,
        checkpoint: Checkpoint,
        metadata: CheckpointMetadata,
        new_versions: ChannelVersions,
    ) -> RunnableConfig:
        plan = self._writer(config).put(checkpoint, metadata, new_versions)
        return await self._arun(config, plan)

    def put_writes(
        self,
        config: RunnableConfig,
        writes: Sequence[tuple[str, Any]],
        task_id: str,
        task_path: str = "",
    ) -> None:
        self._run(config, self._store_writes(config, writes, task_id, task_path))

    async def aput_writes(
        self,
        config: RunnableConfig,
        writes: Sequence[tuple[str, Any]],
        task_id: str,
        task_path: str = "",
    ) -> None:
        await self._arun(config, self._store_writes(config, writes, task_id, task_path))

    def get_delta_channel_history(
        self, *, config: RunnableConfig, channels: Sequence[str]
    ) -> Mapping[str, DeltaChannelHistory]:
        return self._run(config, self._history(config, channels))

    async def aget_delta_channel_history(
        self, *, config: RunnableConfig, channels: Sequence[str]
    ) -> Mapping[str, DeltaChannelHistory]:
        return await self._arun(config, self._history(config, channels))

    def get_next_version(self, current: str | None, channel: None = None) -> str:
        """Returns a counter plus a random suffix, so that two branches never share a version."""
        count = 0 if current is None else int(str(current).partition(".")[0])
        return f"{count + 1:012}.{os.urandom(8).hex()}"

    def threads(self, prefix: str = "") -> Iterator[Thread]:
        """The threads whose ids begin with the prefix, read page by page."""
        return iterate(self._hf, list_threads(prefix))

    def athreads(self, prefix: str = "") -> AsyncIterator[Thread]:
        return aiterate(self._async_hf, list_threads(prefix))

    def delete_thread(self, thread_id: str) -> None:
        """Deletes the thread, which must not run meanwhile. Safe to repeat after a failure."""
        run(self._hf, delete_thread(self._cache, ThreadKeys(text_of(thread_id, "thread_id"))))

    async def adelete_thread(self, thread_id: str) -> None:
        keys = ThreadKeys(text_of(thread_id, "thread_id"))
        await arun(self._async_hf, delete_thread(self._cache, keys))

    def transfer_thread(self, thread_id: str, user_id: str) -> None:
        """Gives the thread to another user. It must not run meanwhile. Safe to repeat."""
        keys = ThreadKeys(text_of(thread_id, "thread_id"))
        run(self._hf, transfer_thread(self._cache, keys, user_id))

    async def atransfer_thread(self, thread_id: str, user_id: str) -> None:
        keys = ThreadKeys(text_of(thread_id, "thread_id"))
        await arun(self._async_hf, transfer_thread(self._cache, keys, user_id))

    def delete_idle(self, idle_ms: float) -> int:
        """Deletes the threads without a new checkpoint for `idle_ms`, and returns their number."""
        return run(self._hf, delete_idle(self._cache, idle_ms))

    async def adelete_idle(self, idle_ms: float) -> int:
        return await arun(self._async_hf, delete_idle(self._cache, idle_ms))

    def _check_task(self, task: object) -> None:
        if not isinstance(task, Task | AsyncTask):
            raise InvalidArgument("task", "must be the task that a worker's handler got")
        if task.client.namespace != self._hf.namespace:
            raise InvalidArgument("task", f"must be in the saver's namespace, {self._hf.namespace}")

    def _fenced_by(self, task: AsyncTask) -> Self:
        """Returns a copy whose async methods write only while this attempt has the task."""
        saver = copy.copy(self)
        saver._async_hf = task.client
        return saver

    def _run[T](self, config: RunnableConfig, plan: Plan[T]) -> T:
        attempt = attempt_of(config)
        with self._limiter.slot(thread_id_of(config)):
            return run(self._hf if attempt is None else attempt.client.as_sync(), plan)

    async def _arun[T](self, config: RunnableConfig, plan: Plan[T]) -> T:
        attempt = attempt_of(config)
        async with self._limiter.aslot(thread_id_of(config)):
            hf = self._async_hf if attempt is None else attempt.client.as_async()
            return await arun(hf, plan)

    def _writer(self, config: RunnableConfig) -> Writer:
        return Writer(self.serde, self._cache, config)

    def _store_writes(
        self, config: RunnableConfig, writes: Sequence[tuple[str, Any]], task_id: str, path: str
    ) -> Plan[None]:
        yield from self._writer(config).put_writes(writes, task_id, path)
        if attempt := attempt_of(config):
            attempt.nodes.on_stored(task_id)

    def _history(
        self, config: RunnableConfig, channels: Sequence[str]
    ) -> Plan[dict[str, DeltaChannelHistory]]:
        place = place_of(config)
        return read_history(Reader(self.serde, place.keys), place, user_of(config), channels)

    def _load(self, config: RunnableConfig) -> Plan[CheckpointTuple | None]:
        place, attempt = place_of(config), attempt_of(config)
        reader = Reader(self.serde, place.keys)
        loaded = yield from reader.load_at(place, user_of(config), self._cache)
        if loaded is None:
            return None
        if attempt is None:
            return loaded.saved
        is_own = loaded.row.value.get("writer") == attempt.writer
        if is_own and loaded.saved.checkpoint["id"] != attempt.base:
            attempt.breakpoints.rearm(loaded.saved)
        writes = attempt.rewind(loaded.writes, loaded.saved.pending_writes or [])
        return loaded.saved._replace(pending_writes=writes)
