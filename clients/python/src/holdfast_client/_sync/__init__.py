# Generated from ../_async by scripts/make_sync.py. Do not edit.
"""The code that waits for the network, in one of its two forms."""
