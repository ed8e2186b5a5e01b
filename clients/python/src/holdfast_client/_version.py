"""The version, which tools/version writes."""

__version__ = "0.10.0"
