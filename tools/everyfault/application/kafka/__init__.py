"""The runner's own access to the real brokers."""
