"""PostgreSQL's counterpart to most measurements of holdfast.py, with the schema in ../turns."""

import contextlib
import shutil
import signal
import subprocess
import time
from collections.abc import Iterable, Iterator
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from .cgroups import Group, evict
from .history import ANSWER_BYTES, QUESTION_BYTES, History
from .model import (
    CACHED_CLIENTS,
    CACHED_READS_PER_S,
    COLD_CLIENTS,
    TURN_CLIENTS,
    Job,
    Load,
    Model,
    Turn,
    measured,
)
from .postgres_server import PostgresServer, program
from .programs import PATIENCE_S, Command, Failed, command_line, printing, run
from .pull import Pull
from .table import say
from .turns import Round, steady_rounds

TURNS = Path(__file__).resolve().parent.parent / "turns"
# pgbench's duration includes the time to connect, so a run shorter than this may complete no
# transaction. Such a run is repeated for twice as long.
CONNECTING_S = 30
CATCHING_UP_S = 3  # Time for late turns to finish. Omitting any would favor PostgreSQL.
TEXTS = 1024
READ_CACHED = "SELECT left(words, 256) FROM texts WHERE number = 1"
READ_HISTORY = r"""\set s random(0, :sessions - 1)
SELECT seq, id, type, data, created_at FROM events
    WHERE session = (SELECT number FROM sessions WHERE ns = 1 AND id = session_of(:s))
    ORDER BY seq DESC LIMIT 20"""
ADD_SESSIONS = """INSERT INTO sessions (ns, id, agent_id, user_id, last_seq)
    SELECT 1, session_of(session - 1), 'bench-chat', user_of(session - 1), max(seq)
    FROM events GROUP BY session ORDER BY session"""


def _event_rows(history: History, n_sessions: int) -> Iterator[str]:
    last_seq = [0] * n_sessions
    while len(history.ids) < n_sessions:
        for number, events in history.batch():
            for kind, data in events:
                last_seq[number] += 1
                yield f"{number + 1}\t{last_seq[number]}\t{kind}\t{data}\n"


def _buffers(model: Model) -> str:
    return f"shared_buffers={model.memory_bytes // 4 >> 20}MB"


