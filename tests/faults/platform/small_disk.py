"""A small file system in memory, which only this process and its children see."""

import shutil
import subprocess

import bad_disk
from harness import Skipped

MIB = 1 << 20
_can_mount = bad_disk.make_mounts_private()


class SmallDisk:
    def __init__(self, run, name, mib):
        if not _can_mount:
            raise Skipped("this user cannot mount a file system")
        self.path = run.directory / name
        self.path.mkdir()
        mount = ["mount", "-t", "tmpfs", "-o", f"size={mib}M,mode=700", "none", self.path]
        subprocess.run(mount, check=True)
        run.cleanups.append(lambda: subprocess.run(["umount", "--lazy", self.path], check=True))

    def free_mib(self):
        return shutil.disk_usage(self.path).free // MIB

    def leave(self, mib):
        """Resize the file system, so that this much is free."""
        size = shutil.disk_usage(self.path).used + mib * MIB
        subprocess.run(["mount", "-o", f"remount,size={size}", self.path], check=True)
