"""The codec and the mock against recordings of real Kafka."""
