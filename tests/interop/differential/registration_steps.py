"""Generates random registrations, heartbeats and unregistrations of brokers and controllers.

Value lists mix valid and invalid values, and repeat the more likely ones. Ids come from small pools, so that requests
affect each other. A generator returns a function if its request depends on a side's `View`, as for a broker epoch.
"""

import random
import uuid
from collections.abc import Callable
from typing import NamedTuple

from kafkaproto.common.constants import SecurityProtocol
from kafkaproto.messages import (
    BrokerHeartbeatRequest,
    BrokerRegistrationRequest,
    ControllerRegistrationRequest,
    UnregisterBrokerRequest,
    UnregisterControllerRequest,
    broker_registration_request,
    controller_registration_request,
)
from kafkaproto.messages.base import ZERO_UUID, Message
from kafkaproto.protocol.releases import DECOMMISSION_MARKER
from tests.support.differential.steps import (
    FAR_AHEAD,
    NO_DIRECTORY,
    NO_EPOCH,
    NODE_ID,
    RANGES,
    View,
    build_directory_id,
    build_incarnation_id,
    build_uuid,
)
from tests.support.releases import NEWEST_RELEASE

FEATURE_NAMES = (*RANGES[NEWEST_RELEASE], "nope.version", DECOMMISSION_MARKER)
INT16_MAX = 2**15 - 1
_INT32_MAX = 2**31 - 1

# Each pool has three frequent ids, and also an id from the other pool.
_UNUSUAL_IDS = (-1, _INT32_MAX, NODE_ID)
_BROKER_IDS = (0, 1, 2) * 3 + (7, 9990) + _UNUSUAL_IDS
_CONTROLLER_IDS = (9990, 9991, 9992) * 2 + (0, 1) + _UNUSUAL_IDS

_LISTENERS = ("CONTROLLER",) * 8 + ("PLAINTEXT", "controller", "é", "")
_HOSTS = ("127.0.0.1",) * 8 + ("localhost", "::1", "kein.host", "日本", "")
_PORTS = (1,) * 8 + (9092, 65535, 0)
_PROTOCOLS = (SecurityProtocol.PLAINTEXT, SecurityProtocol.PLAINTEXT, *SecurityProtocol)
_OTHER_CLUSTER_IDS = ("", "other", "a" * 40)
_UNUSUAL_RANGES = (
    (0, 1),
    (1, 1),  # cannot be disabled
    (0, INT16_MAX),
    (2, 1),  # inverted
    (-1, 3),  # negative
    (7, 33),  # metadata.version up to Kafka 4.4
    (7, 21),  # metadata.version up to Kafka 3.9
    (0, 0),  # cannot be enabled
)

_SHARED_DIRECTORIES = [build_directory_id(broker_id=0), build_directory_id(broker_id=5)]
"""Any broker may claim these, so that registrations conflict."""
_SPARE_DIRECTORIES = [build_uuid(number) for number in (2000, 2001, 2002)]
_LOW_DIRECTORIES = [uuid.UUID(int=number) for number in (0, 1, 99, 100)]
"""Kafka reserves the directory ids below 100."""
_CONTROLLER_SLOTS = 10_000
"""A controller's incarnation id is derived from its node id modulo this number."""
_SHARED_INCARNATION = build_uuid(2 * _CONTROLLER_SLOTS)


class Endpoint(NamedTuple):
    name: str
    host: str
    port: int


def draw_controller_id(rng: random.Random) -> int:
    return rng.choice(_CONTROLLER_IDS)


def draw_endpoints(rng: random.Random) -> list[Endpoint]:
    count = rng.choice([0, 1, 1, 1, 1, 2, 3])
    return [Endpoint(rng.choice(_LISTENERS), rng.choice(_HOSTS), rng.choice(_PORTS)) for _ in range(count)]


def _draw_ranges(rng: random.Random, *, vary_probability: float) -> list[tuple[str, int, int]]:
    """Draw each feature's name, lowest level and highest level.

    They are those of 4.4, unless they are varied: to another release, or by a missing, unusual or duplicated range.
    """
    if rng.random() >= vary_probability:
        return [(name, low, high) for name, (low, high) in RANGES[NEWEST_RELEASE].items()]
    ranges = dict(rng.choice([RANGES[NEWEST_RELEASE], RANGES[NEWEST_RELEASE], RANGES["4.2"], RANGES["4.0"], {}]))
    if rng.random() < 0.25:
        low, high = rng.choice(_UNUSUAL_RANGES)
        ranges[rng.choice(FEATURE_NAMES)] = (low, high)
    if ranges and rng.random() < 0.1:
        ranges.pop(rng.choice(list(ranges)))
    features = [(name, low, high) for name, (low, high) in ranges.items()]
    if features and rng.random() < 0.05:
        name, low, high = rng.choice(features)
        features.append((name, low, max(low, high - 1)))
    return features


