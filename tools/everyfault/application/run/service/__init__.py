"""``--service``: judges an application that does not exit by itself.

Neither silence nor zero lag shows that a service is done. Kafka Streams is silent for a commit interval before it
writes, and an auto-commit can precede the writes. So `watch` combines the activity at the proxies with the `backlog`
at the brokers, and `pace` decides when to stop the service.
"""
