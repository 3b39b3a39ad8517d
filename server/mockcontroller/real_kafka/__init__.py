"""Real Kafka for tests: its distribution, command-line tools and node processes."""
