"""A data directory with a byte that cannot be read, on tests/lib/faults/powercut_fs."""

import ctypes
import subprocess
from pathlib import Path

from harness import eventually, require

_CLONE_NEWNS = 0x20000


def program(build):
    return build / "tests/lib/faults/powercut_fs"


def make_mounts_private():
    """Give this process mounts of its own. Call it before any thread starts. False: it cannot."""
    return (
        ctypes.CDLL(None).unshare(_CLONE_NEWNS) == 0
        and subprocess.run(["mount", "--make-rprivate", "/"]).returncode == 0
    )


def prepare(build):
    """The same, if this machine can also have a BadDisk."""
    return program(build).exists() and Path("/dev/fuse").exists() and make_mounts_private()


class BadDisk:
    def __init__(self, run, build, path, offset, directory):
        """`path` is a file below `directory`, whose node is stopped."""
        self._directory = directory
        self._backing = directory.with_suffix(".disk")
        self._backing.with_suffix(".disk.bad").write_text(f"{path.stat().st_ino} {offset}")
        directory.rename(self._backing)
        directory.mkdir()
        self._process = subprocess.Popen([program(build), self._backing, directory, "1"])
        run.cleanups.append(self.close)

    async def wait_mounted(self):
        async def is_mounted():
            require(self._process.poll() is None, "powercut_fs has exited")
            return self._directory.is_mount()

        await eventually(is_mounted, "the disk is mounted")

    def close(self):
        """As a power cut. The files move back to a good disk."""
        if self._process is not None:
            self._process.kill()
            self._process.wait()
            self._process = None
            subprocess.run(["umount", "--lazy", self._directory], check=True)
            self._backing.replace(self._directory)
