"""What ``request`` sends decodes to what the caller gave, whenever a common version allows that."""

import random

import pytest

import kafkaproto
from kafkaproto import KafkaProtoError, Struct
from kafkaproto.client import Address, AdminClient, ClientConfig, ConnectionLostError
from kafkaproto.client.version_choice import choose_version
from kafkaproto.protocol.api_keys import ApiKey
from kafkaproto.schema.model import MessageKind
from tests.property.random_messages import BUNDLED, PAIRS, ROUNDS, random_message
from tests.unit.client.scripted import BROKER_APIS, CLOSE, Network, ScriptedNode, cluster

REQUESTS = sorted({name for name, _ in PAIRS if BUNDLED.schema(name).kind is MessageKind.REQUEST})


def survives(message, version):
    try:
        return kafkaproto.decode(type(message), version, kafkaproto.encode(message, version)) == message
    except KafkaProtoError:
        return False


def thin_out(source, struct):
    """Reset random fields at any depth, so that a single field often decides."""
    blank = type(struct)()
    for name in (*struct.FIELDS, "unknown_tagged_fields"):
        value = getattr(struct, name)
        children = [child for child in (value if isinstance(value, list) else [value]) if isinstance(child, Struct)]
        if source.random() < (0.1 if children else 0.6):
            setattr(struct, name, getattr(blank, name))
            continue
        for child in children:
            thin_out(source, child)


def draw_case(source, name):
    """A request, which may mix the fields of two versions, and the versions of a server."""
    versions = list(BUNDLED.schema(name).valid_versions)
    message, other = (random_message(source, name, source.choice(versions)) for _ in range(2))
    if message.FIELDS and source.random() < 0.3:
        field = source.choice(message.FIELDS)
        setattr(message, field, getattr(other, field))
    if source.random() < 0.7:
        thin_out(source, message)
    if source.random() < 0.5:
        low, high = sorted(source.choices(versions, k=2))
        versions = list(range(low, high + 1))
    return message, versions


def find_expected_version(message, versions):
    return max((version for version in versions if survives(message, version)), default=versions[-1])


def test_the_highest_version_that_carries_the_request_is_chosen(seed):
    source = random.Random(seed)
    lowered = set()
    for name in REQUESTS:
        for _ in range(10 * ROUNDS * len(BUNDLED.schema(name).valid_versions)):
            message, versions = draw_case(source, name)
            expected = find_expected_version(message, versions)
            assert choose_version(message, versions) == expected, (message, versions)
            if expected != versions[-1]:
                lowered.add(name)
    assert len(lowered) >= 10


@pytest.mark.parametrize("name", REQUESTS)
async def test_the_server_receives_what_the_caller_gave(name, seed, nursery):
    source = random.Random(f"{seed} {name}")
    versions = list(BUNDLED.schema(name).valid_versions)
    message = random_message(source, name, source.choice(versions))
    key = message.schema().api_key
    response = BUNDLED.response(key)
    address = Address("broker", 9092)
    node = ScriptedNode(apis={**BROKER_APIS, key: (versions[0], versions[-1])})
    node.handlers[ApiKey.DESCRIBE_CLUSTER] = cluster(1, (1, address), endpoint_type=1)
    config = ClientConfig(retries=0)
    connect = Network(nursery, {address: node}).connect
    async with AdminClient(bootstrap_servers=address, config=config, connect=connect) as admin:
        await admin.describe_cluster()
        # Closing the connection stands in for a response, which would need valid values in each version.
        node.handlers[key] = CLOSE
        node.received.clear()
        with pytest.raises(ConnectionLostError):
            await admin.request(message, response)
    assert node.received[0].body == message
    assert node.received[0].api_version == find_expected_version(message, versions)
