"""Adapters that keep the names and JSON keys of earlier kafkaproto releases working.

The adapters call the planner's stages. No stage imports this package.
"""
