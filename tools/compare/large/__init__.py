"""A scale model of a large installation: a state larger than memory, on a cloud disk.

`tools/bench-compare large` runs this package. tests/faults/platform shares its modules `cgroups`,
`history` and `postgres_server`.
"""
