"""The servers that inject faults into dependency calls, the application's round trips to a database or an API.

A `port` lasts for the whole trial. Each run serves the port with a new `endpoint`, which is a `forwarder` or an
`http_api`.
"""
