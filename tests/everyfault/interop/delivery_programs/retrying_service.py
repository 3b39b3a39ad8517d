"""Copies orders. It writes a failed one to a topic for retries, which it reads too, and pauses until a retry is due.

Arguments: BOOTSTRAP_SERVER DELAY_SECONDS
"""

import sys
import time

from confluent_kafka import TopicPartition
from reading import create_consumer
from sending import create_producer, send, send_or_raise
from serving import POLL_S, handle_sigterm, stopping

servers, delay_s = sys.argv[1:]
handle_sigterm()
consumer = create_consumer(servers, "billing", ["enable.partition.eof=false"])
consumer.subscribe(["orders", "orders-retry"])
producer = create_producer(servers)
due_times = {}
while not stopping.is_set():
    for index in [index for index, due_time in due_times.items() if due_time <= time.time()]:
        consumer.resume([TopicPartition("orders-retry", index)])
        del due_times[index]
    record = consumer.poll(POLL_S)
    if record is None or record.error():
        continue
    due_time = float(dict(record.headers() or ()).get("due", 0))
    if due_time > time.time():
        position = TopicPartition(record.topic(), record.partition(), record.offset())
        consumer.pause([position])
        consumer.seek(position)
        due_times[record.partition()] = due_time
        continue
    if send(producer, "invoices", record.value(), record.key()):
        headers = {"due": str(time.time() + float(delay_s))}
        send_or_raise(producer, "orders-retry", record.value(), record.key(), headers=headers)
    consumer.commit(record, asynchronous=False)
consumer.close()
