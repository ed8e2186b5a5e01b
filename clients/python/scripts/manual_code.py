"""Write the manual's Python programs to files, so that tools/lint can check their types.

usage: manual_code.py DIRECTORY
"""

import re
import shutil
import sys
from collections.abc import Iterator
from pathlib import Path

PACKAGE = Path(__file__).resolve().parents[1]
CLIENT = "from holdfast_client import Holdfast\n\nhf = Holdfast()\n"
AGENT = "from agents import Agent\n\nagent = Agent('a')\n"
RECIPES = """
async def user_of(request: object) -> str | None: return None
async def plan_of(user_id: str) -> str: return "free"
async def title_for(question: str) -> str: return question
"""


def blocks_of(page: str) -> list[str]:
    return re.findall(r"(?ms)^```python\n(.*?)^```", (PACKAGE / page).read_text())


def programs() -> Iterator[tuple[str, str]]:
    """Yields a module's name and its code, after any definitions that the page presumes."""
    # The blocks of these pages continue each other.
    for name in "langgraph", "pydantic-ai", "steps":
        yield name, "\n".join(blocks_of(f"docs/{name}.md"))
    yield "openai-agents", AGENT + "\n".join(blocks_of("docs/openai-agents.md"))
    recipes = "\n".join(blocks_of("../../docs/chat-recipes.md"))
    yield "recipes", RECIPES + re.sub(r"(?m)^from (chats|login|model) import .*", "", recipes)
    # Each block of these pages is a program.
    for name in "chat", "opentelemetry":
        for number, code in enumerate(blocks_of(f"docs/{name}.md")):
            yield f"{name}-{number}", code
    for number, code in enumerate(blocks_of("README.md") + blocks_of("docs/reference.md")):
        yield f"readme-{number}", code if number == 0 else CLIENT + code


def main(directory: Path) -> None:
    if directory.exists():
        shutil.rmtree(directory)
    directory.mkdir(parents=True)
    for name, code in programs():
        # The prefix keeps a page from hiding the package whose name it has.
        (directory / f"page_{name.replace('-', '_')}.py").write_text(code)


if __name__ == "__main__":
    main(Path(sys.argv[1]))
