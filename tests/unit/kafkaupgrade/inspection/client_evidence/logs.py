"""Builds the lines of request logs, in the form of the recorded one."""

import json

from kafkaupgrade import read_client_evidence
from tests.unit.user_files.samples import DATA

RECORDED_LOG = DATA / "kafka-3.9-requests.txt"
"""What a real 3.9.2 broker logged at INFO for the clients of ``tests/upgrade/client_cases.py``."""
RECORDED_CAPTURE = DATA / "kafka-3.9.pcap"
PRODUCE = {"acks": 1, "topicData": [{"name": "orders", "partitionData": [{"index": 0, "recordsSizeInBytes": 39}]}]}


def build_message(
    client_id="app", api=(0, 2), request=PRODUCE, *, response="", host="10.0.0.7", principal="User:shop", **fields
):
    header = {"requestApiKey": api[0], "requestApiVersion": api[1], "correlationId": 1, "clientId": client_id}
    record = {
        "isForwarded": False,
        "requestHeader": header,
        "request": request,
        "response": response,
        "connection": f"10.0.0.1:9092-{host}:44244-27",
        "totalTimeMs": 1.5,
        "securityProtocol": "SASL_SSL",
        "principal": principal,
        "listener": "CLIENT",
        "clientInformation": {"softwareName": "unknown", "softwareVersion": "unknown"},
        **fields,
    }
    return f"Completed request:{json.dumps(record, separators=(',', ':'), ensure_ascii=False)}"


def build_line(*arguments, time="2026-03-04 05:06:07", **options):
    return f"[{time},890] DEBUG {build_message(*arguments, **options)} (kafka.request.logger)\n"


def read(directory, content, release="4.4"):
    """Return the evidence in a file with this text or these bytes."""
    path = directory / "evidence"
    path.write_bytes(content.encode() if isinstance(content, str) else content)
    return read_client_evidence(path, release)


def list_ids(evidence):
    return [client.client_id for client in evidence.clients]
