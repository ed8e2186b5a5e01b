"""Each message that names a command, or a flag to add, is followed by a test or listed as not."""

import ast
import re
from pathlib import Path

from shell import TOP

HERE = Path(__file__).parent
LITERAL = r'"((?:[^"\\\n]|\\.)*)"'
TOKEN = rf"/\*.*?\*/|'(?:\\.|[^'\n])'|(?:{LITERAL}[\s\\]*(?:(?:PRI\w+|JSON_INTEGER_FORMAT)\s*)?)+"
ADVICE = r'\S.*\bholdfastd? [a-z-]|\b(add|use|it with) --|\brun ("|\w+ command again)|\bchmod '
# These hold help texts, which test_manual_cli runs.
HELP = (
    "tools/bench/",
    "tools/compare/",
    "cli_command.c",
    "cli_completion.c",
    "cli_help.c",
    "setting.c",
)


def messages():
    for folder in "api", "base", "daemon", "raft", "storage", "tools":
        for path in (TOP / folder).rglob("*.[ch]"):
            if any(part in str(path) for part in HELP):
                continue
            for token in re.finditer(TOKEN, path.read_text(), re.S):
                text = "".join(re.findall(LITERAL, token[0])) if token[0][0] == '"' else ""
                text = text.replace('\\"', '"').replace("\\n", " ")
                if re.search(ADVICE, text) and not re.search("Examples:|usage:", text):
                    yield text


def followed():
    """The texts that the tests here pass to Shell.follow()."""
    for path in HERE.glob("test_*.py"):
        for node in ast.walk(ast.parse(path.read_text())):
            match node:
                case (
                    ast.Call(func=ast.Attribute(attr="follow"), args=[ast.Constant(text), *_])
                    | ast.keyword(arg="advice", value=ast.Constant(text))
                ):
                    yield text


def listed():
    lines = (HERE / "other-advice.txt").read_text().splitlines()
    return [line for line in lines if line and not line.startswith("#")]


def test_all_advice_is_accounted_for():
    known = [*followed(), *listed()]
    missing = [text for text in messages() if not any(part in text for part in known)]
    assert not missing, "\n".join(missing)


def test_the_listed_advice_exists():
    texts = "\n".join(messages())
    assert [part for part in listed() if part not in texts] == []
