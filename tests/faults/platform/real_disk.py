"""A small ext4 on a loop device, whose power can be cut. See bad_disk.make_mounts_private()."""

import fcntl
import os
import shutil
import struct
import subprocess

_SHUTDOWN, _WITHOUT_FLUSH = 0x8004587D, 2  # EXT4_IOC_SHUTDOWN, EXT4_GOING_FLAGS_NOLOGFLUSH


class RealDisk:
    def __init__(self, run, path, megabytes=400):
        self.path = path
        self._image = path.with_suffix(".ext4")
        path.mkdir()
        subprocess.run(["mkfs.ext4", "-q", "-m0", self._image, f"{megabytes}M"], check=True)
        self._mount()
        run.cleanups.append(lambda: subprocess.run(["umount", "--lazy", path], check=True))

    def _mount(self):
        subprocess.run(["mount", "-o", "loop,noauto_da_alloc", self._image, self.path], check=True)

    def load(self, source):
        """Replace the contents with those of the directory `source`, durably."""
        for path in self.path.iterdir():
            if path.name != "lost+found":
                shutil.rmtree(path) if path.is_dir() else path.unlink()
        subprocess.run(["cp", "-aT", "--sparse=always", source, self.path], check=True)
        subprocess.run(["sync", "--file-system", self.path], check=True)

    def cut_power(self):
        """Everything that was not synced is lost."""
        fd = os.open(self.path, os.O_RDONLY)
        fcntl.ioctl(fd, _SHUTDOWN, struct.pack("I", _WITHOUT_FLUSH))
        os.close(fd)
        subprocess.run(["umount", self.path], check=True)
        self._mount()

    def fill(self, free_bytes):
        """Returns the file that takes all other space."""
        filler = self.path / "filler"
        size = shutil.disk_usage(self.path).free - free_bytes
        subprocess.run(["fallocate", "-l", str(size), filler], capture_output=True)  # Or all.
        return filler
