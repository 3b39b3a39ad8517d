"""The command-line tools: ``inspect`` has the ``kafkaproto`` command, and ``kafka`` has equivalents of Kafka's own."""
