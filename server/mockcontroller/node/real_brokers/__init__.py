"""The real Kafka brokers that ``--real-brokers`` runs under a mock, and their proxies."""
