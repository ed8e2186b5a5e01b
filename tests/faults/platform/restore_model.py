"""What a restore may and must do, as docs/restore.md and docs/export.md promise it.

The model has no knowledge of how a restore searches. It records each state and each change, in the
order in which they happened in any cluster. A restored state is then judged by the state of its
point, and by the changes that came after that point.
"""

import copy
import dataclasses
from pathlib import Path

from harness import require, require_equal


def item_key_of(session_path):
    return f"@session/{session_path.removeprefix('sessions/')}/thread"


@dataclasses.dataclass
class Namespace:
    owners: dict = dataclasses.field(default_factory=dict)  # Path of a session or item: its user.
    keys: set = dataclasses.field(default_factory=set)  # Idempotency keys with a stored response.
    records: set = dataclasses.field(default_factory=set)  # Numbers of the erasures that it lists.

    def session_items(self):
        """The key and the user of each item that belongs to a session. Every session has one, which
        ends with it, comes back with it, and has its user."""
        paths = (path for path in self.owners if path.startswith("sessions/"))
        return {item_key_of(path): self.owners[path] for path in paths}


@dataclasses.dataclass
class State:
    namespaces: dict
    secrets: dict = dataclasses.field(default_factory=dict)  # Name of a token: hash of its secret.
    keys: set = dataclasses.field(default_factory=set)  # Those of the requests for tokens.

    def contents(self):
        """The part that a client can list."""
        return {name: ns.owners for name, ns in self.namespaces.items()}, self.secrets


@dataclasses.dataclass(eq=False)
class Era:
    """One cluster, from its creation to the next restore or recovery."""

    id: str
    home: Path  # The data directory of its first node.
    parent: Era | None = None  # The cluster from whose archive it was restored.
    is_parent_shared: bool = False  # That archive was in the shared repository.
    has_log: bool = True  # A recovery replaces the log, and a restore only moves it aside.
    n_archived: int = 0  # Its points and changes with a lower number are certainly archived.


@dataclasses.dataclass
class Point:
    number: int
    era: Era
    revision: int
    state: State
    time: str | None = None  # Only some points have a known time.


@dataclasses.dataclass(kw_only=True)
class Change:
    number: int
    era: Era
    key: str | None = None

    @property
    def is_archived(self):
        return self.number < self.era.n_archived


@dataclasses.dataclass(kw_only=True)
class Erasure(Change):
    ns: str
    user: str
    is_retry: bool
    deleted: set


@dataclasses.dataclass(kw_only=True)
class Transfer(Change):
    ns: str
    path: str
    user: str | None


@dataclasses.dataclass(kw_only=True)
class TokenWrite(Change):
    name: str
    revoked: str | None  # The secret that it has made invalid.


@dataclasses.dataclass
class Outcome:
    """What the operator has asked for, and what the command has said."""

    with_erased: bool = False
    with_revoked: bool = False
    said_deleted: set = dataclasses.field(default_factory=set)  # Pairs of namespace and path.
    said_kept: set = dataclasses.field(default_factory=set)


