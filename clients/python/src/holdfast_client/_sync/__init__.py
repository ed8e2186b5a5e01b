# Generated from ../_async by scripts/make_sync.py. Do not edit.
"""The API's methods and streams. The blocking version is generated from the asyncio version."""
