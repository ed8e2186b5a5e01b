"""Generates each _sync/ folder from its sibling _async/. With --check, fails if one is stale."""

import re
import subprocess
import sys
from pathlib import Path

PACKAGE = Path(__file__).resolve().parent.parent
HEAD = "# Generated from ../_async by scripts/make_sync.py. Do not edit.\n"
WORDS = [
    (r"\basync (def|with|for)\b", r"\1"),
    (r"\bawait ", ""),
    (r"\b(Abstract)?Async(?=[A-Z])", r"\1"),
    (r"\b__a(enter|exit|iter|next)__\b", r"__\1__"),
    (r"\ba(close|closing|next|iter)\b", r"\1"),
    (r"\benter_async_context\b", "enter_context"),
    (r"\basynccontextmanager\b", "contextmanager"),
    (r"(\.|\b_io|\bas)_async\b", r"\1_sync"),
]


def ruff(text: str, path: Path, *words: str) -> str:
    command = [sys.executable, "-m", "ruff", *words, "-q", "--no-cache", f"--stdin-filename={path}"]
    return subprocess.check_output(command, input=text, encoding="utf-8")


def convert(source: Path, target: Path) -> str:
    text = source.read_text("utf-8")
    for pattern, replacement in WORDS:
        text = re.sub(pattern, replacement, text)
    text = ruff(HEAD + text, target, "check", "--fix-only", "--select=I,UP034")
    return ruff(text, target, "format")


def main() -> int:
    wanted = {}
    for source in PACKAGE.glob("*/**/_async/*.py"):
        target = source.parent.with_name("_sync") / source.name
        wanted[target] = convert(source, target)
    found = {path: path.read_text("utf-8") for path in PACKAGE.glob("*/**/_sync/*.py")}
    stale = sorted(path for path in wanted.keys() | found if wanted.get(path) != found.get(path))
    for path in stale:
        if "--check" in sys.argv:
            print(f"{path} is stale: run {sys.argv[0]}", file=sys.stderr)
        elif path in wanted:
            path.parent.mkdir(exist_ok=True)
            path.write_text(wanted[path], "utf-8")
        else:
            path.unlink()
    return 1 if stale and "--check" in sys.argv else 0


if __name__ == "__main__":
    sys.exit(main())
