"""The keys and values of the store's items, which the TypeScript client shares."""

from collections.abc import Sequence
from urllib.parse import unquote

from langgraph.store.base import Item

from .. import InvalidArgument, ItemRow
from .. import _checks as check
from ._layout import segment_of

ROOT = "lg-store/"
LONGEST_KEY = 384

Namespace = tuple[str, ...]

_check_name = check.rule(lambda name: isinstance(name, str), "a string")


def check_labels(labels: Sequence[str], name: str) -> None:
    if not isinstance(labels, tuple | list):
        raise InvalidArgument(name, 'must be a tuple of strings, such as ("memories",)')
    check.list_of(_check_name, least=0)(labels, name)


def _check_length(key: str) -> str:
    if len(key) > LONGEST_KEY:
        problem = f"needs an item key of {len(key)} bytes, but the limit is {LONGEST_KEY}"
        raise InvalidArgument("namespace", f"{problem}; use fewer or shorter labels")
    return key


def prefix_of(namespace: Namespace) -> str:
    """The prefix of the memories in and below a namespace."""
    check_labels(namespace, "namespace")
    return _check_length(ROOT + "".join(segment_of(label) + "/" for label in namespace))


def key_of(namespace: Namespace, key: str) -> str:
    _check_name(key, "key")
    return _check_length(prefix_of(namespace) + "!" + segment_of(key))


def siblings_of(key: str) -> str:
    """The prefix of the memories that have exactly the same namespace as this item."""
    return key.rpartition("/")[0] + "/!"


def behind_siblings_of(key: str) -> str:
    """A bound between the keys of this item's namespace and those of the next."""
    siblings = siblings_of(key)
    # The character after "!" precedes every label. A foreign item has no siblings.
    return siblings[:-1] + '"' if key.startswith(siblings) else key


def _label_of(segment: str) -> str:
    if not segment.startswith("@"):
        return segment
    return unquote(segment[1:].replace(":", "%"), errors="surrogatepass")


def labels_of(key: str) -> Namespace | None:
    """The namespace in an item's key, or None if a label is hashed."""
    segments = key.split("/")[1:-1]
    if any(segment.startswith(("~", "@@")) for segment in segments):
        return None
    return tuple(map(_label_of, segments))


def memory_of[Memory: Item](kind: type[Memory], row: ItemRow) -> Memory:
    match row.value:
        case {"namespace": list(labels), "key": str(key), "value": value}:
            times = {"created_at": row.created_at, "updated_at": row.updated_at}
            return kind(namespace=tuple(labels), key=key, value=value, **times)
    problem = f"was not written by HoldfastStore; move it out of {ROOT}"
    raise ValueError(f'the item "{row.key}" {problem}')
