"""Durable steps, and waits whose signals race with each other and with the deadline."""

import asyncio

from client import operation
from harness import require, require_equal
from jobs import RETRIES, Jobs

PLAN = ("step-1", "step-2", "step-3", "approval", "step-4", "step-5")


def _log(session, kind, data):
    """The event has no id, so only its transaction can keep it from being stored twice."""
    body = {"events": [{"type": kind, "data": data}]}
    return operation("POST", f"sessions/{session}/events", body)


class Steps(Jobs):
    namespace = "steps"
    actors = 2
    required = ("steps replayed", "waits ended by a signal", "waits timed out")

    async def work(self, job):
        path = f"tasks/{job.id}/steps?values=true"
        records = {row["name"]: row for row in await job.client.list(path)}
        for name in PLAN:
            if name in records and records[name]["status"] != "waiting":
                self.run.count("steps replayed")
            elif name == "approval":
                body = {"epoch": job.epoch, "name": name, "timeout_ms": job.task["payload"]}
                await self._send(job, f"tasks/{job.id}/suspend", body)
                return
            else:
                await job.maybe_die(0.05)
                ops = [job.end("steps", name=name), _log(job.id, "step", name)]
                if not await self._send(job, "transactions", {"ops": ops}):
                    return
        await job.commit(job.end("complete", result=records["approval"]["value"]))

    async def _send(self, job, path, body):
        """Repeat a write without a key. Return whether the job may continue."""
        response = await job.client.post(path, body, {"Idempotency-Key": None}, expect=(200, 409))
        require(response.problem in (None, "step-exists", "fenced"), f"{path}: got {response}")
        return response.problem != "fenced"

    async def _approve(self, name, approver):
        client = self.client(f"{name}-{approver}")
        await asyncio.sleep(client.random.uniform(0, 1.5))
        signal = operation("POST", f"tasks/{name}/signal", {"name": "approval", "value": approver})
        response = await client.transact(signal, _log(name, "yes", approver), expect=(200, 409))
        refusals = "signal-exists", "wait-expired", "task-finished"
        require(response.problem in (None, *refusals), f"a signal to {name} got {response}")
        return approver if response.status == 200 else None

    async def round(self, name):
        client = self.client(name)
        timeout_ms, approvers = client.random.choice([(50, ""), (500, "ab"), (10**9, "ab")])
        task = {"id": name, "agent_id": "worker", "session_id": name, "payload": timeout_ms}
        await client.put(f"sessions/{name}")
        await client.post("tasks", {"tasks": [task | RETRIES]})
        answers = await asyncio.gather(*(self._approve(name, who) for who in approvers))
        row = await client.wait_for_task(name)
        events = await client.list(f"sessions/{name}/events")

        def logged(kind):
            return [event["data"] for event in events if event["type"] == kind]

        counted = [row["result"]] if row["result"] else []
        require_equal((row["status"], row["steps"]), ("succeeded", len(PLAN)), f"the task {name}")
        require_equal(logged("step"), [n for n in PLAN if n != "approval"], f"steps of {name}")
        require_equal([who for who in answers if who], counted, f"accepted signals of {name}")
        require_equal(logged("yes"), counted, f"logged approvals of {name}")
        self.run.count("waits ended by a signal" if counted else "waits timed out")
