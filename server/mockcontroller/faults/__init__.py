"""Fault injection: rejected or delayed requests, lost connections and leader changes.

The injector sits between a listener and the controller, and only while a fault is active.
"""
