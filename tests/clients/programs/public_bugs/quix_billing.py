"""Writes an invoice for each order, with the highest amount of its key. The argument is the state directory."""

import sys

from quixstreams import Application, State


def build_invoice(order: dict, state: State) -> dict:
    highest_amount = max(order["amount"], state.get("highest_amount", 0))
    state.set("highest_amount", highest_amount)
    return {**order, "highest_amount": highest_amount}


app = Application(
    broker_address="localhost:9092", consumer_group="billing", auto_offset_reset="earliest", state_dir=sys.argv[1]
)
app.dataframe(app.topic("orders")).apply(build_invoice, stateful=True).to_topic(app.topic("invoices"))
app.run()
