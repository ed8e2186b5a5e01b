"""As checkpoints.mjs. Usage: python checkpoints.py begin|finish PREFIX RELEASE"""

import asyncio
import sys
import threading

from langchain_core.messages import AIMessage
from langgraph.graph import START, MessagesState, StateGraph
from langgraph.types import Command, interrupt

from holdfast_client import Holdfast, langgraph

phase, agent_id, release = sys.argv[1:]
hf = Holdfast()
saver = langgraph.HoldfastSaver(hf)
stuck = threading.Event()
# Long enough that a later checkpoint stores only what it adds to the list.
LONG = "é😀 " * 500


def config_of(name):
    return {"configurable": {"thread_id": f"{agent_id}-{name}", "user_id": "ada"}}


def texts_of(state):
    return [message.content for message in state["messages"]]


def say(name, content=None):
    sys.stdout.write(f"{agent_id} {name}\n")  # One write, because nodes run in parallel.
    sys.stdout.flush()
    return {"messages": [AIMessage(content or name)]}


def model(state):
    count = len(state["messages"])
    return say(f"model/{count}", f"read {count}")


async def second(_):
    stuck.set()
    if phase == "begin":
        await asyncio.Event().wait()
    return say("second")


def sequence(**nodes):
    builder = StateGraph(MessagesState).add_sequence(list(nodes.items()))
    return builder.add_edge(START, next(iter(nodes)))


chat = sequence(model=model).compile(checkpointer=saver)
# The subgraph is interrupted after its first node. The result of `look` is then a pending write.
payment = sequence(quote=lambda _: say("quote"), pay=lambda _: say(f"pay/{interrupt('approve?')}"))
order = (
    sequence(look=lambda _: say("look"))
    .add_node("payment", payment.compile())
    .add_node("ship", lambda _: say("ship"))
    .add_edge(START, "payment")
    .add_edge(["look", "payment"], "ship")
    .compile(checkpointer=saver)
)
steps = sequence(first=lambda _: say("first"), second=second, third=lambda _: say("third"))
job = steps.compile(checkpointer=saver)


async def run_job(task):
    arguments = await saver.aprepare(task, {"messages": ["go"]}, config_of("half"))
    return texts_of(await job.ainvoke(*arguments, durability="sync"))


worker = hf.worker(agent_id, run_job, grace_ms=0)
thread = threading.Thread(target=worker.run, daemon=True)
thread.start()
store = langgraph.HoldfastStore(hf) if int(release) >= 4 else None
namespace = (agent_id, "é/ü")
if phase == "begin":
    for text in LONG, "B", "C":
        chat.invoke({"messages": [text]}, config_of("answered"))
    order.invoke({"messages": ["buy"]}, config_of("interrupted"))
    hf.tasks.create(agent_id, id=f"{agent_id}-half")
    stuck.wait()
    if store:
        store.put(namespace, "a/b", {"likes": ["tea"]})
else:
    threads = sorted((row.thread_id, row.user_id) for row in saver.threads(f"{agent_id}-"))
    names = "answered", "half", "interrupted"
    assert threads == [(f"{agent_id}-{name}", "ada") for name in names], threads

    texts = [LONG, "read 1", "B", "read 3", "C", "read 5", "D", "read 7"]
    state = chat.invoke({"messages": ["D"]}, config_of("answered"))
    assert texts_of(state) == texts, state
    history = [texts_of(state.values) for state in chat.get_state_history(config_of("answered"))]
    assert history == [texts[:n] for n in (8, 7, 6, 6, 5, 4, 4, 3, 2, 2, 1, 0)], history

    state = order.get_state(config_of("interrupted"))
    assert [pending.value for pending in state.interrupts] == ["approve?"], state
    state = order.invoke(Command(resume="yes"), config_of("interrupted"))
    assert texts_of(state) == ["buy", "look", "quote", "pay/yes", "ship"], state

    task = hf.tasks.wait(f"{agent_id}-half")
    assert (task.error, task.result) == (None, ["go", "first", "second", "third"]), task
    if store:
        found = [(item.namespace, item.key, item.value) for item in store.search((agent_id,))]
        assert found == [(namespace, "a/b", {"likes": ["tea"]})], found
worker.close()
thread.join()
