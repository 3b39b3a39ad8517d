"""Appends a line to a file for each order, in a DBOS workflow. Its arguments are a database's URL and the file."""

import json
import signal
import sys
from pathlib import Path

from dbos import DBOS, KafkaMessage

DATABASE_URL, INVOICES_PATH = sys.argv[1:]

DBOS(config={"name": "billing", "system_database_url": DATABASE_URL, "run_admin_server": False, "enable_otlp": False})


@DBOS.step()
def write_invoice(order_id: str) -> None:
    with Path(INVOICES_PATH).open("a", encoding="utf-8") as invoices:
        invoices.write(f"{order_id}\n")


@DBOS.kafka_consumer({"bootstrap.servers": "localhost:9092", "group.id": "billing"}, ["orders"])
@DBOS.workflow()
def bill_order(order: KafkaMessage) -> None:
    write_invoice(json.loads(order.value)["id"])


def main() -> None:
    signal.signal(signal.SIGTERM, lambda *_: sys.exit())
    try:
        DBOS.launch()
        signal.pause()
    finally:
        DBOS.destroy()


if __name__ == "__main__":
    main()
