"""Posts each order, and tries a failed request ten times, two seconds apart.

Arguments: the brokers, the URL, and what follows the last retry: skip, exit, dead-letter or go-on.
"""

import sys
import time
import urllib.request
from itertools import count

from confluent_kafka import Consumer, Producer
from serving import handle_sigterm, read_until_stopped

servers, url, after_retries = sys.argv[1:]
TRY_COUNT = 10
opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
producer = Producer({"bootstrap.servers": servers})
config = {"group.id": "billing", "auto.offset.reset": "earliest", "enable.auto.commit": False}
consumer = Consumer({"bootstrap.servers": servers, **config})


def post(order):
    for _ in count() if after_retries == "go-on" else range(TRY_COUNT):
        try:
            opener.open(url, order.value(), timeout=10).close()
        except OSError:
            time.sleep(2)
        else:
            return True
    return False


handle_sigterm()
for order in read_until_stopped(consumer, "orders"):
    if not post(order):
        if after_retries == "exit":
            sys.exit("the API is down")
        if after_retries == "dead-letter":
            producer.produce("failed-orders", order.value())
            producer.flush()
    consumer.commit(order, asynchronous=False)
consumer.close()
