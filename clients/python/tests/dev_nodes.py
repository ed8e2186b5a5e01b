"""Runs holdfastd --dev for tests."""

import os
import subprocess
from contextlib import ExitStack
from pathlib import Path

from cluster import DAEMON, PATIENCE_S
from holdfast_client import Holdfast


class DevNode(subprocess.Popen):
    def client(self):
        """Waits for the URL."""
        self.url = self.stdout.readline().strip()
        assert self.url, self.stderr.read()
        return Holdfast(self.url, namespace="default", deadline_ms=PATIENCE_S * 1000)

    def child(self):
        """The id of the process that the supervisor has started."""
        for path in Path("/proc").glob("[0-9]*/status"):
            try:
                if f"\nPPid:\t{self.pid}\n" in path.read_text(errors="replace"):
                    return int(path.parent.name)
            except FileNotFoundError, ProcessLookupError:
                continue  # Another process has just ended.
        raise AssertionError("the node is not running")

    def end(self):
        """Waits until both processes have ended. Returns the exit status and the log."""
        self.wait(PATIENCE_S)
        return self.returncode, self.stderr.read()


class DevNodes(ExitStack):
    def __init__(self, directory):
        super().__init__()
        self.directory = directory

    def start(self, *flags, wrapper=("env", "--default-signal"), **variables):
        node = DevNode(
            [*wrapper, DAEMON, "--dev", "--stop-on-eof", *flags],
            env=os.environ | {"TMPDIR": self.directory} | variables,
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
            stderr=subprocess.PIPE,
            text=True,
            start_new_session=True,
        )
        return self.enter_context(node)

    def directories(self):
        return set(self.directory.glob("holdfast-dev-*"))
