"""What the tests of the checkpointer and the store share."""

import asyncio
import os
import re
import subprocess
import sys
import uuid
from pathlib import Path

from langgraph.checkpoint.base import empty_checkpoint
from langgraph.graph import END, START, MessagesState, StateGraph

from cluster import empty_client as empty_client
from cluster import erase as erase

# With these, LangChain sends traces to its makers.
for name in [name for name in os.environ if name.startswith(("LANGCHAIN_", "LANGSMITH_"))]:
    del os.environ[name]

PACKAGE = Path(__file__).parents[1]
MIB = 1 << 20
ODD_NAMES = [
    *["", ".", "..", "/", "a", "a/", "a/b", "a/../b", "a b", "a%20b", "auth0|123", "@auth0:7C123"],
    *["@", "\0", "\n", "é", "😀", "?x#y"],
    *("x" * length for length in [66, 67, 128, 129, 5000]),
]


def thread_of(thread_id, **more):
    return {"configurable": {"thread_id": thread_id, **more}, "recursion_limit": 10_000}


def texts(state):
    return [message.content for message in state["messages"]]


def keys_of(hf, prefix=""):
    return [row.key for row in hf.items.list(prefix=prefix, limit=500)]


def chat_graph(checkpointer, *nodes):
    """Its nodes run one after the other, and each returns one message."""
    steps = [
        (f"node{i}", lambda state, node=node: {"messages": [node(state)]})
        for i, node in enumerate(nodes)
    ]
    builder = StateGraph(MessagesState).add_sequence(steps).add_edge(START, "node0")
    return builder.compile(checkpointer=checkpointer)


def loop_graph(checkpointer, schema, node, is_done):
    """Its one node runs again and again, until the condition holds."""
    builder = StateGraph(schema).add_node("step", node).add_edge(START, "step")
    builder.add_conditional_edges("step", lambda state: END if is_done(state) else "step")
    return builder.compile(checkpointer=checkpointer)


def checkpoint_of(saver, values, metadata=None):
    """The arguments of `put` after the config."""
    versions = dict.fromkeys(values, saver.get_next_version(None, None))
    checkpoint = {**empty_checkpoint(), "channel_values": values, "channel_versions": versions}
    return checkpoint, metadata or {}, versions


def put(saver, config, values, metadata=None):
    return saver.put(config, *checkpoint_of(saver, values, metadata))


def values_of(saver, config):
    return saver.get(config)["channel_values"]


def run_task(hf, handler, **fields):
    """Runs one task with this handler, and returns its row when it has ended."""

    async def main():
        client = hf.as_async()
        serving = asyncio.create_task(client.worker("agent", handler).serve())
        try:
            fields.setdefault("id", uuid.uuid4().hex)
            await client.tasks.create("agent", backoff_ms=1, **fields)
            return await client.tasks.wait(fields["id"])
        finally:
            serving.cancel()
            await asyncio.wait([serving])

    return asyncio.run(main())


def run_page(name, endpoint, namespace, **variables):
    """Runs the code of a page in docs/, and returns its exit status and the lines of its output."""
    [code] = re.findall(r"```python\n(.*?)```", (PACKAGE / f"docs/{name}.md").read_text(), re.S)
    variables |= {"HOLDFAST_ENDPOINTS": endpoint, "HOLDFAST_NAMESPACE": namespace}
    env = {**os.environ, **variables, "PYTHONPATH": str(PACKAGE / "src")}
    command = [sys.executable, "-c", code]
    ended = subprocess.run(command, env=env, stdout=subprocess.PIPE, text=True, check=False)
    return ended.returncode, ended.stdout.splitlines()
