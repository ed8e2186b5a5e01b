"""Reads and changes the state file of a stopped node, with the daemon's own libraries."""

import collections
import contextlib
import ctypes
import re
import struct
from ctypes import byref, c_char_p, c_size_t, c_uint, c_uint64, c_void_p

from harness import SOURCE, require_equal

MDB_NOLOCK, MDB_NEXT, MDB_NOTFOUND = 0x400000, 8, -30798
# The saved `struct state` of storage/kv/store.h is in a record of storage/kv/record.h.
POSITION_KEY, HEADER_BYTES, NEXT_OBJECT_AT, INDEX_AND_TERM_AT = b"state", 9, 9, 25

_lmdb = ctypes.CDLL("liblmdb.so.0")
_hash = ctypes.CDLL("libxxhash.so.0").XXH3_64bits_withSeed
_hash.restype, _hash.argtypes = c_uint64, [c_char_p, c_size_t, c_uint64]


class _Value(ctypes.Structure):
    _fields_ = (("size", c_size_t), ("data", c_void_p))

    def __bytes__(self):
        return ctypes.string_at(self.data, self.size)


def _call(name, *arguments):
    require_equal(getattr(_lmdb, name)(*arguments), 0, f"the result of {name}")


@contextlib.contextmanager
def _cursor(node, tree_name):
    env, txn, cursor, tree = c_void_p(), c_void_p(), c_void_p(), c_uint()
    _call("mdb_env_create", byref(env))
    try:
        _call("mdb_env_set_maxdbs", env, 2)
        _call("mdb_env_open", env, bytes(node.directory / "state"), MDB_NOLOCK, 0o600)
        _call("mdb_txn_begin", env, None, 0, byref(txn))
        _call("mdb_dbi_open", txn, tree_name, 0, byref(tree))
        _call("mdb_cursor_open", txn, tree, byref(cursor))
        yield cursor
        _call("mdb_txn_commit", txn)
    finally:
        _lmdb.mdb_env_close(env)


def _records(cursor):
    key, value = _Value(), _Value()
    while (result := _lmdb.mdb_cursor_get(cursor, byref(key), byref(value), MDB_NEXT)) == 0:
        yield bytes(key), bytes(value)
    require_equal(result, MDB_NOTFOUND, "the result of mdb_cursor_get")


def count_records(node):
    """The number of records of each kind in storage/schema/keys.h."""
    listed = re.findall(r"KEY_(\w+) = (\d+)", (SOURCE / "storage/schema/keys.h").read_text())
    kinds = {int(number): name.lower() for name, number in listed}
    with _cursor(node, b"state") as cursor:
        return collections.Counter(kinds[key[0]] for key, _ in _records(cursor))


def _sealed(payload):
    seed = _hash(POSITION_KEY, len(POSITION_KEY), 0) + 1
    return struct.pack("<BQ", 1, _hash(payload, len(payload), seed)) + payload


async def skip_to(cluster, index, term):
    """Makes the stopped first node a cluster whose log and object ids continue near `index`."""
    node = cluster.nodes[0]
    with _cursor(node, b"local") as cursor:
        stored = dict(_records(cursor))[POSITION_KEY]
        payload = bytearray(stored[HEADER_BYTES:])
        require_equal(_sealed(bytes(payload)), stored, "the saved position")
        struct.pack_into("<Q", payload, NEXT_OBJECT_AT, index)
        struct.pack_into("<QQ", payload, INDEX_AND_TERM_AT, index, term)
        record = POSITION_KEY, _sealed(bytes(payload))
        key, value = (_Value(len(part), ctypes.cast(part, c_void_p)) for part in record)
        _call("mdb_cursor_put", cursor, byref(key), byref(value), 0)
    await cluster.command_line("recover", "--data-dir", node.directory, "--yes")