class Model:
    def __init__(self, era):
        self.era = era
        self.state = State({"default": Namespace()})
        self.points = []
        self.changes = []
        self.n_events = 0

    def next_number(self):
        self.n_events += 1
        return self.n_events - 1

    def add_point(self, revision, time=None):
        state = copy.deepcopy(self.state)
        self.points.append(Point(self.next_number(), self.era, revision, state, time))
        return self.points[-1]

    def add_change(self, kind, **fields):
        self.changes.append(kind(number=self.next_number(), era=self.era, **fields))
        return self.changes[-1]

    def point_at(self, cluster_id, revision):
        return [p for p in self.points if p.era.id == cluster_id and p.revision <= revision][-1]

    def after(self, point, kind, ns=None):
        """Without the retries of requests that `point` already contains."""
        if ns is None:
            changes, keys = self.changes, point.state.keys
        else:
            changes = [c for c in self.changes if getattr(c, "ns", None) == ns]
            keys = point.state.namespaces[ns].keys
        later = [c for c in changes if isinstance(c, kind) and c.number > point.number]
        return [change for change in later if change.key not in keys]

    def was_erased_with_new_user(self, point, ns, path, is_visible):
        transfers = [t for t in self.after(point, Transfer, ns) if t.path == path and is_visible(t)]
        return any(
            path in erasure.deleted and is_visible(erasure)
            for transfer in transfers
            for erasure in self.after(point, Erasure, ns)
            if erasure.user == transfer.user and erasure.number > transfer.number
        )

    # --- Restores of a cluster ---

    def _judge_object(self, point, ns, path, is_present, outcome, is_visible):
        owner = point.state.namespaces[ns].owners[path]
        erasures = self.after(point, Erasure, ns)
        of_owner = [erasure for erasure in erasures if erasure.user == owner]
        if outcome.with_erased:
            require(is_present, f"{ns}/{path} is gone in spite of --with-erased")
        elif is_present:
            missed = [e for e in of_owner if is_visible(e) and not e.is_retry]
            require(not missed, f"{ns}/{path} of the erased user {owner} is back")
            if self.was_erased_with_new_user(point, ns, path, is_visible):
                require((ns, path) in outcome.said_kept, f"the erased {ns}/{path} is back unnamed")
        else:
            require(of_owner, f"{ns}/{path} is gone, but {owner} was not erased since")
            transfers = [t for t in self.after(point, Transfer, ns) if t.path == path]
            if any(t.user != owner and is_visible(t) for t in transfers):
                is_known = (ns, path) in outcome.said_deleted
                was_erased = any(path in erasure.deleted for erasure in erasures)
                require(is_known or was_erased, f"the transferred {ns}/{path} is gone unnamed")

    def _judge_token(self, point, name, is_valid, outcome, is_visible):
        writes = [write for write in self.after(point, TokenWrite) if write.name == name]
        if is_valid and not outcome.with_revoked:
            secret = point.state.secrets[name]
            missed = [write for write in writes if write.revoked == secret and is_visible(write)]
            require(not missed, f"the revoked token {name} is back")
        elif not is_valid:
            require(writes and not outcome.with_revoked, f"the token {name} is gone")

    def restore_cluster(self, point, contents, outcome, is_visible):
        """Judge `contents`, and continue with them. `is_visible(change)` is false for a change
        that the manual says the restore cannot find."""
        owners, secrets = contents
        state = copy.deepcopy(point.state)
        require_equal(sorted(owners), sorted(state.namespaces), "the namespaces")
        for name, ns in state.namespaces.items():
            require(owners[name].items() <= ns.owners.items(), f"{name} has foreign data")
            for path in ns.owners:
                self._judge_object(point, name, path, path in owners[name], outcome, is_visible)
            ns.owners = owners[name]
            if not outcome.with_erased:
                ns.records |= {e.number for e in self.after(point, Erasure, name) if is_visible(e)}
        require(secrets.items() <= state.secrets.items(), "a token has a foreign secret")
        for name in state.secrets:
            self._judge_token(point, name, name in secrets, outcome, is_visible)
        state.secrets = secrets
        self.state = state

    # --- Restores of a namespace ---

    def erased_among(self, point, ns, paths, is_visible):
        """The `paths` that must not be restored without --with-erased."""
        records = self.state.namespaces.get(ns, Namespace()).records
        users = {
            erasure.user
            for erasure in self.after(point, Erasure, ns)
            if not erasure.is_retry and (erasure.number in records or is_visible(erasure))
        }
        return [
            path
            for path in paths
            if point.state.namespaces[ns].owners[path] in users
            or self.was_erased_with_new_user(point, ns, path, is_visible)
        ]

    def has_erasures_after(self, point):
        return any(isinstance(c, Erasure) and c.number > point.number for c in self.changes)
