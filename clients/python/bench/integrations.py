"""Measures the integrations' calls in both languages, on Holdfast and on their rivals.

usage: integrations.py PARTS SCALES ROUNDS TEXT HOLDFAST POSTGRES REDIS [EARLIER EARLIER_CLIENTS]

"tools/bench-compare integrations" starts the servers. Each is given as "PORT PID...". TEXT is a
file with the messages' text. EARLIER_CLIENTS is a folder like clients/, for the nodes of EARLIER.

For each language, a program makes the calls. It gets TEXT and the three servers' ports, prints its
calls as [[NAME, USUAL_SIZE, RIVAL], ...], and then replies to each line of JSON:

    ["prepare", NAME, SYSTEM, SIZE]   stores the data for a call, and replies null
    ["run", MILLISECONDS]             repeats that call, and replies [CALLS, ROWS_OF_THE_FIRST]
"""

import asyncio
import json
import os
import sys
import time
from asyncio import StreamReader, StreamWriter
from asyncio.subprocess import PIPE, Process
from contextlib import closing, suppress
from pathlib import Path
from typing import Any, NamedTuple

from figures import cpu_ms, median_and_range

CLIENTS = Path(__file__).parents[2]
PROGRAMS = {
    "TypeScript": ("node", "typescript/bench/integration-calls.js"),
    "Python": (sys.executable, "python/bench/integration_calls.py"),
}
WARM_UP_MS = 500
ROUND_MS = 80
COLUMNS = {"CPU, ms": 2, "in the client": 2, "requests": 1, "kB": 1}  # With their decimal places.
RATIOS = "CPU", "in the client"  # Of the first COLUMNS.


class Server:
    """A server's processes, and a proxy that counts its traffic in the same way for all protocols.

    A request is all that a client sends on a connection until the server responds.
    """

    def __init__(self, description: str) -> None:
        self._port, *self.pids = map(int, description.split())
        self.n_requests = self.n_bytes = 0

    async def listen(self) -> str:
        """Starts the proxy, and returns its port."""
        self._proxy = await asyncio.start_server(self._relay, "127.0.0.1")
        return str(self._proxy.sockets[0].getsockname()[1])

    async def _relay(self, from_client: StreamReader, to_client: StreamWriter) -> None:
        from_server, to_server = await asyncio.open_connection("127.0.0.1", self._port)
        last_receiver = to_client

        async def copy(reader: StreamReader, writer: StreamWriter) -> None:
            nonlocal last_receiver
            with closing(writer), suppress(ConnectionError):  # The client reports a broken call.
                while data := await reader.read(1 << 20):
                    self.n_requests += writer is to_server and last_receiver is to_client
                    self.n_bytes += len(data)
                    last_receiver = writer
                    writer.write(data)

        await asyncio.gather(copy(from_client, to_server), copy(from_server, to_client))


async def reply_of(program: Process) -> Any:
    assert program.stdout is not None
    return json.loads(await program.stdout.readline() or sys.exit("a call has failed"))


async def ask(program: Process, *message: object) -> Any:
    assert program.stdin is not None
    program.stdin.write(f"{json.dumps(message)}\n".encode())
    return await reply_of(program)


async def measure(program: Process, server: Server) -> tuple[int, list[float]]:
    """Runs the prepared call. Returns the rows of its result, and the COLUMNS for one call."""

    def totals() -> list[float]:
        client = cpu_ms([program.pid])
        return [client + cpu_ms(server.pids), client, server.n_requests, server.n_bytes / 1000]

    before = totals()
    n_calls, n_rows = await ask(program, "run", ROUND_MS)
    return n_rows, [(end - start) / n_calls for start, end in zip(before, totals(), strict=True)]


class Side(NamedTuple):
    """One side of a comparison. `system` is its name in the program."""

    program: Process
    system: str
    server: Server


async def warm_up(side: Side, name: str, size: int) -> None:
    await ask(side.program, "prepare", name, side.system, size)
    end = time.monotonic() + WARM_UP_MS / 1000
    while time.monotonic() < end:
        await ask(side.program, "run", ROUND_MS)
        await ask(side.program, "prepare", name, side.system, size)


async def compare(sides: list[Side], name: str, size: int, rounds: int) -> list[str]:
    """Alternates between the sides. Returns the first one's ratios to each other, and all costs."""
    figures: list[list[list[float]]] = [[] for _ in sides]
    for _ in range(rounds):
        results = []
        for (program, system, server), own in zip(sides, figures, strict=True):
            await ask(program, "prepare", name, system, size)
            n_rows, costs = await measure(program, server)
            results.append(n_rows)
            own.append(costs)
        if len({*results}) > 1:
            sys.exit(f"{name}: the results have different numbers of rows: {results}")
    ratios = [
        median_and_range([a[column] / b[column] for a, b in zip(figures[0], other, strict=True)], 2)
        for other in figures[1:]
        for column in range(len(RATIOS))
    ]
    return ratios + [
        median_and_range([costs[column] for costs in own], places)
        for column, places in enumerate(COLUMNS.values())
        for own in figures
    ]


async def start(language: str, clients: Path, *arguments: str) -> tuple[Process, Any]:
    """Starts the language's program with the client in `clients`. Also returns its calls."""
    interpreter, script = PROGRAMS[language]
    env = {**os.environ, "PYTHONPATH": str(clients / "python/src")}
    program = await asyncio.create_subprocess_exec(
        interpreter, clients / script, *arguments, stdin=PIPE, stdout=PIPE, env=env
    )
    return program, await reply_of(program)


async def main(parts: str, scales: str, rounds: str, text: str, *more: str) -> None:
    servers = [*map(Server, more[:4])]
    ports = [await server.listen() for server in servers]
    holdfast, postgres, redis, *earlier = servers
    rivals = {"PostgreSQL": postgres, "Redis": redis, "bare connections": holdfast}
    others = ["rival", "earlier"] if earlier else ["rival"]
    titles = ["call", "language", "scale", "size", "rival"]
    titles += [f"{ratio}, Holdfast / {other}" for other in others for ratio in RATIOS]
    titles += [f"{side}: {column}" for column in COLUMNS for side in ("Holdfast", *others)]
    print(f"\n| {' | '.join(titles)} |\n{'| --- ' * len(titles)}|")
    for language in PROGRAMS:
        program, calls = await start(language, CLIENTS, text, *ports[:3])
        builds = [Side(program, "Holdfast", holdfast)]
        if earlier:
            earlier_program, _ = await start(language, Path(more[4]), text, ports[3], *ports[1:3])
            builds.append(Side(earlier_program, "Holdfast", *earlier))
        for name, usual, rival in calls:
            if name.partition(":")[0] not in parts.split(","):
                continue
            sides = [builds[0], Side(program, rival, rivals[rival]), *builds[1:]]
            for side in sides:
                await warm_up(side, name, usual)
            for scale in map(int, scales.split(",")):
                cells = await compare(sides, name, scale * usual, int(rounds))
                row = name, language, scale, scale * usual, rival, *cells
                print(f"| {' | '.join(map(str, row))} |", flush=True)
        for side in builds:
            side.program.terminate()
            await side.program.wait()
    print(f"\nMedians and ranges of {rounds} rounds, per call.")


if __name__ == "__main__":
    asyncio.run(main(*sys.argv[1:]))
