"""Checks that a 2xx response really came from a node, and for the request that was sent.

A load balancer can send a 2xx by itself, and a proxy can change the request.
"""

import re
from collections.abc import Mapping
from typing import Any
from urllib.parse import unquote

from ._rows import Reply

# A node's JSON response below /v1/namespaces has at least one of these members. Item values and
# exports are the exceptions.
MEMBERS = {"revision", "items", "results", "tasks", "epoch", "last_seq", "seq", "parts", "more"}
MEMBERS |= {"deleted", "next_batch"}
ITEM = re.compile(r"/v1/namespaces/[^/]+/items/(.+)")
CREATABLE = re.compile(r"/v1/namespaces/[^/]+/(items|sessions|schedules)/")
WITHOUT_BODY = re.compile(r"DELETE |POST .*/(touch|release)$|POST /v1/namespaces/[^/]+/items/")


class ItemsReply(Reply):
    """A response to `read_items`.

    A GET of an item returns this if a gateway stripped its headers, and the item was read again.
    """


def is_from_node(
    method: str, path: str, status: int, headers: Mapping[str, str], body: Any
) -> bool:
    """Whether a node sent the response. Checks the body if a proxy has stripped the headers."""
    content_type = headers.get("content-type", "")
    # HTML for an API path comes from some other web server.
    if content_type.startswith("text/html"):
        return not path.startswith("/v1/")
    if "holdfast-revision" in headers or method == "HEAD" or not path.startswith("/v1/namespaces/"):
        return True
    if method == "GET" and ITEM.match(path):
        return bool(re.fullmatch(r'(W/)?"\d+(-\w+)?"', headers.get("etag", "")))
    if body is None:
        return status == 204 and bool(WITHOUT_BODY.match(f"{method} {path}"))
    if method == "GET" and path.endswith("/export"):
        return not content_type.startswith("text/")
    return isinstance(body, dict) and not MEMBERS.isdisjoint(body)


def may_be_value(headers: Mapping[str, str], body: bytes) -> bool:
    """Whether the response may be an item's value whose Holdfast headers a gateway has stripped."""
    kind = headers.get("content-type")
    return "holdfast-revision" not in headers and (
        kind.startswith("application/") if kind else not body
    )


def names_item(body: Any, key: str) -> bool:
    """Whether this is a node's response to `read_items` for that key."""
    match body:
        case {"items": [{"key": named}]} | {"items": [], "missing": [named]}:
            return bool(named == key)
    return False


def change_in(method: str, path: str, is_create_only: bool, status: int, body: Any) -> str | None:
    """Describes how a proxy altered an executed write, if the response reveals it; else None."""
    if method == "PUT" and is_create_only and status == 200 and CREATABLE.match(path):
        return (
            "the write has replaced what existed, because a proxy has removed its header "
            "If-None-Match"
        )
    if method != "GET" and isinstance(body, dict) and (asked := ITEM.match(path)):
        key = body.get("key")
        if isinstance(key, str) and key != unquote(asked[1]):
            return f"the node has written the key {key!r}, because a proxy has changed the path"
    return None
