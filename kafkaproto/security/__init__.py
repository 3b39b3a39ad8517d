"""Security settings of clients and servers: TLS key and trust stores, and JAAS credentials.

The settings have Kafka's names. Nothing here opens a connection. A setting that can't be used raises a ``ConfigError``,
which names the setting and the file, and never contains a secret.
"""
