"""The code that waits for the network, in one of its two forms."""
