"""Follows "Take over in another region" in docs/regions.md, by executing its command blocks.

Paths and addresses are replaced with those of the test, and the test takes the place of systemd.
"""

import asyncio
import os
import re
import signal
import textwrap
from subprocess import PIPE, STDOUT

from harness import PATIENCE_S, SOURCE, require, require_equal

HEADING = "## Take over in another region\n"
PRELUDE = """
set -euo pipefail
sudo() { "$@"; }
systemctl() { echo "systemctl $*"; read -r; }
"""


def config_path(run, node):
    return run.directory / f"{node.name}.conf"


def archive_url(run):
    return f"file://{run.directory}/archive"


def _blocks():
    section = (SOURCE / "docs/regions.md").read_text().split(HEADING)[1].split("\n## ")[0]
    return [textwrap.dedent(block) for block in re.findall(r"(?m)(?:^ {7,}\S.*\n)+", section)]


def _cell(table, column):
    """A value in the only row of `recover --inspect`, whose lines may be wrapped."""
    cells = re.split(r"\s{2,}|\n", table)
    return cells[cells.index("TIME") + 1 + cells.index(column)]


class Takeover:
    def __init__(self, cluster):
        self._cluster = cluster
        self._run = cluster.run
        self._unused = set(_blocks())
        self._successor = None

    def _script(self, node, words):
        blocks = [block for block in _blocks() if words in block]
        require_equal(len(blocks), 1, f'command blocks with "{words}"')
        self._unused.discard(blocks[0])
        places = {
            "/var/lib/holdfast": self._run.directory / node.name,
            "/etc/holdfast/holdfast.conf": config_path(self._run, node),
            "file:///mnt/backup/holdfast": archive_url(self._run),
            "10.0.0.4:7080": (self._successor or node).address,
        }
        known = re.compile("|".join(map(re.escape, places)))
        other = re.search(r"[ >=/]/\w+/\S*", known.sub("", blocks[0]))
        require(not other, f"the test has no replacement for a path of the guide: {other}")
        return known.sub(lambda found: str(places[found[0]]), blocks[0])

    async def _systemctl(self, node, arguments):
        if arguments == "start holdfast":
            node.start()
            await node.probe()  # The unit has Type=notify.
            return
        require(arguments in ("stop holdfast", "disable --now holdfast"), f"systemctl {arguments}?")
        if node.pid is not None:
            await node.stop()

    async def _execute(self, node, words):
        """Execute the block that contains `words` for a node, and return its output."""
        script = self._script(node, words)
        shell = await asyncio.create_subprocess_exec(
            *self._cluster.wrapper(node),
            *("bash", "-c", PRELUDE + script),
            cwd=self._run.directory,
            env={**os.environ, "PATH": f"{self._cluster.build}:{os.environ['PATH']}"},
            stdin=PIPE,
            stdout=PIPE,
            stderr=STDOUT,
            start_new_session=True,
        )
        output = ""
        try:
            while line := (await asyncio.wait_for(shell.stdout.readline(), PATIENCE_S)).decode():
                if line.startswith("systemctl "):
                    await self._systemctl(node, line.removeprefix("systemctl ").strip())
                    shell.stdin.write(b"\n")
                else:
                    output += line
            require_equal(await shell.wait(), 0, f"{script}{output}exit status")
        finally:
            print(textwrap.indent(script, f"{node.name}$ ") + output, end="")
            if shell.returncode is None:
                os.killpg(shell.pid, signal.SIGKILL)
        return output

    async def recover(self, voters, standbys):
        """Return the standby that has become the new cluster."""
        for node in voters:
            await self._execute(node, "systemctl disable")
        for node in standbys:
            status = await self._execute(node, " status")
            require("with a leader" in status, f"{node.name} does not report its last contact")
        logs = {}
        for node in standbys:
            table = await self._execute(node, "recover --inspect")
            logs[node] = int(_cell(table, "TERM")), int(_cell(table, "LOG END"))
        self._successor = max(standbys, key=logs.get)
        archive = await self._execute(self._successor, "archive list")
        require("up to revision" in archive, "the archive does not report its newest revision")
        await self._execute(self._successor, "recover --data-dir")
        return self._successor

    async def rejoin(self, node):
        await self._execute(node, "member rejoin")
        require_equal(self._unused, set(), "command blocks that were not executed")
