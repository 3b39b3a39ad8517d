"""Writes an invoice for each order, with Quix Streams. Arguments: the guarantee, and the producer's NAME=VALUE."""

import sys

from quixstreams import Application

app = Application(
    broker_address="localhost:9092",
    consumer_group="billing",
    processing_guarantee=sys.argv[1],
    producer_extra_config=dict(setting.split("=") for setting in sys.argv[2:]),
)
orders = app.topic("orders")
invoices = app.topic("invoices")
app.dataframe(orders).apply(lambda order: {"order": order}).to_topic(invoices)

if __name__ == "__main__":
    app.run()
