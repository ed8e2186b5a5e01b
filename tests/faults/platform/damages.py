"""What a bad disk does to the files of a data directory.

Each function damages bytes that are in use, because most of a file's bytes are not. It returns a
description, or None if the file offers nothing to damage in that way.
"""

import os
import re
import shutil
import struct

PAGE = 4096
_HEADER = 16
_NO_PAGE = 2**64 - 1
_BRANCH, _OVERFLOWS, _SUBTREE = 1, 1, 2
_ROOT = 40  # In LMDB's record of a tree, which has 48 bytes.


def _tree_pages(data, number):
    """The pages of an LMDB tree, with those of its subtrees and large values."""
    if number == _NO_PAGE:
        return
    yield number
    page = data[number * PAGE : (number + 1) * PAGE]
    kind, lower = struct.unpack_from("<HH", page, 10)
    for at in struct.unpack_from(f"<{(lower - _HEADER) // 2}H", page, _HEADER):
        size, flags, key_size = struct.unpack_from("<IHH", page, at)
        value = at + 8 + key_size
        if kind & _BRANCH:
            yield from _tree_pages(data, size)
        elif flags & _SUBTREE:
            yield from _tree_pages(data, struct.unpack_from("<Q", page, value + _ROOT)[0])
        elif flags & _OVERFLOWS:
            (first,) = struct.unpack_from("<Q", page, value)
            yield from range(first, first + (_HEADER + size - 1) // PAGE + 1)


def _commit(path, meta):
    return struct.unpack_from("<Q", _read(path, meta), 144)[0]


def last_commit(path):
    return max(_commit(path, meta) for meta in (0, PAGE))


def add_unused_pages(path, size):
    """Make a state file this large, without the time that its data would take."""
    meta = max((0, PAGE), key=lambda at: _commit(path, at))
    _write(path, meta + 136, struct.pack("<Q", size // PAGE - 1))
    os.truncate(path, size)


def used_pages(path):
    """The offsets of the pages in use."""
    data = path.read_bytes()
    if path.name != "data.mdb":
        return list(range(0, len(data.rstrip(b"\0")), PAGE))
    meta = max((0, PAGE), key=lambda at: _commit(path, at))
    roots = [struct.unpack_from("<Q", data, meta + 40 + 48 * i + _ROOT)[0] for i in (0, 1)]
    return [meta, *(number * PAGE for root in roots for number in _tree_pages(data, root))]


def _read(path, offset):
    with path.open("rb") as file:
        file.seek(offset)
        return file.read(PAGE)


def _write(path, offset, data):
    with path.open("r+b") as file:
        file.seek(offset)
        file.write(data)


def flip(path, offset, bit):
    _write(path, offset, bytes([_read(path, offset)[0] ^ 1 << bit]))
    return f"bit {bit} of byte {offset}"


def flip_bit(path, old, random):
    page = random.choice(used_pages(path))
    size = len(_read(path, page).rstrip(b"\0")) or 1
    return flip(path, page + random.randrange(size), random.randrange(8))


def flip_in_page_index(path, old, random):
    """In the header of a page, or in its first pointers to records."""
    return flip(path, random.choice(used_pages(path)) + random.randrange(32), random.randrange(8))


def flip_at_end(path, old, random):
    end = len(path.read_bytes().rstrip(b"\0"))
    return flip(path, end - 1 - random.randrange(24), random.randrange(8))


def lose_write(path, old, random):
    """A page keeps what it had: in the state as in the older copy `old`, and in the log zeros."""

    def earlier(page):
        size = len(_read(path, page))
        return (_read(old, page) if path.name == "data.mdb" else b"").ljust(size, b"\0")[:size]

    changed = [page for page in used_pages(path) if earlier(page) != _read(path, page)]
    if not changed:
        return None
    page = random.choice(changed)
    _write(path, page, earlier(page))
    return f"the page at {page}"


def lose_write_of(path, text, earlier_text):
    """The page in use that has `text` becomes the free page that still has `earlier_text`."""
    [page] = [page for page in used_pages(path) if text in _read(path, page)]
    earlier = path.read_bytes().index(earlier_text) // PAGE * PAGE
    _write(path, page + 8, _read(path, earlier)[8:])  # A page begins with its number.


def misplace_write(path, old, random):
    pages = used_pages(path)
    if len(pages) < 2:
        return None
    source, target = random.sample(pages, 2)
    _write(path, target, _read(path, source))
    return f"the page at {source} to {target}"


def truncate(path, old, random):
    page = max(used_pages(path))
    size = random.randrange(page + len(_read(path, page).rstrip(b"\0")))
    with path.open("r+b") as file:
        file.truncate(size)
    return f"to {size} bytes"


def remove(path, old, random):
    path.unlink()
    return "the file"


def copy_directory(source, target):
    shutil.rmtree(target, ignore_errors=True)
    shutil.copytree(source, target, ignore=shutil.ignore_patterns("api.sock"))


def revert(path, old, random):
    copy_directory(old, path)
    return "the directory"


def _spoil(path, text):
    data = path.read_bytes()
    if text not in data:
        raise ValueError(f"{path} does not contain {text}")
    for match in re.finditer(re.escape(text), data):
        flip(path, match.start(), 0)
    return path


def spoil_value(directory, text):
    """Flip a bit in each copy of `text` in the state."""
    return _spoil(directory / "state/data.mdb", text)


def spoil_page(directory, text, state="state"):
    """Make a record beside `text` so long that reading it crashes."""
    path = directory / state / "data.mdb"
    for page in used_pages(path):
        if text in _read(path, page):
            flip(path, page + struct.unpack_from("<H", _read(path, page), _HEADER)[0] + 3, 4)


def exchange_records(directory, text):
    """Exchange the first two records of the page that has `text`. All checksums stay valid."""
    path = directory / "state/data.mdb"
    for page in used_pages(path):
        if text in (data := _read(path, page)):
            first, second = data[_HEADER : _HEADER + 2], data[_HEADER + 2 : _HEADER + 4]
            _write(path, page + _HEADER, second + first)


def spoil_part(directory, part):
    """Damage the "state" or the "log" so that a start finds it. Returns the file."""
    if part == "state":
        return spoil_value(directory, b"item0050 version")
    path = max(directory.glob("raft/[0-9]*"))
    flip(path, 20, 0)
    return path
