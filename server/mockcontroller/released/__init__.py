"""Adapters that keep the names and JSON keys of earlier kafkaproto releases working.

The adapters call the stages of ``kafkaupgrade``, which knows nothing of them.
"""
