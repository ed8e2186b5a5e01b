"""Builds the manual's tables from the benchmarks' output.

Each function decorated with @from_parts yields the header and the rows of one table. The table
goes to the marker <!--measured:NAME-->, where NAME is the function's name.
"""

import statistics
from collections.abc import Callable, Iterator, Sequence

from .output import Output, figure
from .parts import PARTS, RECOVERIES, Results

Rows = Iterator[Sequence[str]]
_tables: dict[Callable[..., Rows], tuple[str, ...]] = {}

ETCD = r"etcd \d+\.\d+\.\d+"
POSTGRES = r"PostgreSQL \d+"
BOTH = ("Holdfast", "PostgreSQL")
TURNS_ROWS = ("Holdfast, 3 nodes", "PostgreSQL")
NODE, PYTHON, REDIS = "Holdfast, Node.js", "Holdfast, Python", "Redis, Node.js"
LOADS = (
    "put, 1 client",
    "put, 64 clients",
    "put, 1000 clients",
    "linearizable get, 64 clients",
    "stale get, 64 clients",
)
ENDINGS = {
    "killed": "its process is killed",
    "frozen": "it stands still, as if its machine were gone",
}

SILENT_FAILURES = "frozen", "power loss", "cut off from its peers"
CLIENTS = "TypeScript", "Python, blocking", "Python, asyncio"
FETCH = "a reader with `fetch`"


def from_parts(*parts: str) -> Callable[[Callable[..., Rows]], None]:
    """Registers the decorated function as a table. It is called with the outputs of these parts."""
    return lambda function: _tables.update({function: parts})


def blocks(results: Results) -> dict[str, str]:
    """Returns the Markdown to insert into the manual, by the name of its marker."""
    outputs = {part: Output(part, results.output(part)) for part in PARTS}
    texts = {"machine": f"Commit `{results.commit}` was measured on {results.machine}."}
    texts["burst"] = burst_sentence(outputs["bursts"])
    for function, parts in _tables.items():
        header, *rows = function(*(outputs[part] for part in parts))
        lines = (f"| {' | '.join(row)} |" for row in [header, ["---"] * len(header), *rows])
        texts[function.__name__] = "\n".join(lines).replace("|  |", "| |")
    return texts


def _answer_runs(bursts: Output, steady: Output) -> Iterator[tuple[str, str, Output]]:
    for title, table, systems in (
        ("200, burst", bursts.table("200 "), (NODE, PYTHON, REDIS)),
        ("1000, steady", steady, (NODE, REDIS)),
        ("1000, burst", bursts.table("1000 "), (NODE, PYTHON, REDIS)),
        ("5000, burst", bursts.table("5000 "), (NODE, REDIS)),
    ):
        yield from ((title if system == NODE else "", system, table) for system in systems)


def _failover(output: Output, setup: str, ending: str) -> str:
    return output.cell(f"{setup}: {ENDINGS[ending]}", "median (range)")


def _large_systems(output: Output) -> tuple[str, str]:
    return "Holdfast", output.find(rf"{POSTGRES}\.\d+")


def _rounds(output: Output) -> str:
    count = output.find(r"of (\d+) (?:alternating )?rounds")
    return "one run" if count == "1" else f"{count} rounds"


def _summary(values: list[float], places: int) -> str:
    return figure([statistics.median(values), min(values), max(values)], places)


# --- README.md ------------------------------------------------------------------------------------


def _first_tokens(output: Output) -> tuple[str, str]:
    """Returns the time to the first token with Holdfast and with Redis, both from Node.js."""
    row = "time to the first token"
    return _in_ms(output.cell(row, NODE)), _in_ms(output.cell(row, REDIS))


def _in_ms(cell: str) -> str:
    """Puts the unit after the median, so that "59 (56 to 66)" becomes "59 ms (56 to 66)"."""
    median, parenthesis, rest = cell.partition(" (")
    return f"{median} ms{parenthesis}{rest}"


