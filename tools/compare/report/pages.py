"""Writes the measured tables into the manual, between <!--measured:NAME--> and <!--end-->."""

import re
from pathlib import Path

from large.programs import Failed

from .parts import replace

PAGES = ("README.md", "docs/performance.md", "docs/internals/benchmarks.md")
_BLOCK = re.compile(r"(<!--measured:(\w+)-->)(?:(?!<!--).)*(<!--end-->)", re.DOTALL)


def write(top: Path, blocks: dict[str, str]) -> None:
    """Inserts each block at the marker of its name in the pages.

    Raises Failed, and changes no page, unless blocks and markers match one to one.
    """
    texts = {top / page: (top / page).read_text(encoding="utf-8") for page in PAGES}
    places = [found[2] for text in texts.values() for found in _BLOCK.finditer(text)]
    for name in sorted({*blocks, *places}):
        if name not in blocks:
            raise Failed(f"no table belongs to the marker <!--measured:{name}-->")
        if places.count(name) != 1:
            raise Failed(f"the pages need <!--measured:{name}--> once, followed by <!--end-->")
    for file, text in texts.items():
        replace(file, _BLOCK.sub(lambda at: f"{at[1]}\n\n{blocks[at[2]]}\n\n{at[3]}", text))
