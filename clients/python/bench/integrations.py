"""Measures the integrations' calls in both languages, on Holdfast and on their rivals.

usage: integrations.py PARTS SCALES ROUNDS HOLDFAST POSTGRES REDIS

"tools/bench-compare integrations" starts the servers. Each is given as "PORT PID...".

For each language, a program makes the calls. It gets the three servers' ports, prints its calls as
[[NAME, USUAL_SIZE, RIVAL], ...], and then replies to each line of JSON:

    ["prepare", NAME, SYSTEM, SIZE]   stores the data for a call, and replies null
    ["run", MILLISECONDS]             repeats that call, and replies [CALLS, ROWS_OF_THE_FIRST]
"""

import asyncio
import json
import sys
import time
from asyncio import StreamReader, StreamWriter
from asyncio.subprocess import PIPE, Process
from contextlib import closing, suppress
from pathlib import Path
from typing import Any

from figures import cpu_ms, median_and_range

CLIENTS = Path(__file__).parents[2]
PROGRAMS = {
    "TypeScript": ("node", CLIENTS / "typescript/bench/integration-calls.js"),
    "Python": (sys.executable, CLIENTS / "python/bench/integration_calls.py"),
}
WARM_UP_MS = 500
ROUND_MS = 80
COLUMNS = {"CPU, ms": 2, "in the client": 2, "requests": 1, "kB": 1}  # With their decimal places.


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


async def warm_up(program: Process, name: str, system: str, size: int) -> None:
    await ask(program, "prepare", name, system, size)
    end = time.monotonic() + WARM_UP_MS / 1000
    while time.monotonic() < end:
        await ask(program, "run", ROUND_MS)
        await ask(program, "prepare", name, system, size)


async def compare(
    program: Process, name: str, size: int, servers: dict[str, Server], rounds: int
) -> list[str]:
    """Alternates between the two systems. Returns their cells for each column, and the ratio."""
    figures: dict[str, list[list[float]]] = {system: [] for system in servers}
    for _ in range(rounds):
        results = {}
        for system, server in servers.items():
            await ask(program, "prepare", name, system, size)
            results[system], costs = await measure(program, server)
            figures[system].append(costs)
        if len({*results.values()}) > 1:
            sys.exit(f"{name}: the results have different numbers of rows: {results}")
    cells = [
        median_and_range([costs[column] for costs in figures[system]], places)
        for column, places in enumerate(COLUMNS.values())
        for system in servers
    ]
    ratios = [ours[0] / theirs[0] for ours, theirs in zip(*figures.values(), strict=True)]
    return [median_and_range(ratios, 2), *cells]


async def main(parts: str, scales: str, rounds: str, *descriptions: str) -> None:
    servers = dict(zip(("Holdfast", "PostgreSQL", "Redis"), map(Server, descriptions), strict=True))
    ports = [await server.listen() for server in servers.values()]
    titles = ["call", "language", "scale", "size", "rival", "CPU, Holdfast / rival"]
    titles += [f"{side}: {column}" for column in COLUMNS for side in ("Holdfast", "rival")]
    print(f"\n| {' | '.join(titles)} |\n{'| --- ' * len(titles)}|")
    for language, command in PROGRAMS.items():
        program = await asyncio.create_subprocess_exec(*command, *ports, stdin=PIPE, stdout=PIPE)
        for name, usual, rival in await reply_of(program):
            if name.partition(":")[0] not in parts.split(","):
                continue
            pair = {system: servers[system] for system in ("Holdfast", rival)}
            for system in pair:
                await warm_up(program, name, system, usual)
            for scale in map(int, scales.split(",")):
                cells = await compare(program, name, scale * usual, pair, int(rounds))
                row = name, language, scale, scale * usual, rival, *cells
                print(f"| {' | '.join(map(str, row))} |", flush=True)
        program.terminate()
        await program.wait()
    print(f"\nMedians and ranges of {rounds} rounds, per call.")


if __name__ == "__main__":
    asyncio.run(main(*sys.argv[1:]))
