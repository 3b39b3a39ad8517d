"""Builds the lines of request logs, in the form of the recorded one."""

import json

from kafkaupgrade import read_client_evidence
from tests.support.user_files.samples import DATA

RECORDED_LOG = DATA / "kafka-3.9-requests.txt"
"""What a real 3.9.2 broker logged at INFO for the clients of ``tests/upgrade/real_clusters/client_cases.py``."""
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


def build_connection_id(host="10.0.0.7", port=44244):
    """Return the id that a broker from 4.0 on gives a connection."""
    return f"10.0.0.1:9092-{host}:{port}-1-27"


def build_error(api=(2, 0), **connection):
    """Return the message and the stack trace with which a broker from 4.0 on rejects a version."""
    exception = "org.apache.kafka.common.errors.UnsupportedVersionException"
    cause = f"Received request for api with key {api[0]} (Name) and unsupported version {api[1]}"
    return f"Closing socket for {build_connection_id(**connection)} because of error", f"{exception}: {cause}"


def build_error_lines(*arguments, **options):
    message, exception = build_error(*arguments, **options)
    return f"[2026-03-04 05:06:07,890] ERROR {message} (kafka.network.Processor)\n{exception}\n"


def read_files(directory, contents):
    """Return the evidence in files with these names and texts."""
    for name, text in contents.items():
        (directory / name).parent.mkdir(exist_ok=True)
        (directory / name).write_text(text)
    return read_client_evidence([directory / name for name in contents], "4.4")


def read(directory, content, release="4.4"):
    """Return the evidence in a file with this text or these bytes."""
    path = directory / "evidence"
    path.write_bytes(content.encode() if isinstance(content, str) else content)
    return read_client_evidence(path, release)


def list_ids(evidence):
    return [client.client_id for client in evidence.clients]


def list_unchecked_names(evidence):
    """Return the names of an archive's members that are not checked."""
    return [file.name.partition(":")[2] for file in evidence.files if file.gaps]
