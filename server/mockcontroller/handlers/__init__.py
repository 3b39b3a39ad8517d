"""Request handlers: one module per API, imported at its first request. ``registry`` explains how to write one."""
