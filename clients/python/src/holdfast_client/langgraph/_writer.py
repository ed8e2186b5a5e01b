"""Turns checkpoints and pending writes into items."""

from collections.abc import Sequence
from typing import Any, NamedTuple

from langchain_core.runnables import RunnableConfig
from langgraph.checkpoint.base import (
    WRITES_IDX_MAP,
    ChannelVersions,
    Checkpoint,
    CheckpointMetadata,
    get_checkpoint_metadata,
)
from langgraph.checkpoint.serde.base import SerializerProtocol
from langgraph.checkpoint.serde.types import ERROR, RESUME

from .. import InvalidArgument, PreconditionFailed
from ._breakpoints import UNSEEN
from ._cache import Cache
from ._config import Place, attempt_of, place_of, text_of, user_of
from ._layout import CheckpointRecord, Value, WritesRecord, segment_of
from ._owners import is_foreign, read_own
from ._pieces import SMALL_RECORD, SMALL_VALUE, Chained, cut
from ._plans import Plan, Write
from ._requests import write_all

Dump = tuple[str, bytes]


class DumpedWrite(NamedTuple):
    position: int
    channel: str
    type: str
    data: bytes


class Writer:
    """Builds the plans that store checkpoints and pending writes.

    Values are serialized before a plan runs, because the graph keeps running and may change them.
    """

    def __init__(self, serde: SerializerProtocol, cache: Cache, config: RunnableConfig) -> None:
        self._serde = serde
        self._cache = cache
        self._config = config
        self._place = place_of(config)
        self._keys = self._place.keys
        self._user_id = user_of(config)
        self._attempt = attempt_of(config)

    def put(
        self, checkpoint: Checkpoint, metadata: CheckpointMetadata, new_versions: ChannelVersions
    ) -> Plan[RunnableConfig]:
        checkpoint_id = checkpoint["id"]
        if not isinstance(checkpoint_id, str) or segment_of(checkpoint_id) != checkpoint_id:
            problem = "must be a short id, such as a UUID, because it orders the keys"
            raise InvalidArgument("checkpoint.id", problem)
        values, versions = checkpoint["channel_values"], checkpoint["channel_versions"]
        channels = {channel: str(versions[channel]) for channel in values if channel in versions}
        changed = {name: self._dump(values[name]) for name in channels if name in new_versions}
        body = {name: member for name, member in checkpoint.items() if name != "channel_values"}
        # With UNSEEN, no approval would pass a breakpoint.
        body["channel_versions"] = {name: each for name, each in versions.items() if name != UNSEEN}
        meta: dict[str, Any] = {**get_checkpoint_metadata(self._config, metadata)}
        if self._attempt is not None:
            meta["holdfast_task_id"] = self._attempt.task_id
        parts = checkpoint_id, channels, changed, self._dump(body), self._dump(meta)

        def plan() -> Plan[RunnableConfig]:
            try:
                yield from self._write_checkpoint(*parts, may_continue=True)
            except PreconditionFailed:
                # A chain of pieces was deleted or extended by another branch, so start new chains.
                yield from self._write_checkpoint(*parts, may_continue=False)
            return Place(self._keys, self._place.ns, checkpoint_id).config()

        return plan()

    def put_writes(self, writes: Sequence[tuple[str, Any]], task_id: str, path: str) -> Plan[None]:
        keys, ns, checkpoint_id = self._keys, self._place.ns, self._place.checkpoint_id
        if not checkpoint_id:
            raise InvalidArgument("config.configurable.checkpoint_id", "is missing")
        task_id = text_of(task_id, "task_id")
        dumps = [
            DumpedWrite(WRITES_IDX_MAP.get(channel, i), channel, *self._dump(value))
            for i, (channel, value) in enumerate(writes)
        ]
        # LangGraph treats a task with any ordinary write as finished, so those writes share one
        # item. A special write, such as an error or interrupt, replaces the last one of its kind.
        ordinary = [dump for dump in dumps if dump.position >= 0]
        special = {dump.channel: [dump] for dump in dumps if dump.position < 0}
        if self._attempt is not None and ERROR in special and not ordinary:
            # Drop the interrupt's answer: the next attempt resends it, so it would count twice.
            special.pop(RESUME, None)

        first = [Write(keys.entry, {"thread_id": keys.thread_id}, must_be_new=True, or_skip=True)]
        if self._attempt is not None and not ns:
            first += self._attempt.mark_interrupts(writes)
        last = []
        for group in filter(None, [ordinary, *special.values()]):
            data, _ = cut(keys, b"".join(dump.data for dump in group), SMALL_RECORD, first)
            index = [(dump.position, dump.channel, dump.type, len(dump.data)) for dump in group]
            record = WritesRecord(task_id=task_id, task_path=path, writes=index, data=data)
            if self._attempt is not None:
                record["writer"] = self._attempt.writer
                if group[0].channel == RESUME and task_id in self._attempt.answers:
                    record["answer"] = self._attempt.answers[task_id]
            key = keys.write(ns, checkpoint_id, task_id, group[0].position, group[-1].position)
            is_ordinary = group is ordinary
            last.append(Write(key, record, must_be_new=is_ordinary, or_skip=is_ordinary))
        return self._write(first, last)

    def _dump(self, value: object) -> Dump:
        kind, data = self._serde.dumps_typed(value)
        return kind, bytes(data)  # Copy, because a bytearray could change after it is hashed.

    def _write_checkpoint(
        self,
        checkpoint_id: str,
        channels: dict[str, str],
        changed: dict[str, Dump],
        body: Dump,
        meta: Dump,
        *,
        may_continue: bool,
    ) -> Plan[None]:
        keys, ns = self._keys, self._place.ns
        writes = [Write(keys.entry, {"thread_id": keys.thread_id})]
        chained: dict[str, Chained | None] = {}
        for channel, (kind, data) in changed.items():
            prefix = keys.values(ns, channel)
            before = self._cache.last_value(prefix) if may_continue else None
            stored, chained[prefix] = cut(keys, data, SMALL_VALUE, writes, before)
            writes.append(
                Write(keys.value(ns, channel, channels[channel]), {"type": kind, **stored})
            )

        def store(dump: Dump) -> Value:
            return {"type": dump[0], **cut(keys, dump[1], SMALL_RECORD, writes)[0]}

        record = CheckpointRecord(
            checkpoint_ns=ns,
            parent_id=self._place.checkpoint_id or None,
            channels=list(channels.items()),
            checkpoint=store(body),
            metadata=store(meta),
        )
        if self._attempt is not None:
            record["writer"] = self._attempt.writer
        yield from self._write(writes, [Write(keys.checkpoint(ns, checkpoint_id), record)])
        self._cache.parts.set(keys.checkpoints(ns), keys.parts(ns, checkpoint_id, channels.items()))
        for prefix, value in chained.items():
            self._cache.note_written(prefix, value)

    def _write(self, first: list[Write], last: list[Write]) -> Plan[None]:
        """Commits `first` and then `last`, as items of the config's user.

        If the config has no user, as in get_state(), the items get the LangGraph thread's user.
        """
        if not last:
            return
        entry = self._keys.entry
        # LangGraph loads a thread before it writes, so the cache has the owner. A refusal never
        # rests on the cache.
        owner = self._cache.users.get(entry)
        if owner is None or is_foreign(owner, self._user_id):
            owner, _ = yield from read_own(self._keys, self._user_id, [])
        user_id = self._user_id or owner
        self._cache.users.set(entry, user_id or "")
        unstored = [] if self._attempt is None else self._attempt.unstored
        yield from write_all(user_id or None, [*unstored, *first], last)
        unstored.clear()
