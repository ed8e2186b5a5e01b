"""`tools/bench-compare all`: measures the figures of the manual, and writes them into its pages.

`parts` runs the benchmarks and saves their output, `output` parses it, `tables` chooses the
figures, and `pages` puts them between the markers of the pages.
"""
