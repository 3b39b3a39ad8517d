"""A run's requests to Kafka."""
