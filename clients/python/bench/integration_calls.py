"""Makes the Python client's calls for integrations.py, which describes the protocol."""

import asyncio
import json
import math
import re
import sys
import time
from collections.abc import Awaitable, Callable
from functools import cache, partial
from itertools import cycle
from pathlib import Path
from typing import Any
from uuid import uuid4

import psycopg
import redis
from agents.extensions.memory.redis_session import RedisSession
from langgraph.checkpoint.postgres import PostgresSaver
from langgraph.graph import START, MessagesState, StateGraph
from langgraph.store.base import PutOp
from langgraph.store.postgres import PostgresStore

from holdfast_client import AsyncHoldfast, Holdfast
from holdfast_client.langgraph import HoldfastSaver, HoldfastStore
from holdfast_client.openai_agents import HoldfastSession

Call = Callable[[], Awaitable[int]]  # Returns the number of rows in its result.

MESSAGE_CHARACTERS = 450
IN_FLIGHT = 20
MOST_ADDED = 10  # Calls that add to one chat, which would otherwise outgrow its size.
BATCH = 200

texts = cycle(re.findall(f"(?s).{{{MESSAGE_CHARACTERS}}}", Path(sys.argv[1]).read_text()))
holdfast_port, postgres_port, redis_port = map(int, sys.argv[2:])
hf = Holdfast(f"http://127.0.0.1:{holdfast_port}")
async_hf = AsyncHoldfast(f"http://127.0.0.1:{holdfast_port}")
postgres: Any = psycopg.connect(
    f"postgres://bench@127.0.0.1:{postgres_port}/postgres",
    autocommit=True,
    prepare_threshold=0,
    row_factory=psycopg.rows.dict_row,
)
blocking_redis = redis.Redis("127.0.0.1", redis_port)
async_redis = redis.asyncio.Redis(host="127.0.0.1", port=redis_port)
savers: Any = {"Holdfast": HoldfastSaver(hf), "PostgreSQL": PostgresSaver(postgres)}
stores: Any = {"Holdfast": HoldfastStore(hf), "PostgreSQL": PostgresStore(postgres)}


def messages(count: int) -> list[Any]:
    return [
        {"role": "assistant" if i % 2 else "user", "content": next(texts)} for i in range(count)
    ]


async def thread(action: str, system: str, size: int) -> Call:
    builder = StateGraph(MessagesState).add_edge(START, "answer")
    builder.add_node("answer", lambda state: {"messages": [("assistant", next(texts))]})
    graph: Any = builder.compile(checkpointer=savers[system])
    config = {"configurable": {"thread_id": uuid4().hex}}
    graph.invoke({"messages": messages(size - 1)}, config)

    async def call() -> int:
        if action == "turn":
            return len(graph.invoke({"messages": messages(1)}, config)["messages"])
        return len(graph.get_state(config).values["messages"])

    return call


@cache
def fill_store(system: str, size: int) -> tuple[str, ...]:
    namespace = "python", f"user{size}"
    puts = [PutOp(namespace, str(i), {"text": next(texts)}) for i in range(size)]
    for start in range(0, size, BATCH):
        stores[system].batch(puts[start : start + BATCH])
    return namespace


async def memories(action: str, system: str, size: int) -> Call:
    store, namespace = stores[system], fill_store(system, size)

    async def call() -> int:
        if action == "put":
            store.put(namespace, "0", {"text": next(texts)})
            return 0
        return len(store.get(namespace, "0").value if action == "get" else store.search(namespace))

    return call


async def agent_session(action: str, system: str, size: int) -> Call:
    id = uuid4().hex
    session = (
        HoldfastSession(hf, id)
        if system == "Holdfast"
        else RedisSession(id, redis_client=async_redis)
    )
    await session.add_items(messages(size))

    async def call() -> int:
        if action == "add":
            await session.add_items(messages(1))
            return 0
        return len(await session.get_items(1 if action == "last" else None))

    return call


