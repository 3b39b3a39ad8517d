"""Finds Java, and finds or downloads the jars of a Kafka release."""
