"""Writes an invoice for each order, with Faust, and then acknowledges the order.

The argument is the data directory. With --take, it reads with ``noack_take`` in place of ``events``.
"""

import sys

import faust

app = faust.App("billing", broker="kafka://localhost:9092", datadir=sys.argv[1], web_enabled=False)
orders = app.topic("orders")
invoices = app.topic("invoices")


async def write_invoice(order: faust.EventT) -> None:
    delivery = await invoices.send(key=order.key, value={"order": order.value["id"]})
    await delivery


async def read_events(stream: faust.StreamT) -> None:
    async for order in stream.noack().events():
        await write_invoice(order)
        await stream.ack(order)


async def take_events(stream: faust.StreamT) -> None:
    async for (order,) in stream.noack().noack_take(1, 1):
        await write_invoice(order)
        await stream.ack(order)


app.agent(orders)(take_events if "--take" in sys.argv else read_events)
sys.argv[1:] = ["worker"]
app.main()
