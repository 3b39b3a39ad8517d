"""The codec and the mock against running Kafka."""
