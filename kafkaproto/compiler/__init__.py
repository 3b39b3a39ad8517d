"""The codec in compiled Python: generates functions for one version of a message, and compiles them on first use.

These functions are fast, but only detect errors. The reference codec (``kafkaproto.reference``), which is slow,
locates and describes them on demand.

``docs/reference/performance.md`` explains what makes the functions fast. ``python -m kafkaproto.compiler NAME VERSION`` shows
their source.
"""
