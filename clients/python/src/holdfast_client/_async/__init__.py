"""The code that does network I/O. The blocking version is generated from the asyncio version."""
