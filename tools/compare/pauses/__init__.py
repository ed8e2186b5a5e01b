"""The part "clients" of `tools/bench-compare failover`: the pauses that applications see."""