@from_parts("turns", "steps", "workers", "steady", "failover")
def overview(*outputs: Output) -> Rows:
    turns, steps, workers, steady, failover = outputs
    yield "measurement", "Holdfast", "alternative"
    ours, theirs = (turns.cell(system, "turns/s") for system in TURNS_ROWS)
    yield "chat turns (question and answer) per second", ours, f"PostgreSQL: {theirs}"
    ours, theirs = (steps.cell(system, "64 tasks") for system in ("Holdfast", "Restate"))
    yield "durable steps per second", ours, f"Restate: {theirs}"
    rows = "the same, with a prefetch of 448", "the same, with batching"
    ours, theirs = (workers.cell(row, "tasks per second") for row in rows)
    yield (
        "tasks per second, with a prefetch of 448",
        ours,
        f"Graphile Worker with batching: {theirs}",
    )
    ours, theirs = _first_tokens(steady)
    yield "time to the first token, with 1000 answers streaming", ours, f"Redis: {theirs}"
    ours, theirs = (
        _in_ms(_failover(failover, f"{system}, plain", "frozen")) for system in ("holdfast", "etcd")
    )
    yield "failover after the leader freezes", ours, f"etcd: {theirs}"


def burst_sentence(bursts: Output) -> str:
    ours, theirs = _first_tokens(bursts.table("5000 "))
    return (
        f"When 5000 questions arrive within a second, the first token takes {ours} with Holdfast, "
        f"and {theirs} with Redis."
    )


# --- docs/performance.md --------------------------------------------------------------------------


@from_parts("bursts", "steady")
def answers(bursts: Output, steady: Output) -> Rows:
    costs = "CPU time per answer, all processes, ms", "servers' peak memory, MiB"
    yield "answers", "system", "first token, ms", "lag, ms", *costs
    for title, system, table in _answer_runs(bursts, steady):
        times = (table.cell(row, system) for row in ("time to the first token", "lag, median"))
        cpu = table.cell("total, us", system, 1, 1000)
        yield title, system, *times, cpu, table.cell("peak memory: servers", system)


@from_parts("chats")
def chats(output: Output) -> Rows:
    stacks = "TypeScript, AI SDK", "Python, Pydantic AI", "Python, LangGraph"
    yield f"{output.find(r'\d+ answers streaming')}, {_rounds(output)}", *stacks
    for title, row, places in (
        ("first token, ms", "first token, median", 0),
        ("first token without Holdfast, ms", "without Holdfast: first token, median", 0),
        ("CPU time per answer in the route, ms", "route, ms", 0),
        ("in the worker, ms", "worker, ms", 0),
        ("in the three nodes, ms", "CPU time per answer: nodes", 0),
        ("in all of these, ms", "total, ms", 0),
        ("CPU time per answer without Holdfast, ms", "without Holdfast: CPU", 0),
        ("the worker's memory, MiB", "worker, MiB", 0),
        ("the server's memory without Holdfast, MiB", "without Holdfast: memory", 0),
    ):
        yield title, *(output.cell(row, stack, places) for stack in stacks)


@from_parts("turns")
def turns(output: Output) -> Rows:
    events, seconds = output.cell(TURNS_ROWS[0], "events before"), output.find(r"rounds of (\d+ s)")
    title = f"64 clients, {events} events already stored, {_rounds(output)} of {seconds}"
    yield title, "Holdfast", f"{output.find(POSTGRES)} with a synchronous standby and an archive"
    for title, column, places, divisor in (
        ("turns per second", "turns/s", 0, 1),
        ("p99 of a turn, ms", "p99", 0, 1),
        ("the servers' CPU time per turn, ms", "CPU time of the servers", 2, 1000),
        ("CPU time per turn on the busiest server, ms", "of the busiest one", 2, 1000),
        ("written to disk per turn and copy, KB", "written", 1, 1),
        ("stored in the first minutes per turn and copy, KB", "kept", 2, 1),
    ):
        yield title, *(output.cell(system, column, places, divisor) for system in TURNS_ROWS)


