"""The protocol around the messages: frames, headers, API keys, error codes, and what each release of Kafka supports."""
