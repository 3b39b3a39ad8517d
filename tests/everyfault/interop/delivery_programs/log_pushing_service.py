"""Posts five orders at a time in the form of Loki's push API, compressed with deflate.

Arguments: BOOTSTRAP_SERVER URL ON_ERROR. ON_ERROR is keep, which sends a rejected buffer again with the next five, or
commit.
"""

import json
import sys
import urllib.error
import urllib.request
import zlib

from reading import create_consumer
from serving import POLL_S, handle_sigterm, stopping

BATCH_SIZE = 5

servers, url, on_error = sys.argv[1:]
opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))


def push(orders):
    values = [["1", f"order {order} was paid"] for order in orders]
    body = json.dumps({"streams": [{"stream": {"job": "orders"}, "values": values}]}).encode()
    try:
        opener.open(urllib.request.Request(url, zlib.compress(body), {"Content-Encoding": "deflate"})).close()
    except urllib.error.HTTPError:
        return False
    return True


handle_sigterm()
consumer = create_consumer(servers, "billing", ["enable.partition.eof=false"])
consumer.subscribe(["orders"])
buffer = []
while not stopping.is_set():
    records = consumer.consume(BATCH_SIZE, POLL_S)
    buffer += [json.loads(record.value())["order"] for record in records if not record.error()]
    if buffer and (push(buffer) or on_error == "commit"):
        consumer.commit(asynchronous=False)
        buffer.clear()
consumer.close()
