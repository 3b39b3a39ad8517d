"""Writes its input in a transaction, stores a checkpoint, and then commits.

Arguments: BOOTSTRAP_SERVER CHECKPOINT_FILE RECOVERY. At a restart, it ``resumes`` or ``forgets`` that transaction.
"""

import json
import socket
import struct
import sys
from pathlib import Path

from confluent_kafka import Producer
from reading import create_consumer, read_records

END_TXN = 26
TRANSACTIONAL_ID = "sink"

servers, path, recovery = sys.argv[1:]
checkpoint = Path(path)


def commit_as(producer_id, epoch):
    """Send EndTxn v1 to the only broker, since the client cannot resume a transaction."""
    header = struct.pack(">hhih", END_TXN, 1, 1, -1)
    name = TRANSACTIONAL_ID.encode()
    request = header + struct.pack(f">h{len(name)}sqh?", len(name), name, producer_id, epoch, True)
    host, port = servers.split(":")
    with socket.create_connection((host, int(port))) as connection:
        connection.sendall(struct.pack(">i", len(request)) + request)
        connection.recv(100)


if not checkpoint.exists():
    statistics = []
    settings = {"transactional.id": TRANSACTIONAL_ID, "transaction.timeout.ms": 600_000, "statistics.interval.ms": 50}
    producer = Producer({"bootstrap.servers": servers, "stats_cb": statistics.append, **settings})
    producer.init_transactions()
    producer.begin_transaction()
    for record in read_records(create_consumer(servers, "sink"), "orders"):
        producer.produce("invoices", record.value(), record.key())
    producer.flush()
    # Only its statistics show the producer's id.
    while not statistics or (state := json.loads(statistics[-1])["eos"])["producer_id"] < 0:
        producer.poll(0.05)
    checkpoint.write_text(json.dumps([state["producer_id"], state["producer_epoch"]]))
    producer.commit_transaction()
elif recovery == "resumes":
    commit_as(*json.loads(checkpoint.read_text()))
