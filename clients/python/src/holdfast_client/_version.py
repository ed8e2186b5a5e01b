"""The version, which tools/version writes."""

__version__ = "0.8.0"