@from_parts("large")
def large(output: Output) -> Rows:
    systems = _large_systems(output)

    def row(title: str, name: str, places: int = 0) -> tuple[str, ...]:
        return title, *(output.cell(name, system, places) for system in systems)

    yield "memory", "three rounds", *(f"{x}, {output.cell('state', x, 1)} GB" for x in systems)
    for title, size in ("4 GiB", "4096 MiB"), ("512 MiB", "512 MiB"):
        yield title, *row("chat turns per second, 64 clients", f"{size}: turns/s")
        yield "", *row("p99 of a turn, ms", f"{size}: turn, p99")
        yield "", *row("disk requests per turn", f"{size}: disk requests", 1)
        start = output.cell(f"{size}: start after SIGKILL", "Holdfast", 1)
        yield "", "start after SIGKILL under full load, s", start, ""


@from_parts("jobs")
def jobs(output: Output) -> Rows:
    systems = _large_systems(output)
    yield "512 MiB, three rounds", *(f"{x}, {output.cell('state', x, 1)} GB" for x in systems)
    for title, row, places in (
        *((job, job, 1) for job in ("full backup, s", "restore, s", "new member, s")),
        ("uncached histories read per second", "cold histories/s", 0),
        ("p99 of a cached read beside them, ms", "cached read beside them, p99", 1),
    ):
        yield title, *(output.cell(row, system, places) for system in systems)


@from_parts("light")
def light(output: Output) -> Rows:
    ours, theirs = _large_systems(output)

    def latency(load: str, system: str) -> tuple[str, ...]:
        return tuple(output.cell(f"{load}: turn, {x}", system, 1) for x in ("p50", "p99"))

    yield "disk", "turns per second", "Holdfast: median, ms", "p99", f"{theirs}: median, ms", "p99"
    for disk, title, load in (
        ("strict", "60", "strict, 60/s"),
        ("", "250", "strict, 250/s"),
        ("lenient", "60", "lenient, 60/s"),
        ("", "250", "lenient, 250/s"),
    ):
        yield disk, title, *latency(load, ours), *latency(load, theirs)
    yield "three strict ones", "60, with three nodes", *latency("three nodes, 60/s", ours), "", ""


@from_parts("light")
def pull(output: Output) -> Rows:
    ours, theirs = _large_systems(output)

    def row(title: str, system: str, seconds: str, phase: str) -> tuple[str, ...]:
        latency = (output.cell(f"{phase}: turn, {x}", system, 1) for x in ("p50", "p99"))
        return title, output.cell(seconds, system), *latency

    yield f"{output.cell('state', ours, 1)} GB, three rounds", "s", "median turn, ms", "p99"
    yield row("a full backup, with its test restore", ours, "full backup: s", "full backup")
    yield row("`snapshot save --max-age 36h`", ours, "backup: whole pull", "backup, download")
    for phase in "writing", "download":
        name = f"snapshot, {phase}"
        yield row(f"`snapshot save`: {phase}", ours, f"{name}: s", name)
    title = f"`pg_basebackup` of {output.cell('state', theirs, 1)} GB"
    yield row(title, theirs, "backup: whole pull", "backup, download")


@from_parts("workers")
def tasks(output: Output) -> Rows:
    delay = "from creation to start: median, p99"
    yield f"one Node.js process, concurrency 64, {_rounds(output)}", "tasks per second", delay
    for title, row in (
        ("Holdfast", "Holdfast"),
        (
            "with a [prefetch](task-patterns.md#short-tasks) of 448",
            "the same, with a prefetch of 448",
        ),
        ("without prefetch, and each task also writes an item", "the same, without prefetch"),
        (output.find(r"Graphile Worker [^|]*standby"), "Graphile Worker"),
        ("with batching", "the same, with batching"),
        (output.find(r"BullMQ \S+ one Redis \d+") + " that syncs each write", "BullMQ"),
    ):
        delays = output.cell(row, "from creating to starting: median", 1), output.cell(row, "p99")
        yield title, output.cell(row, "tasks per second"), f"{', '.join(delays)} ms"


