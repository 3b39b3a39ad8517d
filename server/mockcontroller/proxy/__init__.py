"""The listeners of ``--proxy-brokers``, which stand between clients and real brokers."""
