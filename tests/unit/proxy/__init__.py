"""The proxy of --proxy-brokers."""