@from_parts("steps")
def steps(output: Output) -> Rows:
    columns = "1 task", "64 tasks"
    yield "steps per second", *columns
    for row in "Holdfast", "DBOS", "Restate":
        yield output.text(row, "steps per second"), *(output.cell(row, x) for x in columns)


@from_parts("integrations")
def integrations(output: Output) -> Rows:
    def cell(call: str, language: str, scale: int) -> str:
        row = f"{call} | {language} | {scale} |"
        ours, theirs = (output.numbers(row, f"{x}: CPU, ms")[0] for x in ("Holdfast", "rival"))
        return " / ".join(
            figure([ms], 2 if ms < 1 else 1 if ms < 10 else 0) for ms in (ours, theirs)
        )

    both = "TypeScript", "Python"
    yield (
        "CPU time per call in ms, Holdfast / rival",
        "usual size",
        "rival",
        *(title for language in both for title in (language, "at 100 times the size")),
    )
    for title, call, unit, languages in (
        ("LangGraph: a turn", "saver: run", "messages", both),
        ("reading the state", "saver: read", "messages", both),
        ("storing a memory", "store: put", "memories", both),
        ("listing the ten newest", "store: search", "memories", both),
        ("express-session: a page view", "express: view", "bytes", both[:1]),
        ("Agents SDK: adding an item", "agents: add", "items", both),
        ("reading all items", "agents: read all", "items", both),
        ("AI SDK: sending a message", "ai: send", "messages", both[:1]),
        ("loading a chat", "ai: load the chat", "messages", both[:1]),
        ("searching all chats", "ai: search", "chats", both[:1]),
        ("storing a JSON value", "json: put", "objects", both),
    ):
        name = output.find(rf"\| ({call}[^|]*) \|")
        size, rival = (output.text(f"{name} | TypeScript | 1 |", x) for x in ("size", "rival"))
        cells = (cell(name, x, scale) if x in languages else "" for x in both for scale in (1, 100))
        yield title, f"{size} {unit}", rival, *cells


@from_parts("load")
def requests(output: Output) -> Rows:
    yield "requests per second", "Holdfast", f"{output.find(ETCD)}, three nodes"
    for row in LOADS:
        yield row, *(output.cell(row, f"{system}, requests/s") for system in ("Holdfast", "etcd"))


@from_parts("failover")
def failover(output: Output) -> Rows:
    times = output.find(r"\d+ times")
    yield (
        f"until the next acknowledged write, {times}, ms",
        "Holdfast",
        "with TLS",
        output.find(ETCD),
    )
    for title, ending in (
        ("the leader's process is killed", "killed"),
        ("it is frozen, as if its machine had failed", "frozen"),
    ):
        setups = "holdfast, plain", "holdfast, TLS", "etcd, plain"
        yield title, *(_failover(output, setup, ending) for setup in setups)


def _pauses(output: Output, cases: Sequence[str]) -> Rows:
    columns = "calls", "tasks", "tokens", "`tasks.wait()`", "a lock's renewal"
    yield "longest pause if the client's node fails, ms", "client", *columns
    for case in cases:
        for client in CLIENTS:
            cells = (output.cell(f"{case}: {client} |", column) for column in columns)
            yield case if client == CLIENTS[0] else "", client, *cells
        if case.startswith("leader") and not case.endswith("TLS"):
            yield "", FETCH, "", "", output.cell(f"{case}: {FETCH} |", "tokens"), "", ""


@from_parts("pauses")
def pauses(output: Output) -> Rows:
    return _pauses(output, [f"leader, {failure}" for failure in ("killed", *SILENT_FAILURES)])


