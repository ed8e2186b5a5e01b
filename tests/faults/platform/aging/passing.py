"""A cluster in which time passes on demand, for all clocks of its nodes and its command line."""

import mmap
import struct
import time
from datetime import UTC, datetime

from client import Client
from cluster import Cluster
from harness import PATIENCE_S, eventually

HOUR, DAY = 3600, 86400
# An archiver that sees a jump before the cluster's time has followed skips that day's test restore.
# If the test is only late, it is harmless to continue without it.
TEST_BEGINS_S = 2
X509_V_FLAG_NO_CHECK_TIME = 0x200000


def seconds_of(text):
    return datetime.fromisoformat(text).timestamp() if text else 0


def text_of(seconds):
    return datetime.fromtimestamp(seconds, UTC).isoformat(timespec="milliseconds")[:-6] + "Z"


class AgingCluster(Cluster):
    def __init__(self, run, build, heaps=16, **options):
        super().__init__(run, build, **options)
        path = self.directory / "clock"
        path.write_bytes(struct.pack("qqq", 0, 0, 0))
        with path.open("r+b") as file:
            self._clock = memoryview(mmap.mmap(file.fileno(), 0)).cast("q")
        self.notice_within(100)
        self._environment = [
            f"HOLDFAST_TEST_CLOCK={path}",
            "AWS_SECRET_ACCESS_KEY=unchecked",
            "AWS_EC2_METADATA_DISABLED=true",
            f"MALLOC_ARENA_MAX={heaps}",  # By default, glibc allows 8 for each core.
        ]

    def notice_within(self, ms):
        """Waiting threads wake up so often, to notice that time has passed."""
        self._clock[2] = ms * 10**6

    def now(self):
        return time.time() + self._clock[0]

    def let_pass(self, seconds):
        self._clock[0] += seconds
        self.run.record(f"it is {text_of(self.now())}")

    def _as(self, name, *libraries):
        libraries = "passing_time", "clock_shift", *libraries
        preload = " ".join(f"{self.build}/tests/lib/faults/{each}.so" for each in libraries)
        return ["env", f"LD_PRELOAD={preload}", *self._environment, f"AWS_ACCESS_KEY_ID={name}"]

    def wrapper(self, node):
        return self._as(node.name)

    def deadly_wrapper(self, node, step):
        """The node is killed before that step, as tests/lib/faults/die_at_step.c counts them."""
        return [*self._as(node.name, "die_at_step"), f"HOLDFAST_TEST_STEP={step}"]

    def cli(self, *words, wrapper=()):
        return super().cli(*words, wrapper=[*wrapper, *self._as("cli")])

    def new_node(self, name):
        node = super().new_node(name)
        if node.tls:  # This process has the machine's date.
            node.tls.verify_flags |= X509_V_FLAG_NO_CHECK_TIME
        return node

    def client(self, namespace="default"):
        """It abandons no request, which could otherwise outlive its idempotency key."""
        return Client(self, "aging", namespace, self.token, attempt_s=PATIENCE_S)

    async def _repeat_interrupted_backup(self, node, error):
        """After a failure, a node pauses for as long as the attempt took, including any jump."""
        if "full backup failed" in error and "timed out" in error:
            await self.command_line("-e", node.directory, "-t", f"{PATIENCE_S}s", "archive", "now")

    async def await_archives(self, condition, what):
        """Waits until no archiver is busy, and `condition(repository, fulls)` holds for writers."""
        for node in self.nodes:

            async def holds(node=node):
                view = (await self.client().get("/v1/archives", node=node)).json
                for each in view["repositories"]:
                    fulls = [full for full in view["items"] if full["repository"] == each["url"]]
                    writes = each["local"] or each["archived_by"] in (node.name, None)
                    is_busy = each["activity"] not in ("idle", "standby", "failing")
                    if is_busy or (writes and not condition(each, fulls)):
                        self.run.record(f"{node.name} has {each}")
                        await self._repeat_interrupted_backup(node, each["error"] or "")
                        return False
                return True

            await eventually(holds, f"{node.name} has {what}", 0.1)

    async def let_days_pass(self, days, passed_s=0):
        """Waits for each repository's daily jobs. Returns a revision of the new day."""
        for node in self.nodes:  # One that is a day behind gets a gap in its archive.
            await self.client().get("items/awake", expect=(200, 404), node=node)
        await self.await_archives(lambda *_: True, "finished its jobs")
        since = self.now() + HOUR
        self.let_pass(days * DAY - passed_s)
        response = await self.client().put("items/awake", True)

        def is_done(repository, fulls):
            newest = max((seconds_of(full["created_at"]) for full in fulls), default=0)
            is_tested = seconds_of(repository["verified_at"]) > since
            return newest > since and (is_tested or self.now() > newest + TEST_BEGINS_S)

        await self.await_archives(is_done, "made the daily full backup")
        return response.revision
