"""Limits the CPU time of processes with SIGSTOP and SIGCONT, which needs no root.

usage: throttle.py SHARE_OF_A_CORE PID...

Prints "ready" as JSON. When its standard input ends, it lets the processes run again, and prints
the share of a core that each has used.
"""

import json
import os
import select
import signal
import sys
import time
from contextlib import ExitStack

INTERVAL_S = 0.01
SAVED_S = 0.2  # A process may save up its unused CPU share for at most this long.


class Process:
    def __init__(self, pid: int, share: float) -> None:
        self._pid = pid  # If the process ends, limit() raises long before its pid is reused.
        self._clock = (~pid << 3) | 2  # The process's CPU clock id, as in clock_getcpuclockid().
        self._share = share
        self._credit = 0.0
        self._is_stopped = False
        self._first = self._last = self._read_clocks()

    def _read_clocks(self) -> tuple[float, float]:
        return time.monotonic(), time.clock_gettime(self._clock)

    def limit(self) -> None:
        then, used_then = self._last
        now, used = self._last = self._read_clocks()
        earned = self._share * (now - then) - (used - used_then)
        self._credit = min(self._credit + earned, self._share * SAVED_S)
        if self._credit >= 0:
            self.resume()
        elif not self._is_stopped:
            self._is_stopped = True
            os.kill(self._pid, signal.SIGSTOP)

    def resume(self) -> None:
        if self._is_stopped:
            os.kill(self._pid, signal.SIGCONT)
            self._is_stopped = False

    def used_share(self) -> float:
        return (self._last[1] - self._first[1]) / (self._last[0] - self._first[0])


def main(share: float, pids: list[int]) -> None:
    processes = [Process(pid, share) for pid in pids]
    for number in signal.SIGHUP, signal.SIGINT, signal.SIGTERM:
        signal.signal(number, lambda *_: sys.exit(1))
    with ExitStack() as cleanup:
        for process in processes:
            cleanup.callback(process.resume)
        print(json.dumps("ready"), flush=True)
        has_ended = False
        while not has_ended:
            has_ended = bool(select.select([sys.stdin], [], [], INTERVAL_S)[0])
            for process in processes:
                process.limit()
    print(json.dumps([process.used_share() for process in processes]))


if __name__ == "__main__":
    main(float(sys.argv[1]), [int(pid) for pid in sys.argv[2:]])
