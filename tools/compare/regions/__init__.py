"""Holdfast and etcd across an emulated wide-area network.

`tools/bench-compare regions` runs this package. tests/faults/platform shares its module `sites`.
"""
