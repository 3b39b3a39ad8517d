"""Writes an invoice for each order, with FastStream. Argument: the name of an ``AckPolicy``."""

import asyncio
import sys

from faststream import AckPolicy, FastStream
from faststream.confluent import KafkaBroker

broker = KafkaBroker("localhost:9092")
app = FastStream(broker)


@broker.subscriber("orders", group_id="billing", ack_policy=AckPolicy[sys.argv[1]])
@broker.publisher("invoices")
async def bill(order: int) -> int:
    return order


if __name__ == "__main__":
    asyncio.run(app.run())
