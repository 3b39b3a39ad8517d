"""The listeners of ``--proxy-brokers`` and ``--real-nodes``, which forward requests to Kafka and can inject faults.

Each proxy has its own ``--max-connections``, and ignores ``--overlay``. A request that the codec cannot read goes to
the broker unchanged. It is logged, but triggers no fault and is not in ``received``.
"""
