"""The ``kafkaproto`` command, which explains bytes, decodes and encodes messages, compares schemas and dumps logs."""
