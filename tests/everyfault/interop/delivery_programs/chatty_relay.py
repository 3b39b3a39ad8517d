"""A relay that prints a failed write without a flush, goes on, and then prints much more than a report keeps."""

import sys

from confluent_kafka import Consumer, Producer

cluster = {"bootstrap.servers": sys.argv[1]}
producer = Producer(cluster)
consumer = Consumer({**cluster, "group.id": "billing", "auto.offset.reset": "earliest", "enable.auto.commit": False})
padding = "." * int(sys.argv[2])


def check(error, _record):
    if error:
        print("could not write the invoice, error", error.name())


print("ERROR no metrics endpoint")
consumer.subscribe(["orders"])
while True:
    order = consumer.poll()
    print("got", order.value(), padding)
    producer.produce("invoices", order.value(), order.key(), on_delivery=check)
    producer.flush()
    consumer.commit(order, asynchronous=False)