@from_parts("pauses")
def rival_pauses(output: Output) -> Rows:
    columns = "writes", "subscription"
    yield "longest pause if the leader freezes, ms", *columns
    ours = (output.cell("leader, frozen: TypeScript |", each) for each in ("calls", "tokens"))
    yield "Holdfast, defaults", *ours
    for system, client in (r"Redis [\d.]+", "Sentinel and ioredis"), (ETCD, "etcd3"):
        for settings in "defaults", "tuned":
            row = f"{output.find(system)}, {settings}"
            cells = (output.cell(row, column) for column in columns)
            title = row.replace(",", f" with {client},")
            cells = (cell.removesuffix(" (45 000 to 45 000)") for cell in cells)
            yield title, *(cell.replace("45 000", "over 45 000") for cell in cells)


@from_parts("browser")
def browser_pauses(output: Output) -> Rows:
    yield "a chat in Chromium", "frozen node", "longest pause of tokens, ms"
    row = "the AI SDK chat"
    yield (
        "the manual's AI SDK chat, whose route lists all nodes",
        f"that of the route, {output.cell(row, 'freezes')} times",
        figure(output.numbers(row, "longest pause, ms")),
    )
    for article, role in ("the", "leader"), ("a", "follower"):
        row = f"holdfast, {role}"
        yield (
            "the chat example, behind HAProxy",
            f"{article} {role}, {output.cell(row, 'freezes')} times",
            figure([1000 * seconds for seconds in output.numbers(row, "longest pause, s")]),
        )


@from_parts("overload")
def overload(output: Output) -> Rows:
    setups = "without TLS", "with TLS"
    yield "three times the capacity, three rounds", *setups
    for title, row in (
        ("capacity, answers per second", "capacity"),
        ("questions in the burst", "in the burst: asked"),
        ("of these, answered", "in the burst: answered"),
        ("`OutcomeUnknown`", "errors: OutcomeUnknown"),
        ("locks lost, of 6", "locks lost"),
        ("tasks lost", "tasks lost"),
        ("last untimely question, s after the burst", "from the burst's end"),
    ):
        yield title, *(output.table(setup).cell(row, "Holdfast") for setup in setups)


@from_parts(*RECOVERIES)
def recovery(*runs: Output) -> Rows:
    def summary(row: str, column: str, places: int) -> str:
        if {run.text(row, column) for run in runs} == {"-"}:
            return "not interrupted"
        return _summary([run.numbers(row, column)[0] for run in runs], places)

    def loss(row: str) -> str:
        cells = [run.text(row, "lost") for run in runs]  # Such as "12 writes of 0.7 s".
        seconds = [0 if cell == "nothing" else float(cell.split()[-2]) for cell in cells]
        return "none" if {*cells} == {"nothing"} else _summary(seconds, 1)

    times = "writes resume after, s", "fully recovered after, s"
    yield "a cluster with 1 GB of items, three runs", *times, "seconds of writes lost"
    for row, remedy in (
        (
            "a node is lost with its disk, and",
            "[an empty one replaces it](members.md#replace-a-node)",
        ),
        (
            "a region is lost, and a",
            "[standby](recovery.md#recover-from-a-lost-majority) takes over",
        ),
        (
            "a region is lost, and the",
            "[archive is restored](restore.md#restore-onto-new-machines)",
        ),
        ("100 items were", "[changed by mistake](restore.md#wrong-data), and are copied back"),
    ):
        resumed = summary(row, "clients write again after", 1)
        yield f"{row} {remedy}", resumed, summary(row, "fully recovered after", 0), loss(row)


@from_parts("prepared")
def prepared(output: Output) -> Rows:
    sizes = "an eighth", "full size"
    yield "three rounds", *(f"a state of {output.cell('state', size, 1)} GB" for size in sizes)
    for row in "turns to replay", "whole restore, s", "finishing a prepared restore, s":
        yield row, *(output.cell(row, size) for size in sizes)


@from_parts("memory", "large")
def memory(idle: Output, large: Output) -> Rows:
    yield "memory, without the page cache and socket buffers", "MiB"
    for title, row in ("each of three idle nodes", "holdfast"), ("the same for etcd", "etcd"):
        yield title, _summary([*map(float, idle.text(row, "RssAnon of each, MB").split())], 1)
    for title, size in (
        ("a node at its highest rate of chat turns, limited to 512 MiB, three rounds", 512),
        ("the same with 4 GiB", 4096),
    ):
        yield title, large.cell(f"{size} MiB: peak anonymous memory", "Holdfast")


