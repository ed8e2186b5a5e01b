"""As sessions.mjs, without Express. Usage: python sessions.py begin|finish PREFIX"""

import asyncio
import sys

from holdfast_client import Holdfast
from holdfast_client.openai_agents import HoldfastSession

phase, prefix = sys.argv[1:3]
conversation = HoldfastSession(Holdfast(), f"{prefix} é/1", user_id="ada")


def items_of(*texts):
    return [{"role": "user", "content": text} for text in texts]


async def begin():
    await conversation.add_items(items_of("A", "B", "popped"))
    await conversation.pop_item()
    await conversation.add_items(items_of("C"))


async def finish():
    popped = await conversation.pop_item()
    assert [popped] == items_of("C"), popped
    await conversation.add_items(items_of("D"))
    items = await conversation.get_items()
    assert items == items_of("A", "B", "D"), items


asyncio.run(begin() if phase == "begin" else finish())
