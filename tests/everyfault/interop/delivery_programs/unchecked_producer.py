"""Writes two records, and leaves all errors to the client. Arguments: BOOTSTRAP_SERVER TOPIC [FLUSH_TIMEOUT]."""

import sys

from confluent_kafka import Producer

servers, topic, *timeout = sys.argv[1:]
producer = Producer({"bootstrap.servers": servers, "linger.ms": 1000})
# With the leader known, both records go into one request, which keeps the number of default cases low.
producer.list_topics(topic)
for value in ("1", "2"):
    producer.produce(topic, value, partition=0)
producer.flush(*map(float, timeout))
