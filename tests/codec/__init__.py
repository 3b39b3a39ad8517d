"""The codec, the formats of records and configs, and the command ``kafkaproto``."""
