"""As graphs.mjs. Usage: python graphs.py begin|finish PREFIX"""

import os
import sys

from langchain_core.messages import RemoveMessage
from langgraph.graph import START, MessagesState, StateGraph

from holdfast_client import Holdfast
from holdfast_client.langgraph import HoldfastSaver
from steps_lib import ended, working

phase, name = sys.argv[1:3]
hf = Holdfast()
saver = HoldfastSaver(hf)
KEPT = 3
# Long enough that a checkpoint refers to the bytes of the messages that remain.
TEXTS = [f"{letter} é😀 " * 200 for letter in "ABCDEF"]


def config_of(thread):
    return {"configurable": {"thread_id": f"{name}-{thread}", "user_id": "ada"}}


def graph_of(*nodes, **options):
    builder = StateGraph(MessagesState).add_sequence(nodes).add_edge(START, nodes[0].__name__)
    return builder.compile(checkpointer=saver, **options)


def trim(state):
    return {"messages": [RemoveMessage(each.id) for each in state["messages"][:-KEPT]]}


def plan(_):
    print(name, "plan", flush=True)


def pay(_):
    print(name, "pay", flush=True)


def buy(task):
    arguments = saver.prepare(task, {"messages": ["buy"]}, config_of("paused"))
    try:
        graph_of(plan, pay, interrupt_after=["plan"]).invoke(*arguments, durability="sync")
    finally:  # After 0.9.0, the breakpoint raises an exception.
        if phase == "begin":
            os._exit(0)


chat = graph_of(trim)
for text in TEXTS[:-1] if phase == "begin" else TEXTS[-1:]:
    chat.invoke({"messages": [text]}, config_of("trimmed"))
if phase == "begin":
    hf.tasks.create(name, id=name)
with working(hf, buy, name):
    task = ended(hf, name)
assert "would pass the breakpoint" in task.error.message, task

states = [state for state in chat.get_state_history(config_of("trimmed")) if not state.next]
history = [[each.content for each in state.values["messages"]] for state in reversed(states)]
assert history == [TEXTS[: turn + 1][-KEPT:] for turn in range(len(TEXTS))], history
