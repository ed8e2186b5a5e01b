"""A LangGraph agent that writes the answers of examples/chat."""

import asyncio
import logging
import os
import re
from typing import Any

from langchain_core.language_models import BaseChatModel, FakeListChatModel
from langchain_core.messages import AIMessageChunk, BaseMessage, RemoveMessage, SystemMessage
from langchain_core.runnables import RunnableConfig
from langchain_openai import ChatOpenAI
from langgraph.graph import START, MessagesState, StateGraph
from openai import APIConnectionError, APIError, APIStatusError
from pydantic import SecretStr

from holdfast_client import AsyncHoldfast, AsyncTask, DraftWriter, Fail, flag_outage
from holdfast_client.langgraph import HoldfastSaver

MODEL_TIMEOUT_S = 300
ROLES = {"question": "human", "answer": "ai"}
REMEMBER = re.compile(r"(?is)remember[\s,:]+(that([\s,:]+|[.!?]*$))?(?P<note>.*)")
FAKE = (
    "I am a LangGraph agent in Python, with a fake model that writes slowly. Stop me, or kill the "
    "leader or the worker: the chat gets exactly one answer. Set MODEL_URL for a real model."
)

hf = AsyncHoldfast()  # HOLDFAST_ENDPOINTS, _NAMESPACE, _TOKEN and _CA configure it.
saver = HoldfastSaver(hf)


def model_for(question: str, notes: list[str]) -> BaseChatModel:
    if url := os.environ.get("MODEL_URL"):
        key = SecretStr(os.environ.get("MODEL_KEY") or "none")
        url = url.rstrip("/").removesuffix("/chat/completions")
        return ChatOpenAI(
            base_url=url,
            model=os.environ["MODEL"],
            api_key=key,
            max_retries=0,  # Holdfast retries instead; the waiting task holds no worker slot.
            use_responses_api=False,
            stream_chunk_timeout=None,  # No limit: a reasoning model can be silent for minutes.
        )
    text = "\n\n".join([f"You wrote: “{question[:200]}”", *notes, FAKE])
    return FakeListChatModel(responses=[text], sleep=0.02)


async def ask(model: BaseChatModel, messages: list[BaseMessage]) -> BaseMessage:
    """Calls the model. Users see a Fail's message, so the provider's details go only to the log."""
    try:
        async with asyncio.timeout(MODEL_TIMEOUT_S):
            return await model.ainvoke(messages)
    except TimeoutError as error:
        raise Fail("the model has not answered in time") from error
    except APIStatusError as error:
        status = error.status_code
        retry = status in (408, 429) or status >= 500
        raise Fail(f"the model's server returned status {status}", retry=retry) from error
    except APIConnectionError as error:
        raise Fail("the model's server cannot be reached") from error
    except APIError as error:
        raise Fail("the model has reported an error") from error
    except Exception as error:
        raise Fail("the model has not finished its answer") from error


async def call_model(state: MessagesState, config: RunnableConfig) -> dict[str, Any]:
    prefix = f"notes/{config['configurable']['user_id']}/"
    rows = await hf.items.list(prefix=prefix, values=True).to_list()
    notes = [f"Note: {row.value}" for row in rows]
    system = SystemMessage(
        "\n".join(["You are a helpful assistant. Answer in plain text.", *notes])
    )
    model = model_for(state["messages"][-1].text, notes)
    try:
        reply = await ask(model, [system, *state["messages"][-40:]])
    except Exception as error:
        flag_outage(error)  # In an outage, the task waits, then reruns only this graph node.
        raise
    if not reply.text.strip():
        raise Fail("the model returned an empty answer")
    return {"messages": [reply]}


builder = StateGraph(MessagesState).add_node(call_model).add_edge(START, "call_model")
graph = builder.compile(checkpointer=saver)


async def run_graph(task: AsyncTask, chat: list[tuple[str, str]], draft: DraftWriter) -> str:
    # Pass as input only the messages in which the chat differs from the graph's checkpoint: the new
    # question, and the last answer if the user has stopped or regenerated it.
    config: RunnableConfig = {"configurable": {"thread_id": task.session_id}}
    checkpoint = await saver.aget(config)
    known = checkpoint["channel_values"].get("messages", []) if checkpoint else []
    same = 0
    while same < min(len(known), len(chat)) and (known[same].type, known[same].text) == chat[same]:
        same += 1
    changes: Any = {"messages": [*(RemoveMessage(each.id) for each in known[same:]), *chat[same:]]}

    # A retry of the task continues the run, and does not add the input again.
    changes, config = await saver.aprepare(task, changes, config)
    async for message, _ in graph.astream(
        changes, config, stream_mode="messages", durability="sync"
    ):
        if isinstance(message, AIMessageChunk) and message.text:
            draft.add(message.text)
    return str((await graph.aget_state(config)).values["messages"][-1].text)


async def answer(task: AsyncTask) -> None:
    chat: list[tuple[str, str]] = []
    end = 0  # Of the last question.
    is_answered = False
    async for event in hf.sessions.events(task.session_id, limit=500):
        if event.type == "question":
            end, is_answered = len(chat) + 1, False
        elif event.type == "answer":
            del chat[end:]  # Of several answers to one question, the last one counts.
            is_answered = True
        if event.type in ROLES and event.data["text"]:
            chat.append((ROLES[event.type], event.data["text"]))
    del chat[end:]
    if (match := REMEMBER.match(chat[-1][1])) and match["note"]:
        ask_for_approval(task, match["note"])
        return
    draft = task.draft()
    try:
        data = {"text": await run_graph(task, chat, draft), "stopped": False}
    except asyncio.CancelledError:  # If the task was stopped, keep the partial answer.
        if is_answered:  # Half an answer does not replace an earlier one.
            return
        data = {"text": "".join(draft.parts), "stopped": True}
    task.effects.sessions.append(
        task.session_id, [{"id": draft.id, "type": "answer", "data": data}]
    )


def ask_for_approval(task: AsyncTask, note: str) -> None:
    """Creates a task for the JavaScript worker, which waits for approval and saves the note."""
    approval = f"{task.id}.remember"
    task.effects.tasks.create(
        "assistant",
        id=approval,
        type="remember",
        payload={"note": note},
        session_id=task.session_id,
        user_id=task.user_id,
        lane=None,
        retention_ms=60_000,
    )
    data = {"text": f"May I remember this in all your chats?\n“{note}”", "approval": approval}
    task.effects.sessions.append(task.session_id, [{"type": "answer", "data": data}])


async def handle(task: AsyncTask) -> None:
    if task.type == "forget":  # The user has deleted a chat.
        await saver.adelete_thread(task.payload)
    else:
        await answer(task)


logging.basicConfig()
hf.worker("langgraph", handle, concurrency=32, ttl_ms=5000).run()
