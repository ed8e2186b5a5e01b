"""The API's methods and streams. The blocking version is generated from the asyncio version."""
