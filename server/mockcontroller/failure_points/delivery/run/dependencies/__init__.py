"""The servers through which faults reach the calls to a database or an API.

A `port` lasts for the whole trial. Each run serves it with a new `endpoint`, which is a `forwarder` or an `http_api`.
"""
