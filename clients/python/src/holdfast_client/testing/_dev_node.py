"""Runs one holdfastd for all tests of a process. The node exits even if the process is killed."""

import atexit
import subprocess
import tempfile
import threading

from .._settings import variable


def _failure(program: str, cause: object) -> RuntimeError:
    return RuntimeError(
        f'could not start "{program} --dev": {cause}\n'
        "Put holdfastd 0.8 or later in PATH or its path in HOLDFASTD, "
        "or set HOLDFAST_TEST_ENDPOINTS to a running node."
    )


def _stop(process: subprocess.Popen[str]) -> None:
    with process:
        process.terminate()  # Closing stdin is not enough if a forked child also holds the pipe.


class DevNode:
    def __init__(self) -> None:
        self._mutex = threading.Lock()
        self._process: subprocess.Popen[str] | None = None
        self._url = ""

    def url(self) -> str:
        """Returns the node's URL, and starts the node first if it is not running."""
        with self._mutex:
            if self._process is None or self._process.poll() is not None:
                self._start(variable("HOLDFASTD") or "holdfastd")
            return self._url

    def _start(self, program: str) -> None:
        with tempfile.TemporaryFile() as log:
            try:
                process = subprocess.Popen(
                    [program, "--dev", "--stop-on-eof"],
                    stdin=subprocess.PIPE,
                    stdout=subprocess.PIPE,
                    stderr=log,
                    text=True,
                    # The node then survives a kill of the runner's process group, and can clean up.
                    start_new_session=True,
                )
            except OSError as error:
                raise _failure(program, error.strerror) from None
            atexit.register(_stop, process)
            assert process.stdout is not None
            if not (url := process.stdout.readline().strip()):
                process.communicate()
                log.seek(0)
                cause = log.read().decode(errors="replace").strip()
                raise _failure(program, cause or f"it ended with {process.returncode}")
        self._process, self._url = process, url
