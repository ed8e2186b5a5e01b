"""`tools/bench-compare all`: measures the figures of the manual, and writes them into its pages.

`parts` runs the benchmarks and keeps what they print, `output` reads that, `tables` chooses the
figures, and `pages` puts them between the markers of the pages.
"""