class Postgres:
    def __init__(self, model: Model, n_sessions: int) -> None:
        """Fill a server with chats and make its first backup, without disk or memory limits."""
        self._model = model
        self._n_sessions = n_sessions
        self._home = model.machines[0].volume.path / "postgres"
        self._first, self._second = (machine.group for machine in model.machines[:2])
        self._backup = self._home / "backup"
        self._logs = self._home.parent.with_name("pgbench")  # Not on a throttled volume.
        self._logs.mkdir(exist_ok=True)
        shutil.chown(self._logs, "postgres")
        self._server = server = PostgresServer(self._home / "primary", model.ports[0])
        other_home = model.machines[1].volume.path / "postgres"
        self._other = PostgresServer(other_home / "copy", model.ports[2])
        with model.unlimited():
            server.create()
            self._other.create_parent()
            self._prepare()

    def _prepare(self) -> None:
        model, server = self._model, self._server
        with (server.directory / "postgresql.conf").open("a") as settings:
            settings.write((TURNS / "postgresql.conf").read_text())
            settings.write(f"ssl = off\n{_buffers(model)}\n")
        with server.running(None, "--fsync=off"):
            self._fill(History(model.build))
            self._base_backup(self._backup, None)
            self.title = f"PostgreSQL {server.ask('SHOW server_version').split()[0]}"
            self.state_bytes = int(server.ask("SELECT pg_database_size('postgres')"))

    def close(self) -> None:
        shutil.rmtree(self._home)
        shutil.rmtree(self._other.directory.parent)

    def _copy(self, columns: str, rows: Iterable[str]) -> None:
        command = command_line(self._server.psql(f"COPY {columns} FROM STDIN"))
        with subprocess.Popen(command, stdin=subprocess.PIPE, text=True, cwd="/") as psql:
            assert psql.stdin is not None
            psql.stdin.writelines(rows)
        if psql.returncode != 0:
            raise Failed(f"could not fill {columns}")

    def _fill(self, history: History) -> None:
        self._server.ask((TURNS / "tables.sql").read_text())
        self._copy("events (session, seq, type, data)", _event_rows(history, self._n_sessions))
        texts = (history.message(QUESTION_BYTES + ANSWER_BYTES) + "\n" for _ in range(TEXTS))
        self._copy("texts (words)", texts)
        self._server.ask(ADD_SESSIONS)
        self._server.ask("VACUUM (FREEZE, ANALYZE) sessions, events, texts")

    def cold_server(self) -> contextlib.AbstractContextManager[None]:
        evict(self._server.directory)
        return self._server.running(self._first)

    def _base_backup_command(self, target: Path) -> Command:
        source = ["-d", self._server.url, "--checkpoint=fast"]
        return [*program("pg_basebackup"), *source, "-D", target]

    def _base_backup(self, target: Path, group: Group | None, *flags: str) -> None:
        run([*self._base_backup_command(target), *flags], group)

    def _pgbench(self, name: str, script: str, seconds: int, *flags: str) -> Command:
        path = self._logs / f"{name}.sql"
        path.write_text(script)
        path.chmod(0o644)
        common = ["-n", "-Mprepared", f"-T{seconds}", "-l", f"--log-prefix={path}"]
        return [*program("pgbench"), *common, "-f", path, *flags, self._server.url]

    def _take_log(self, name: str) -> list[Turn]:
        (log,) = self._logs.glob(f"{name}.sql.*")
        rows = [line.split() for line in log.read_text().splitlines()]
        log.unlink()
        return [Turn(int(row[4]) + int(row[5]) / 1e6, int(row[2]) / 1000) for row in rows]

    def _load(self, name: str, script: str, seconds: int, *flags: str) -> Load:
        report = run(self._pgbench(name, script, seconds, *flags))
        latencies_ms = [turn.latency_ms for turn in self._take_log(name)]
        if not latencies_ms:
            problem = f"pgbench completed no transaction of {name}.sql in {seconds} s"
            if seconds >= CONNECTING_S:
                raise Failed(problem)
            say(f"{problem}; repeating it for twice as long")
            return self._load(name, script, 2 * seconds, *flags)
        return Load.of(latencies_ms, float(report.partition("tps = ")[2].split()[0]))

    def backup(self) -> Job:
        shutil.rmtree(self._backup)
        with self.cold_server(), measured(self._first) as job:
            self._base_backup(self._backup, self._first)
        return job

    def restore(self) -> Job:
        """Times copying the backup and starting a server on it. The server syncs the copy."""
        group = self._second
        evict(self._backup)
        with contextlib.ExitStack() as stack, measured(group) as job:
            run(["cp", "-a", "--reflink=never", self._backup, self._other.directory], group)
            stack.enter_context(self._other.running(group))
        shutil.rmtree(self._other.directory)
        return job

    def join(self) -> Job:
        group = self._second
        with self.cold_server(), contextlib.ExitStack() as stack, measured(group) as job:
            self._base_backup(self._other.directory, group, "--write-recovery-conf")
            stack.enter_context(self._other.running(group))
        shutil.rmtree(self._other.directory)
        return job

    def reads(self) -> tuple[Load, Load]:
        seconds = self._model.seconds
        pace = [f"-c{CACHED_CLIENTS}", f"--rate={CACHED_READS_PER_S}"]
        flags = [f"-c{COLD_CLIENTS}", f"-Dsessions={self._n_sessions}"]
        with self.cold_server(), ThreadPoolExecutor(1) as pool:
            self._server.ask(READ_CACHED)
            cached = pool.submit(self._load, "cached", READ_CACHED, seconds, *pace)
            return self._load("cold", READ_HISTORY, seconds, *flags), cached.result()

    def _turn_flags(self) -> list[str]:
        clients = [f"-c{TURN_CLIENTS}", f"-Dclients={TURN_CLIENTS}"]
        return [*clients, f"-Dtexts={TEXTS}", "-Dn=0", f"-Dsessions={self._n_sessions}"]

    def _turns(self, seconds: int) -> Load:
        script = (TURNS / "turn.sql").read_text()
        with ThreadPoolExecutor(1) as pool:
            expiry = pool.submit(self._load, "expire", (TURNS / "expire.sql").read_text(), seconds)
            load = self._load("turn", script, seconds, *self._turn_flags())
            expiry.result()
        # Every tenth turn creates a session (see turn.sql). Calculate the new total, because an SQL
        # COUNT would read all sessions.
        self._n_sessions += load.count // 10
        return load

    @contextlib.contextmanager
    def steady_turns(self, per_s: int) -> Iterator[list[Turn]]:
        """Runs pgbench during the block. SIGALRM ends it normally, so that it writes its log."""
        flags = {"turn": [*self._turn_flags(), f"--rate={per_s}"], "expire": []}
        turns: list[Turn] = []
        with contextlib.ExitStack() as stack:
            checks = []
            for name in flags:
                script, output = (TURNS / f"{name}.sql").read_text(), self._logs / f"{name}.out"
                command = self._pgbench(name, script, PATIENCE_S, *flags[name])
                checks.append(stack.enter_context(printing(command, output, signal.SIGALRM)))
            yield turns
            time.sleep(CATCHING_UP_S)
            for check in checks:
                check()
        self._take_log("expire")
        turns += self._take_log("turn")
        self._n_sessions += len(turns) // 10

    def log_files(self) -> Iterable[Path]:
        return self._server.directory.glob("pg_wal/0*")

    def pulls(self, directory: Path) -> dict[str, Pull]:
        return {"backup": Pull(self._base_backup_command(directory / "copy"))}

    def turns(self, model: Model) -> Iterator[Round]:
        evict(self._server.directory)
        with self._server.running(model.machines[0].group, f"--{_buffers(model)}"):
            yield from steady_rounds(model, model.machines[:1], self._turns)
