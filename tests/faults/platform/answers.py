"""Both sides of docs/streams.md: a writer that drafts an answer, and a page that follows it."""

from harness import require, require_equal, settle

WORDS = 6


def words_of(event_id):
    """The parts of an answer. They depend on its id alone, so a follower can check each draft."""
    return [f"{event_id}:{n} é " for n in range(WORDS)]


async def draft(client, session, event_id, headers=None):
    """Send the parts of an answer, half of them at a time. Return False if the writer is fenced."""
    words = words_of(event_id)
    sent = 0
    while sent < len(words):
        body = {"from": sent, "parts": words[sent : sent + WORDS // 2]}
        path = f"sessions/{session}/drafts/{event_id}"
        response = await client.post(path, body, headers, expect=(200, 409))
        if response.problem == "fenced":
            return False
        require(response.problem in (None, "draft-conflict"), f"{path}: got {response}")
        sent = response.json["parts"]
    return True


class Follower:
    """Keeps the events and drafts of a session, and checks each frame when it arrives."""

    def __init__(self, client, session):
        self._client = client
        self._events = []
        self._ids = set()
        self._drafts = {}
        path = f"sessions/{session}/events"
        self._task = client.run.spawn(client.follow(path, self._drafts.clear, self._on_frame))

    def _on_frame(self, frame):
        if frame.event == "message":
            self._on_event(frame.data)
        elif frame.event == "rewind":
            while self._events and self._events[-1]["seq"] > frame.data["after_seq"]:
                self._ids.remove(self._events.pop()["id"])
        elif frame.event == "draft":
            self._on_draft(frame.data)
        self._client.run.count(f"frames of followers: {frame.event}")

    def _on_event(self, event):
        is_next = not self._events or self._events[-1]["seq"] < event["seq"]
        require(is_next, f"{self._client.name} got {event} after {self._events[-1:]}")
        require(event["id"] not in self._ids, f"{self._client.name} got {event} twice")
        self._events.append(event)
        self._ids.add(event["id"])
        self._drafts.pop(event["id"], None)

    def _on_draft(self, frame):
        what = f"{self._client.name} got the draft {frame}"
        parts = self._drafts.get(frame["id"], [])
        require(frame["id"] not in self._ids, f"{what} after its event")
        require(frame["from"] <= len(parts), f"{what}, but has only {parts}")
        parts = self._drafts[frame["id"]] = parts[: frame["from"]] + frame["parts"]
        require_equal(parts, words_of(frame["id"])[: len(parts)], what)

    async def require_log(self, log):
        """Wait until the follower has exactly these events. Nobody may write meanwhile."""
        await settle(lambda: self._events == log)
        require_equal(self._events, log, f"the events of {self._client.name}")
        self._client.run.count("followers found equal to the log")

    def close(self):
        self._task.cancel()
