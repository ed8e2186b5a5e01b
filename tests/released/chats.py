"""As chats.mjs, with the workers for Pydantic AI and LangGraph. Items count the calls of tools.

usage: python chats.py begin|finish PREFIX
"""

import os
import sys

from chat_lib import FRAMEWORKS, Assistant, Chat, outline_of
from cluster import until
from holdfast_client import Holdfast
from steps_lib import working

phase, prefix = sys.argv[1:3]
hf = Holdfast()
assistant = Assistant(hf)
handlers = {framework: assistant.handler(framework) for framework in FRAMEWORKS}


async def answer(task):
    return await handlers[task.session_id.rpartition("-")[2]](task)


def chats(name):
    return [Chat(hf, f"{prefix}-{name}-{framework}") for framework in FRAMEWORKS]


def begin():
    for chat in chats("answered"):
        chat.ask("A")
        chat.ask("B")
    for chat in chats("approval"):
        assert chat.ask("pay") == ["pay approval-requested"], chat.last()
    assistant.hold("model")
    for chat in chats("stopped"):
        chat.send("stop")
        chat.shows("Half")
        chat.stop()
    for chat in chats("half"):
        chat.send("look")
        chat.shows("Half")
    os._exit(0)  # The workers are lost in the middle of those answers.


def finish():
    assistant.release("model")
    for chat in chats("half"):
        until(lambda chat=chat: chat.last() == ["look output-available", "Half and look"])
    for chat in chats("answered"):
        chat.rewind(2)
        assert chat.ask("b") == ["Half and b"], chat.last()
        assert assistant.prompts[-1] == ["user: A", "text: Half and A", "user: b"], chat.id
    for chat in chats("approval"):
        chat.decide(True)
        chat.wait()
        assert chat.last() == ["pay output-available", "Half and pay"], chat.last()
    for chat in chats("stopped"):
        chat.ask("C")
        outlines = [outline_of(message) for message in chat.messages()]
        assert outlines == [["stop"], ["Half"], ["C"], ["Half and C"]], outlines
    counts = [assistant.count(tool) for tool in ("look", "pay")]
    assert counts == [len(FRAMEWORKS)] * 2, counts
    for tool in "look", "pay":  # A run with another prefix counts in the same items.
        hf.items.delete(f"count/{tool}")


with working(hf, answer, concurrency=4):
    (begin if phase == "begin" else finish)()