async def json_put(system: str, size: int) -> Call:
    value = [
        {"id": i, "name": f"row {i}", "tags": ["a", "b"], "score": i / 7, "at": {"x": 1, "y": None}}
        for i in range(size)
    ]

    async def call() -> int:
        if system == "Holdfast":
            hf.items.put("json", value)
        else:
            blocking_redis.set("json", json.dumps(value))
        return 0

    return call


async def bare_getter(key: str) -> Callable[[], Awaitable[Any]]:
    """The least that asyncio needs for a GET: one connection, and no time limit, retry or check."""
    reader, writer = await asyncio.open_connection("127.0.0.1", holdfast_port)
    request = f"GET /v1/namespaces/default/items/{key} HTTP/1.1\r\nHost: bench\r\n\r\n".encode()

    async def get() -> Any:
        writer.write(request)
        head = await reader.readuntil(b"\r\n\r\n")
        length = head.lower().partition(b"content-length:")[2].partition(b"\r")[0]
        return json.loads(await reader.readexactly(int(length)))

    return get


bare_getters: list[Callable[[], Awaitable[Any]]] = []


async def concurrent_gets(system: str, size: int) -> Call:
    hf.items.put("asyncio", "x" * size)
    while len(bare_getters) < IN_FLIGHT:
        bare_getters.append(await bare_getter("asyncio"))

    async def get() -> Any:
        item = await async_hf.items.get("asyncio")
        return item and item.value

    getters = [get] * IN_FLIGHT if system == "Holdfast" else bare_getters

    async def call() -> int:
        return sum(map(len, await asyncio.gather(*(getter() for getter in getters))))

    return call


# The usual size, the rival, the function that prepares the call, and the most calls after that.
CALLS: dict[str, tuple[int, str, Callable[[str, int], Awaitable[Call]], float]] = {
    "saver: run a turn": (10, "PostgreSQL", partial(thread, "turn"), MOST_ADDED // 2),
    "saver: read the state": (10, "PostgreSQL", partial(thread, "state"), math.inf),
    "store: put": (100, "PostgreSQL", partial(memories, "put"), math.inf),
    "store: get": (100, "PostgreSQL", partial(memories, "get"), math.inf),
    "store: search": (100, "PostgreSQL", partial(memories, "search"), math.inf),
    "agents: add an item": (10, "Redis", partial(agent_session, "add"), MOST_ADDED),
    "agents: read the last item": (10, "Redis", partial(agent_session, "last"), math.inf),
    "agents: read all items": (10, "Redis", partial(agent_session, "all"), math.inf),
    "json: put": (40, "Redis", json_put, math.inf),
    f"asyncio: get {IN_FLIGHT} items at once": (20, "bare connections", concurrent_gets, math.inf),
}


async def repeat(call: Call, most: float, duration_ms: float) -> tuple[int, int]:
    end = time.monotonic() + duration_ms / 1000
    n_calls, n_rows = 1, await call()
    while n_calls < most and time.monotonic() < end:
        await call()
        n_calls += 1
    return n_calls, n_rows


async def main() -> None:
    # The tables of the TypeScript packages have the same names, and other columns.
    postgres.execute("CREATE SCHEMA IF NOT EXISTS python")
    postgres.execute("SET search_path = python")
    savers["PostgreSQL"].setup()
    stores["PostgreSQL"].setup()
    print(json.dumps([[name, *row[:2]] for name, row in CALLS.items()]), flush=True)
    for line in sys.stdin:
        match json.loads(line):
            case ["prepare", name, system, size]:
                _, _, prepare, most = CALLS[name]
                run = partial(repeat, await prepare(system, size), most)
                print("null", flush=True)
            case ["run", duration_ms]:
                print(json.dumps(await run(duration_ms)), flush=True)


if __name__ == "__main__":
    asyncio.run(main())
