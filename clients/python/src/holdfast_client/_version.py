"""The version, which tools/version writes."""

__version__ = "0.6.0"
