"""As guests.mjs. Usage: python guests.py begin|finish PREFIX"""

import sys

from langchain_core.messages import AIMessage
from langgraph.graph import START, MessagesState, StateGraph

from holdfast_client import Holdfast, new_id
from holdfast_client.langgraph import HoldfastSaver, answer_chat
from steps_lib import ended, working

phase, prefix = sys.argv[1:3]
is_guest = phase == "begin"
user_id = f"{prefix}-{'guest' if is_guest else 'ada'}"
turns = 1 if is_guest else 2
hf = Holdfast()
saver = HoldfastSaver(hf)


def model(state):
    # A chat's log has no `count`, so only the thread keeps it. The long text is stored in pieces.
    count = sum(each.response_metadata.get("count", 0) for each in state["messages"]) + 1
    return {"messages": [AIMessage(f"{count} {'Grüße 😀' * 900}", response_metadata={"count": 1})]}


graph = StateGraph(MessagesState).add_node(model).add_edge(START, "model").compile(saver)


async def answer(task):
    return await answer_chat(task, graph)


thread_id = f"{prefix}-thread"
if not is_guest:
    saver.transfer_thread(thread_id, user_id)
config = {"configurable": {"thread_id": thread_id, "user_id": user_id}}
assert len(graph.invoke({"messages": ["Hi"]}, config)["messages"]) == 2 * turns

chat_id = f"{prefix}-graph-chat"
question = {"id": new_id(), "role": "user", "parts": [{"type": "text", "text": "Hi"}]}
with working(hf, answer, prefix):
    (hf.sessions.put if is_guest else hf.sessions.patch)(chat_id, user_id=user_id)
    hf.sessions.append(chat_id, [{"type": "message", "data": question}])
    fields = {"session_id": chat_id, "user_id": user_id, "max_attempts": 1}
    task = ended(hf, hf.tasks.create(prefix, payload={"message_id": question["id"]}, **fields).id)
assert task.error is None, task.error
text = hf.sessions.events(chat_id).to_list()[-1].data["parts"][-1]["text"]
assert text.startswith(f"{turns} "), text[:10]
assert [thread.user_id for thread in saver.threads(f"ai-chat.{chat_id}")] == [user_id]
