"""Writes the ids of five orders as one JSON array. If that write fails, it writes each id in an array of its own.

Arguments: BOOTSTRAP_SERVER INPUT_TOPIC OUTPUT_TOPIC GROUP
"""

import json
import sys
from itertools import islice

from reading import create_consumer, read_records
from sending import create_producer, send, send_or_raise

BATCH_SIZE = 5

servers, input_topic, output_topic, group = sys.argv[1:]
consumer = create_consumer(servers, group)
producer = create_producer(servers)
records = read_records(consumer, input_topic)
while orders := [json.loads(record.value())["order"] for record in islice(records, BATCH_SIZE)]:
    if send(producer, output_topic, json.dumps(orders)):
        for order in orders:
            send_or_raise(producer, output_topic, json.dumps([order]))
    consumer.commit(asynchronous=False)
consumer.close()
