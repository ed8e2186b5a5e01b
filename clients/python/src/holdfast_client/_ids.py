import hashlib
import os
import re
import time

from ._errors import InvalidArgument

LONGEST_ID = 128
LONGEST_SCHEDULE_ID = 100

_ID = re.compile(r"[\w.:@-]{1,128}", re.ASCII)


def is_id(text: object) -> bool:
    is_text = isinstance(text, str) and _ID.fullmatch(text)
    return bool(is_text) and text not in (".", "..")


def safe_id(id: str) -> str:
    """Maps any string to an id that the API accepts, and different strings to different ids.

    A valid id stays as it is, unless it begins with `@`. `auth0|123` becomes `@auth0:7C123`.
    """
    if not isinstance(id, str):
        raise InvalidArgument("id", "must be a string")
    if is_id(id) and not id.startswith("@"):
        return id
    data = id.encode("utf-8", "surrogatepass")
    escaped = b"@" + re.sub(rb"[^\w.-]", lambda found: b":%02X" % found[0][0], data[:LONGEST_ID])
    if len(escaped) <= LONGEST_ID:
        return escaped.decode()
    return hashed_id(data)


def hashed_id(data: bytes) -> str:
    return "@@" + hashlib.sha256(data).hexdigest()


def new_id() -> str:
    """Returns a UUIDv7. It begins with the time, so nodes store new keys next to each other."""
    data = bytearray((time.time_ns() // 1_000_000).to_bytes(6) + os.urandom(10))
    data[6] = data[6] & 0x0F | 0x70
    data[8] = data[8] & 0x3F | 0x80
    digits = data.hex()
    return f"{digits[:8]}-{digits[8:12]}-{digits[12:16]}-{digits[16:20]}-{digits[20:]}"
