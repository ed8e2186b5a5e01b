"""The parts of the tests in which a cluster grows old."""
