"""A PostgreSQL server of the newest installed version, on loopback."""

import os
import shutil
import subprocess
from contextlib import AbstractContextManager
from pathlib import Path

from .cgroups import Group
from .programs import Command, Failed, command_line, run, serving


def program(name: str) -> Command:
    """Returns the command for a PostgreSQL program. It drops root, which PostgreSQL refuses."""
    paths = list(Path("/usr/lib/postgresql").glob(f"*/bin/{name}"))
    if not paths:
        raise Failed(f"{name} is not installed (apt-get install postgresql)")
    user = ["--reuid=postgres", "--regid=postgres", "--clear-groups"] if os.getuid() == 0 else []
    return ["setpriv", *user, "--pdeathsig=KILL", max(paths, key=lambda path: float(path.parts[4]))]


class PostgresServer:
    def __init__(self, directory: Path, port: int) -> None:
        self.directory = directory
        self.url = f"postgres://bench@127.0.0.1:{port}/postgres"
        self._port = port

    def create_parent(self) -> None:
        """Create the parent of the data directory, for the server's user."""
        home = self.directory.parent
        home.mkdir()
        if os.getuid() == 0:
            home.parent.chmod(0o711)
            shutil.chown(home, "postgres")

    def create(self) -> None:
        """Create the data directory and its parent."""
        self.create_parent()
        flags = ["-U", "bench", "-A", "trust", "-E", "UTF8", "--locale=C", "--data-checksums"]
        run([*program("initdb"), "-D", self.directory, "--no-sync", *flags])

    def _is_ready(self) -> bool:
        probe = command_line([*program("pg_isready"), "-q", "-d", self.url])
        return subprocess.run(probe, cwd="/").returncode == 0

    def running(self, group: Group | None = None, *settings: str) -> AbstractContextManager[None]:
        address: Command = ["-h", "127.0.0.1", "-p", self._port, "-k", ""]
        command = [*program("postgres"), "-D", self.directory, *address, *settings]
        return serving(command, group, self.directory.with_suffix(".log"), self._is_ready)

    def psql(self, sql: str) -> Command:
        return [*program("psql"), "-XAtq", "-d", self.url, "-c", sql]

    def ask(self, sql: str) -> str:
        return run(self.psql(sql)).strip()
