"""Write the seeds that seeds.txt lists for one fuzz target, each to a file.

usage: write_seeds.py TARGET DIRECTORY
"""

import re
import shutil
import sys
from fnmatch import fnmatchcase
from pathlib import Path

HERE = Path(__file__).resolve().parent
TOP = HERE.parents[1]


def unescape(text: str) -> bytes:
    text = re.sub(r"(\\x..)\{(\d+)\}", lambda match: match[1] * int(match[2]), text)
    return text.encode().decode("unicode_escape").encode("latin-1")


def golden_samples(path: Path) -> dict[str, bytes]:
    samples = re.findall(r"(?m)^(\S+)\n((?: +.*\n)+)", path.read_text())
    return {name: bytes.fromhex(re.sub(r"\|.*", "", dump)) for name, dump in samples}


def read_source(path: str, pattern: str = "", offset: str = "0") -> list[bytes]:
    if not pattern:
        return [(TOP / path).read_bytes()]
    samples = golden_samples(TOP / path)
    found = [data[int(offset) :] for name, data in samples.items() if fnmatchcase(name, pattern)]
    if not found:
        sys.exit(f"{path} has no sample {pattern}")
    return found


def seeds_of(target: str) -> list[bytes]:
    seeds = []
    section = None
    for line in (HERE / "seeds.txt").read_text().splitlines():
        if line.startswith("[fuzz_"):
            section = line.strip("[]")
        elif section == target and line and not line.startswith("#"):
            text, _, source = line.partition("<<")
            tails = read_source(*source.split()) if source else [b""]
            seeds += [unescape(text.rstrip()) + tail for tail in tails]
    return seeds


def main(target: str, directory: Path) -> None:
    seeds = seeds_of(target)
    if not seeds:
        sys.exit(f"tests/fuzz/seeds.txt has no seeds for {target}")
    if directory.exists():
        shutil.rmtree(directory)
    directory.mkdir(parents=True)
    for number, seed in enumerate(seeds):
        (directory / str(number)).write_bytes(seed)


if __name__ == "__main__":
    main(sys.argv[1], Path(sys.argv[2]))
