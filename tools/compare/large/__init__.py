"""A scale model of a large installation: a state larger than memory, on a cloud disk.

`tools/bench-compare large` runs this package. The package's modules are also imported by
`regions`, `report` and several tests, most of them in tests/faults/platform.
"""
