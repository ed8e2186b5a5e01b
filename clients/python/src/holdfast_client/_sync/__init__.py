# Generated from ../_async by scripts/make_sync.py. Do not edit.
"""The code that does network I/O. The blocking version is generated from the asyncio version."""
