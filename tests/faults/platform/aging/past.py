"""What the archive must restore, and what it must have forgotten."""

import json
import re
import subprocess

from harness import Failure, eventually, require, require_equal

from .passing import DAY, HOUR, seconds_of, text_of

RETENTION_DAYS = 30
THINNED_DAYS = 25  # What a repository with room for eight full backups keeps at least.


class Past:
    """At any time, one user exists. The item `mark` identifies the period."""

    def __init__(self, cluster):
        self._cluster = cluster
        self._client = cluster.client()
        self._periods = []  # The beginning, the end, the mark and the user.
        self._user = None
        self.erasures = []

    async def replace_user(self, n):
        client, former, self._user = self._client, self._user, f"person-{n}"
        body = {"events": [{"type": "name", "data": self._user}], "create": {"user_id": self._user}}
        await client.post(f"sessions/private{n}/events", body)
        if former is None:
            return
        response = await client.delete(f"users/{former}")

        async def finished():
            row = (await client.get(response.headers["location"])).json
            return row["archives_until"] and row

        row = await eventually(finished, f"{former} is erased")
        self.erasures.append({**row, "user": former, "revision": response.revision})

    async def begin_period(self, days):
        mark = len(self._periods)
        begin = seconds_of((await self._client.put("items/mark", mark)).json["updated_at"])
        self._periods.append((begin + 1, begin + days * DAY - HOUR, mark, self._user))

    def skip_period(self):
        """No point of the current period will be restored."""
        self._periods[-1] = (0, 0, *self._periods[-1][2:])

    async def _restore(self, url, seconds):
        """Returns the marks and the users of that time."""
        directory = self._cluster.run.directory
        path = directory / "restored.jsonl"
        source = ["--from", url, "--to-time", text_of(seconds), "--work-dir", directory]
        await self._cluster.command_line("namespace", "export", "default", path, *source)
        text = path.read_text()
        path.unlink()
        rows = map(json.loads, text.splitlines())
        marks = [int(row["value_text"]) for row in rows if row.get("key") == "mark"]
        return marks, set(re.findall(r"person-\d+", text))

    async def check_restores(self, url, most, days=RETENTION_DAYS):
        """Restores the point of `days` ago, and random later ones in at most `most` periods."""
        random, oldest = self._client.random, self._cluster.now() - days * DAY
        periods = [(max(b, oldest), end, *rest) for b, end, *rest in self._periods if end > oldest]
        chosen = random.sample(periods, min(most, len(periods)))
        points = [(random.uniform(begin, end), *rest) for begin, end, *rest in chosen]
        for seconds, mark, user in [(periods[0][0], *periods[0][2:]), *points]:
            found = await self._restore(url, seconds)
            require_equal(found, ([mark], {user}), f"{url} at {text_of(seconds)}")
            self._cluster.run.count("points restored")

    async def check_erasures(self, urls):
        """Every restore begins with a full backup, so none may be older than an expired erasure."""
        now = self._cluster.now()
        last = [row for row in self.erasures if seconds_of(row["archives_until"]) < now][-1]
        await self._cluster.await_archives(
            lambda _, fulls: min(full["revision"] for full in fulls) >= last["revision"],
            f"deleted the backups of {last['user']}",
        )
        for url in urls:
            try:
                await self._restore(url, seconds_of(last["requested_at"]) - 1)
            except subprocess.CalledProcessError as error:
                require("no complete full backup at or before" in error.stderr, error.stderr)
            else:
                raise Failure(f"{url} restores {last['user']} after archives_until")
            self._cluster.run.count("restores of erased users refused")