# --- docs/internals/benchmarks.md -----------------------------------------------------------------


@from_parts()
def parts() -> Rows:
    yield "part", "command"
    for command in dict.fromkeys(PARTS.values()):
        yield ", ".join(f"`{part}`" for part in PARTS if PARTS[part] == command), f"`{command}`"


@from_parts("bursts", "steady")
def stages(bursts: Output, steady: Output) -> Rows:
    rows = {
        "from the question to the handler": "its stages",
        "reading the history": "reading the history",
        "from the model to the follower": "from the model",
        "the worker's connections": "connections that",
        "failed requests": "requests that failed",
    }
    yield "answers", "system", *rows
    for title, system, table in _answer_runs(bursts, steady):
        yield title, system, *(table.cell(row, system) for row in rows.values())


@from_parts("pauses")
def more_pauses(output: Output) -> Rows:
    followers = [f"follower, {failure}" for failure in ("killed", *SILENT_FAILURES)]
    return _pauses(output, [*(f"leader, {each}, with TLS" for each in SILENT_FAILURES), *followers])


@from_parts("load")
def floor(output: Output) -> Rows:
    costs = "Holdfast", "etcd", "the three nodes"
    titles = "CPU time per request, us: Holdfast's three nodes", "etcd", "the floor"
    yield "load", "the floor, per second", *titles
    for row in LOADS:
        yield row, *(output.cell(row, column) for column in ("requests/s", *costs))


@from_parts("search")
def search(output: Output) -> Rows:
    columns = [(system, column) for column in ("CPU, ms", "latency, ms") for system in BOTH]
    yield "memories", *map(": ".join, columns), "recall of the ten nearest"
    for count in 100, 1000, 10_000:
        for kind in "", ", filtered":
            cells = (output.cell(f"{count}{kind} | {system}", x, 1) for system, x in columns)
            recalls = (output.numbers(f"{count}{kind} | {system}", "recall")[0] for system in BOTH)
            yield figure([count]) + kind, *cells, " and ".join(f"{x:.2f}" for x in recalls)


@from_parts("integrations")
def asyncio_requests(output: Output) -> Rows:
    row = "asyncio: get 20 items at once | Python | 1 |"
    sides = (output.cell(row, f"{side}: in the client", 2) for side in ("Holdfast", "rival"))
    yield "the client's CPU time, ms", "`AsyncHoldfast`", "bare asyncio connections", "ratio"
    yield "20 GETs at once", *sides, output.cell(row, "in the client, Holdfast / rival", 1)


@from_parts("large")
def large_costs(output: Output) -> Rows:
    systems = _large_systems(output)
    yield "chat turns", *systems
    for cost in "reads per turn", "written per turn, KiB":
        for row in f"512 MiB: {cost}", f"4096 MiB: {cost}":
            yield row, *(output.cell(row, system, 1) for system in systems)


@from_parts("light")
def log_waits(output: Output) -> Rows:
    yield "strict disk", "p99 of Holdfast's log wait, ms"
    for title, load in (
        ("60 turns per second", "strict, 60/s"),
        ("250 turns per second", "strict, 250/s"),
        ("60, while a snapshot is written", "snapshot, writing"),
        ("60, during a full backup", "full backup"),
    ):
        yield title, output.cell(f"{load}: log wait", "Holdfast", 1)


@from_parts("prepared")
def prepared_costs(output: Output) -> Rows:
    sizes = "an eighth", "full size"
    yield "finishing the restore", *(f"{output.cell('state', size, 1)} GB" for size in sizes)
    for cost in "reads", "writes", "written MB", "peak anonymous memory, MiB":
        yield cost, *(output.cell(f"its {cost}", size) for size in sizes)
