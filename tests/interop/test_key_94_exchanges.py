"""Replays the UnregisterController (API key 94) exchanges of kafkaproto/fixtures/key-94 against real controllers.

An exchange describes a cluster by the mock's command-line options, and names the node that receives its requests. Each
of its steps has a request, the expected response and the records that it writes. Only exchanges that claim to be
confirmed by Kafka are replayed.
"""

import argparse
from collections import defaultdict
from contextlib import ExitStack
from functools import partial

import pytest

import kafkaproto
from kafkaproto.common.constants import METADATA_PARTITION
from kafkaproto.messages import RegisterControllerRecord, UnregisterControllerRecord
from kafkaproto.protocol.api_keys import ApiKey
from kafkaproto.protocol.releases import RELEASES, get_measured_version, release_facts
from kafkaproto.records.entries import read_entries
from kafkaproto.records.log import read_log
from tests.support.real_kafka.nodes import RealController, Voter, add_stale_registration, random_uuid, reserve_port
from tests.support.real_kafka.real_quorum import start_voters
from tests.support.recordings.exchanges import list_expected_records, send_request
from tests.support.recordings.fixture_files import KEY_94_EXCHANGES
from tests.support.releases import NEWEST_RELEASE

VERSIONS = {release: get_measured_version(release) for release in RELEASES}
AUTHORIZERS = {"standard": "org.apache.kafka.metadata.authorizer.StandardAuthorizer"}
FIRST_NODE_ID = 3000
"""The mock's default node id. In every exchange, this node is the leader."""


def group_by_cluster():
    """Group the exchanges by their options. A group can share a cluster, since its exchanges are independent."""
    groups = defaultdict(list)
    for exchange in KEY_94_EXCHANGES.values():
        if exchange["confirmedBy"] == "kafka":
            groups[tuple(exchange["mockOptions"])].append(exchange)
    return list(groups.values())


def parse_mock_options(arguments):
    """Parse the options that have a counterpart in real Kafka. Any other one fails the test."""
    parser = argparse.ArgumentParser()
    parser.add_argument("--behaviour", choices=["vanilla"])
    parser.add_argument("--release", choices=VERSIONS, default=NEWEST_RELEASE)
    parser.add_argument("--metadata-version")
    parser.add_argument("--authorizer", choices=AUTHORIZERS)
    parser.add_argument("--quorum", choices=["static", "dynamic"], default="dynamic")
    parser.add_argument("--register", action="append", default=[])
    parser.add_argument("--voters", default=str(FIRST_NODE_ID))
    parser.add_argument("--nodes")
    return parser.parse_args(arguments)


def list_running_ids(options):
    """Return the ids of the nodes to start. Fails unless all simulate the same unpatched ("vanilla") release."""
    if options.nodes is None:
        assert options.behaviour == "vanilla"
        return [FIRST_NODE_ID]
    return [int(node.removesuffix(f"={options.release}/vanilla")) for node in options.nodes.split(",")]


def create_controller(node_id, *, options, receiver_id, directory, voters=None, join=None):
    properties = {}
    # Only the receiver gets the authorizer, which would otherwise deny the other controller too.
    if options.authorizer and node_id == receiver_id:
        properties["authorizer.class.name"] = AUTHORIZERS[options.authorizer]
    return RealController(
        VERSIONS[options.release],
        node_id,
        options.quorum,
        voters=voters,
        join=join,
        metadata_version=options.metadata_version,
        properties=properties,
        folder=directory / str(node_id),
    )


def start_cluster(options, receiver_id, directory, stack):
    """Start the controllers, and return the active one and the one that receives the requests."""
    create = partial(create_controller, options=options, receiver_id=receiver_id, directory=directory)
    running_ids = list_running_ids(options)
    voter_ids = [int(voter_id) for voter_id in options.voters.split(",")]

    if len(voter_ids) == 1:
        active = stack.enter_context(create(FIRST_NODE_ID))
    else:
        voters = [Voter(voter_id, reserve_port(), random_uuid()) for voter_id in voter_ids]
        running_voters = [create(voter_id, voters=voters) for voter_id in voter_ids if voter_id in running_ids]
        active = start_voters(running_voters, stack)

    # In real Kafka any voter may win the election, so the winner stands in for the mock's leader.
    receivers = {FIRST_NODE_ID: active}
    for node_id in running_ids:
        if node_id not in voter_ids:
            receivers[node_id] = stack.enter_context(create(node_id, join=active))
    return active, receivers[receiver_id]


def read_registration_records(controller):
    """Return the name, version and JSON form of each record that registers or unregisters a controller."""
    batches = read_log(controller.data_folder / METADATA_PARTITION)
    return [
        (entry.message.NAME, entry.version, kafkaproto.to_json(entry.message, entry.version))
        for batch in batches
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
    options = parse_mock_options(exchanges[0]["mockOptions"])
    kafka_tools(VERSIONS[options.release])  # Skips or fails the test if this release cannot run.
    (receiver_id,) = {exchange["nodeId"] for exchange in exchanges}
    with ExitStack() as stack:
        active, receiver = start_cluster(options, receiver_id, tmp_path, stack)
        for registration in options.register:
            controller_id, release = registration.split("=")
            add_stale_registration(active, int(controller_id), features=release_facts(release).feature_ranges())

        steps = [step for exchange in exchanges for step in exchange["steps"]]
        for step in steps:
            log_length = len(read_registration_records(active))
            check_response(send_request(receiver.bootstrap, step), step["response"])
            assert read_registration_records(active)[log_length:] == list_expected_records(step)
