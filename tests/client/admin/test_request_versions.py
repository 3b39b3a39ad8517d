"""Tests that ``AdminClient.request`` picks a version that carries every field, whenever one exists."""

import json
import random

import pytest

import kafkaproto
from kafkaproto import KafkaProtoError, Struct
from kafkaproto.client import Address, AdminClient, ClientConfig, ConnectionLostError
from kafkaproto.client.version_choice import choose_version
from kafkaproto.common.constants import BROKER_ENDPOINTS
from kafkaproto.protocol.api_keys import ApiKey
from kafkaproto.schema.model import MessageKind
from tests.support.client.scripted import BROKER_APIS, CLOSE, Network, ScriptedNode, build_cluster_response
from tests.support.codec.random_messages import BUNDLED, PAIRS, random_message
from tests.support.seeding import ROUNDS

pytestmark = [pytest.mark.pure, pytest.mark.sanitized, pytest.mark.soak]


REQUESTS = sorted({name for name, _ in PAIRS if BUNDLED.schema(name).kind is MessageKind.REQUEST})
BROKER_ID = 1
CASES_PER_VERSION = 10 * ROUNDS


def survives_round_trip(message, version):
    try:
        return kafkaproto.decode(type(message), version, kafkaproto.encode(message, version)) == message
    except KafkaProtoError:
        return False


def reset_random_fields(rng, struct):
    """Reset random fields at any depth, so that the choice of version often depends on a single field."""
    blank = type(struct)()
    for name in (*struct.FIELDS, "unknown_tagged_fields"):
        value = getattr(struct, name)
        items = value if isinstance(value, list) else [value]
        children = [item for item in items if isinstance(item, Struct)]
        reset_probability = 0.1 if children else 0.6
        if rng.random() < reset_probability:
            setattr(struct, name, getattr(blank, name))
            continue
        for child in children:
            reset_random_fields(rng, child)


def draw_case(rng, name):
    """Return a request, which may mix the fields of two versions, and the versions that a server supports."""
    versions = list(BUNDLED.schema(name).valid_versions)
    message, other = (random_message(rng, name, rng.choice(versions)) for _ in range(2))
    if message.FIELDS and rng.random() < 0.3:
        field = rng.choice(message.FIELDS)
        setattr(message, field, getattr(other, field))
    if rng.random() < 0.7:
        reset_random_fields(rng, message)
    if rng.random() < 0.5:
        low, high = sorted(rng.choices(versions, k=2))
        versions = list(range(low, high + 1))
    return message, versions


def find_expected_version(message, versions):
    """Return the highest version that loses no field, or of all if each loses one. A stable version comes first."""
    candidates = [version for version in versions if survives_round_trip(message, version)] or versions
    return max([version for version in candidates if version in message.schema().stable_versions] or candidates)


@pytest.mark.extended
def test_highest_version_that_carries_the_request_is_chosen(seed):
    rng = random.Random(seed)
    requests_needing_an_older_version = set()
    for name in REQUESTS:
        for _ in range(CASES_PER_VERSION * len(BUNDLED.schema(name).valid_versions)):
            message, versions = draw_case(rng, name)
            expected = find_expected_version(message, versions)
            assert choose_version(message, versions) == expected, (message, versions)
            if expected < min(versions[-1], message.schema().stable_versions.highest):
                requests_needing_an_older_version.add(name)
    # Without enough such requests, always choosing the highest version would pass.
    assert len(requests_needing_an_older_version) >= 10


@pytest.mark.parametrize(("fields", "expected"), [({}, 0), ({"draft": 1}, 1)])
def test_unstable_version_is_chosen_only_for_a_field_that_needs_it(tmp_path, fields, expected):
    definition = {
        "apiKey": 1000,
        "type": "request",
        "name": "DraftRequest",
        "validVersions": "0-1",
        "flexibleVersions": "0+",
        "latestVersionUnstable": True,
        "fields": [{"name": "Draft", "type": "int8", "versions": "1+", "ignorable": True}],
    }
    (tmp_path / "DraftRequest.json").write_text(json.dumps(definition))
    message = kafkaproto.SchemaSet.from_path(tmp_path).message("DraftRequest")(**fields)

    assert choose_version(message, range(2)) == expected


@pytest.mark.parametrize("name", REQUESTS)
async def test_server_receives_what_the_caller_gave(name, seed, nursery):
    rng = random.Random(f"{seed} {name}")
    versions = list(BUNDLED.schema(name).valid_versions)
    message = random_message(rng, name, rng.choice(versions))
    key = message.schema().api_key
    response_class = BUNDLED.response(key)
    address = Address("broker", 9092)
    node = ScriptedNode(apis={**BROKER_APIS, key: (versions[0], versions[-1])})
    node.handlers[ApiKey.DESCRIBE_CLUSTER] = build_cluster_response(
        BROKER_ID, (BROKER_ID, address), endpoint_type=BROKER_ENDPOINTS
    )
    config = ClientConfig(retries=0)
    connect = Network(nursery, {address: node}).connect
    async with AdminClient(bootstrap_servers=address, config=config, connect=connect) as admin:
        await admin.describe_cluster()
        # Closing the connection stands in for a response, which would need valid values in each version.
        node.handlers[key] = CLOSE
        node.received.clear()
        with pytest.raises(ConnectionLostError):
            await admin.request(message, response_class)
    assert node.received[0].body == message
    assert node.received[0].api_version == find_expected_version(message, versions)
