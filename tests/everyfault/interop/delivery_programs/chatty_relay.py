"""A relay that prints a failed write, goes on, and then prints much more than a report keeps."""

import sys

from confluent_kafka import Consumer, Producer

cluster = {"bootstrap.servers": sys.argv[1]}
producer = Producer(cluster)
consumer = Consumer({**cluster, "group.id": "billing", "auto.offset.reset": "earliest", "enable.auto.commit": False})
sys.stdout.reconfigure(line_buffering=True)


def check(error, _record):
    if error:
        print("could not write the invoice, error", error.name())


print("ERROR no metrics endpoint")
consumer.subscribe(["orders"])
while True:
    order = consumer.poll()
    print("got", order.value(), "." * 5000)
    producer.produce("invoices", order.value(), order.key(), on_delivery=check)
    producer.flush()
    consumer.commit(order, asynchronous=False)
