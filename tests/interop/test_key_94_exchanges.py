"""Replays the UnregisterController (API key 94) exchanges of kafkaproto/fixtures/key-94 against real controllers.

An exchange describes a cluster by the mock's command-line options, and names the node that receives its requests. Each
of its steps has a request, the expected response and the records that it writes. Only exchanges that claim to be
confirmed by Kafka are replayed.
"""

from collections import defaultdict
from contextlib import ExitStack

import pytest

import kafkaproto
from kafkaproto.common.constants import METADATA_PARTITION
from kafkaproto.messages import RegisterControllerRecord, UnregisterControllerRecord
from kafkaproto.protocol.api_keys import ApiKey
from kafkaproto.protocol.releases import release_facts
from kafkaproto.records.entries import read_entries
from kafkaproto.records.log import read_log
from mockcontroller import running, running_cluster
from mockcontroller.command.main import build_parser
from tests.support.real_kafka.nodes import RealController
from tests.support.recordings.exchanges import list_expected_records, send_request
from tests.support.recordings.fixture_files import KEY_94_EXCHANGES
from tests.support.releases import NEWEST

AUTHORIZER = {"authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer"}
FIRST_NODE_ID = 3000
"""The mock's default node id. In every exchange, this node is the leader."""


def group_by_cluster():
    """Group the exchanges by their options. A group can share a cluster, since its exchanges are independent."""
    groups = defaultdict(list)
    for exchange in KEY_94_EXCHANGES.values():
        if exchange["confirmedBy"] == "kafka":
            groups[tuple(exchange["mockOptions"])].append(exchange)
    return list(groups.values())


def start_cluster(options, stack):
    """Start real nodes with the exchange's options. Returns their addresses, and the leader's metadata directory."""
    # A voter that never starts need not acknowledge anything, as long as the others are a majority.
    options = {**options, "absent_voters": "down", "real_nodes": True}
    mock = stack.enter_context(running_cluster(**options) if "nodes" in options else running(**options))
    addresses = {node_id: str(address) for node_id, address in mock.backend.addresses().items()}
    return addresses, mock.backend.runners[FIRST_NODE_ID].process.metadata_directory


def start_cluster_with_authorizer(receiver_id, directory, stack):
    """Start a voter, and any other receiver as an observer. Only the receiver has the authorizer, which denies all."""

    def start(node_id, join=None):
        properties = AUTHORIZER if node_id == receiver_id else {}
        node = RealController(NEWEST, node_id, join=join, properties=properties, folder=directory / str(node_id))
        return stack.enter_context(node)

    leader = start(FIRST_NODE_ID)
    receiver = leader if receiver_id == FIRST_NODE_ID else start(receiver_id, join=leader)
    return {receiver_id: receiver.bootstrap}, leader.data_folder


def read_registration_records(directory):
    """Return the name, version and JSON form of each record that registers or unregisters a controller."""
    return [
        (entry.message.NAME, entry.version, kafkaproto.to_json(entry.message, entry.version))
        for batch in read_log(directory / METADATA_PARTITION)
        for entry in read_entries(batch)
        if isinstance(entry.message, RegisterControllerRecord | UnregisterControllerRecord)
    ]


def check_response(frame, expected):
    """Compare a hex frame with the expected one, except for an error's text. ``None`` means no response."""
    if expected is None or frame is None:
        assert frame == expected
        return
    response = kafkaproto.decode_response(bytes.fromhex(frame), ApiKey.UNREGISTER_CONTROLLER, version=0)
    if response.body.error_code:
        response.body.error_message = expected["value"]["errorMessage"]
        frame = kafkaproto.encode_response(response.body, version=0, correlation_id=response.correlation_id).hex()
    assert frame == expected["frame"]


@pytest.mark.parametrize("exchanges", group_by_cluster(), ids=lambda exchanges: exchanges[0]["name"])
def test_real_kafka_gives_the_responses_and_records_of_the_exchanges(kafka_tools, tmp_path, exchanges):
    options = vars(build_parser().parse_args(exchanges[0]["mockOptions"]))
    kafka_tools(release_facts(options.get("release", NEWEST)).full)  # Skips or fails the test if it cannot run.
    (receiver_id,) = {exchange["nodeId"] for exchange in exchanges}
    with ExitStack() as stack:
        if "authorizer" in options:
            addresses, directory = start_cluster_with_authorizer(receiver_id, tmp_path, stack)
        else:
            addresses, directory = start_cluster(options, stack)

        for step in (step for exchange in exchanges for step in exchange["steps"]):
            log_length = len(read_registration_records(directory))
            check_response(send_request(addresses[receiver_id], step), step["response"])
            assert read_registration_records(directory)[log_length:] == list_expected_records(step)