def _draw_log_dirs(rng: random.Random, broker_id: int) -> list[uuid.UUID]:
    """Usually draw the broker's own directory, and sometimes a shared, spare or reserved one."""
    candidates = [build_directory_id(broker_id)] * 6 + _SHARED_DIRECTORIES
    log_dirs = [rng.choice(candidates) for _ in range(rng.choice([1, 1, 1, 2]))]
    if rng.random() < 0.1:
        unusual = [rng.choice(_SPARE_DIRECTORIES), rng.choice(_LOW_DIRECTORIES)]
        return rng.sample([*unusual, *log_dirs], rng.randrange(3))
    return log_dirs


def draw_broker_registration(rng: random.Random, version: int) -> Callable[[View], Message]:
    broker_id = rng.choice(_BROKER_IDS)
    incarnation = build_incarnation_id(broker_id, restarts=rng.choice([0, 0, 0, 1, 2]))
    epoch_override = rng.choice([None, None, NO_EPOCH, 0, 5])
    cluster_id_override = rng.choice(_OTHER_CLUSTER_IDS) if rng.random() < 0.05 else None
    request = BrokerRegistrationRequest(
        broker_id=broker_id,
        incarnation_id=incarnation,
        listeners=[
            broker_registration_request.Listener(
                name=name, host=host, port=port, security_protocol=rng.choice(_PROTOCOLS)
            )
            for name, host, port in draw_endpoints(rng)
        ],
        features=[
            broker_registration_request.Feature(name=name, min_supported_version=low, max_supported_version=high)
            for name, low, high in _draw_ranges(rng, vary_probability=0.4)
        ],
        rack=rng.choice([None, "", "rack"]),
        is_migrating_zk_broker=version >= 1 and rng.random() < 0.05,
    )
    if version >= 2:
        request.log_dirs = _draw_log_dirs(rng, broker_id)

    def build_request(view: View) -> Message:
        request.cluster_id = view.cluster_id if cluster_id_override is None else cluster_id_override
        if version >= 3:
            actual_epoch = view.get_broker_epoch(broker_id)
            request.previous_broker_epoch = actual_epoch if epoch_override is None else epoch_override
        return request

    return build_request


def draw_broker_heartbeat(rng: random.Random, version: int) -> Callable[[View], Message]:
    broker_id = rng.choice(_BROKER_IDS)
    epoch_error = rng.choice([0] * 8 + [1, -1])
    progress = rng.choice(["before registration", "at registration", "far ahead", "far ahead", "far ahead"])
    request = BrokerHeartbeatRequest(broker_id=broker_id, want_fence=rng.random() < 0.3)
    shut_down = rng.random() < 0.15
    directories = [build_directory_id(broker_id), *_SHARED_DIRECTORIES, NO_DIRECTORY]
    if version >= 1 and rng.random() < 0.2:
        request.offline_log_dirs = rng.sample(directories, rng.randrange(3))
    if version >= 2 and rng.random() < 0.3:
        request.cordoned_log_dirs = rng.choice([None, rng.sample(directories, rng.randrange(3))])

    def build_request(view: View) -> Message:
        epoch = view.get_broker_epoch(broker_id)
        # A partition leader must wait before it shuts down, and the two sides may choose different leaders.
        request.want_shut_down = shut_down and not view.topics
        request.broker_epoch = epoch + epoch_error
        # A broker's epoch is the offset of its registration record.
        offsets = {"before registration": epoch - 1, "at registration": epoch, "far ahead": FAR_AHEAD}
        request.current_metadata_offset = offsets[progress]
        return request

    return build_request


def draw_unregister_broker(rng: random.Random, _version: int) -> Message:
    return UnregisterBrokerRequest(broker_id=rng.choice(_BROKER_IDS))


def draw_controller_registration(rng: random.Random, _version: int) -> Message:
    controller_id = draw_controller_id(rng)
    own_incarnation = build_uuid(controller_id % _CONTROLLER_SLOTS)
    return ControllerRegistrationRequest(
        controller_id=controller_id,
        incarnation_id=rng.choice([own_incarnation, _SHARED_INCARNATION, ZERO_UUID]),
        zk_migration_ready=rng.random() < 0.2,
        listeners=[
            controller_registration_request.Listener(
                name=name, host=host, port=port, security_protocol=rng.choice(_PROTOCOLS)
            )
            for name, host, port in draw_endpoints(rng)
        ],
        features=[
            controller_registration_request.Feature(name=name, min_supported_version=low, max_supported_version=high)
            for name, low, high in _draw_ranges(rng, vary_probability=0.7)
        ],
    )


def draw_unregister_controller(rng: random.Random, _version: int) -> Message:
    return UnregisterControllerRequest(controller_id=draw_controller_id(rng))
