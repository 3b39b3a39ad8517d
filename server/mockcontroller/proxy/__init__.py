"""The listeners of ``--proxy-brokers``, which forward clients' requests to real brokers and can inject faults."""
