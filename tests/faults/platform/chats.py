"""Long chats: a user asks, a worker drafts and answers, the user rewinds, and pages follow."""

import asyncio
import hashlib
import json

from answers import Follower, draft, words_of
from client import Client, operation
from harness import require_equal
from tenants import Tenant
from workers import keep_worker

TURNS = 100
LONG_CHATS = f"chats with {TURNS} drafted answers"


async def _answer(job):
    event_id = f"{job.id}.answer"
    if await draft(job.client, job.task["session_id"], event_id, job.fence):
        await job.maybe_die(0.01)
        data = {"text": "".join(words_of(event_id)), "epoch": job.epoch}
        await job.commit(job.append(event_id, data), job.end("complete"))


def _digest(log):
    return hashlib.sha256(json.dumps(log).encode()).digest()


class Chats(Tenant):
    namespace = "chats"
    actors = 2
    required = (
        LONG_CHATS,
        "rewinds",
        "followers found equal to the log",
        "frames of followers: draft",
        "frames of followers: rewind",
        "frames of followers: task",
        "streams continued on another node",
    )

    async def prepare(self):
        await super().prepare()
        await self.admit_users()
        self._digests = {}
        for n in range(2):
            self.run.spawn(keep_worker(self.client(f"assistant{n}"), "assistant", _answer))

    async def round(self, name):
        app = self.client(name)
        token = await self.user_token(name)
        await app.put(f"sessions/{name}", {"user_id": name})
        pages = [Client(self.cluster, f"{name}-page{n}", self.namespace, token) for n in range(2)]
        followers = [Follower(page, name) for page in pages]
        expected = []  # The id and data of each event.
        for turn in range(TURNS):
            if self.run.stopping:
                break
            expected += await self._ask(app, name, f"{name}.{turn}")
            if app.random.random() < 0.06:
                await self._rewind(app, name, expected, followers)
        else:
            self.run.count(LONG_CHATS)
        log = await self._read_log(app, name, expected)
        for follower in followers:
            await follower.require_log(log)
            follower.close()
        self._digests[name] = _digest(log)

    async def _ask(self, app, session, task_id):
        """One turn. Return the two events that it must have appended."""
        text = "?" * app.random.choice([20, 200, 2000, 20000])
        question = {"id": f"{task_id}.question", "type": "question", "data": text}
        task = {"id": task_id, "agent_id": "assistant", "session_id": session, "user_id": session}
        await app.transact(
            operation("POST", f"sessions/{session}/events", {"events": [question]}),
            operation("POST", "tasks", {"tasks": [{**task, "max_attempts": 100, "backoff_ms": 1}]}),
        )
        row = await app.wait_for_task(task_id)
        require_equal(row["status"], "succeeded", f"the task {task_id}")
        self.run.count("drafted answers")
        answer_id = f"{task_id}.answer"
        answer = {"text": "".join(words_of(answer_id)), "epoch": row["epoch"]}
        return [(question["id"], text), (answer_id, answer)]

    async def _read_log(self, app, session, expected):
        log = await app.list(f"sessions/{session}/events")
        require_equal([(e["id"], e["data"]) for e in log], expected, f"the log of {session}")
        return log

    async def _rewind(self, app, session, expected, followers):
        log = await self._read_log(app, session, expected)
        if app.random.random() < 0.5:  # Otherwise the rewind races with the followers.
            await asyncio.gather(*(follower.require_log(log) for follower in followers))
        kept = max(len(log) - app.random.randint(1, 6), 0)
        after_seq = log[kept - 1]["seq"] if kept else 0
        response = await app.delete(f"sessions/{session}/events?after_seq={after_seq}")
        require_equal(response.json["deleted"], len(log) - kept, f"events rewound in {session}")
        del expected[kept:]
        self.run.count("rewinds")

    async def verify(self):
        reader = self.client("chats-reader")
        for session, digest in self._digests.items():
            log = await reader.list(f"sessions/{session}/events")
            require_equal(_digest(log), digest, f"the digest of {session} at the end")
