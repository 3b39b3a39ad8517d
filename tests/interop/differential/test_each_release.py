"""Sends the same seeded feature, quorum and config requests to a real controller and a mock of each release.

`pair.compare` fails if the two responses differ. `release_exceptions.py` lists what is left out for older releases.
``make soak AREA=interop`` runs all releases, and ``make test-extended`` the two oldest.
"""

from __future__ import annotations

import random
from dataclasses import replace

import pytest

from kafkaproto.common.constants import ConfigResourceType
from kafkaproto.messages import AlterClientQuotasRequest, IncrementalAlterConfigsRequest
from kafkaproto.messages import alter_client_quotas_request as quotas
from kafkaproto.messages import incremental_alter_configs_request as configs
from kafkaproto.protocol.api_keys import ApiKey
from kafkaproto.protocol.releases import KRAFT_VERSION, RELEASES, release_facts
from tests.interop.differential.config_steps import BROKER, METRICS, TOPICS, build_root_logger_change
from tests.interop.differential.controller_exceptions import ALLOWED_DIFFERENCES
from tests.interop.differential.controller_steps import WEIGHTS, draw_step
from tests.interop.differential.pair import Scenario, Tally, running_pair
from tests.interop.differential.release_exceptions import RELEASE_DIFFERENCES, is_skipped
from tests.support.differential.steps import (
    build_broker_registration,
    build_feature_update,
    build_heartbeat,
    build_topic_creation,
    fixed_step,
)
from tests.support.seeding import ROUNDS, SEED

pytestmark = pytest.mark.usefixtures("silent_mock_log")

STEPS = 150
STEPS_BEFORE_KRAFT_UPGRADE = 15
"""A static quorum is then asked to become dynamic, so that a round can cover both kinds."""
MAX_RECORDS_PER_OPERATION = 10_000
APIS = (
    ApiKey.API_VERSIONS,
    ApiKey.DESCRIBE_CONFIGS,
    ApiKey.ALTER_CONFIGS,
    ApiKey.INCREMENTAL_ALTER_CONFIGS,
    ApiKey.ALTER_CLIENT_QUOTAS,
    ApiKey.DESCRIBE_QUORUM,
    ApiKey.UPDATE_FEATURES,
    ApiKey.DESCRIBE_CLUSTER,
    ApiKey.BROKER_REGISTRATION,
    ApiKey.UNREGISTER_BROKER,
    ApiKey.CONTROLLER_REGISTRATION,
    ApiKey.ADD_RAFT_VOTER,
    ApiKey.REMOVE_RAFT_VOTER,
    ApiKey.UNREGISTER_CONTROLLER,
)


def _generate_oversized_steps():
    """Yield requests that need one record more than a controller writes for one operation."""
    names = [f"n{number}" for number in range(MAX_RECORDS_PER_OPERATION + 1)]
    changes = [configs.AlterableConfig(name=name, value="1") for name in names]
    resource = configs.AlterConfigsResource(resource_type=BROKER, configs=changes)
    yield fixed_step(version=1, message=IncrementalAlterConfigsRequest(resources=[resource]))
    operations = [quotas.OpData(key="producer_byte_rate", value=1.0)]
    entities = ([quotas.EntityData(entity_type="user", entity_name=name)] for name in names)
    entries = [quotas.EntryData(entity=entity, ops=operations) for entity in entities]
    yield fixed_step(version=1, message=AlterClientQuotasRequest(entries=entries))


def _build_invalid_subscription():
    """Build a request with two invalid values. The release decides which of them gives the error code."""
    values = {"match": "client_id=a,", "interval.ms": "1"}
    changes = [configs.AlterableConfig(name=name, value=value) for name, value in values.items()]
    resource = configs.AlterConfigsResource(resource_type=METRICS, resource_name="invalid", configs=changes)
    return fixed_step(version=1, message=IncrementalAlterConfigsRequest(resources=[resource]))


def _build_repeated_group():
    """Build a request that names a group twice. A release without group configs has a result for each."""
    resource = configs.AlterConfigsResource(resource_type=ConfigResourceType.GROUP, resource_name="twice")
    return fixed_step(version=1, message=IncrementalAlterConfigsRequest(resources=[resource, resource]))


def _generate_steps(release, rng):
    yield build_root_logger_change()
    # Topic configs need topics, and those need unfenced brokers. The rest of TOPICS stay unknown.
    for broker_id in (0, 1):
        yield build_broker_registration(broker_id)
        yield build_heartbeat(broker_id)
    for topic in TOPICS[:3]:
        yield build_topic_creation(topic, broker_id=0)

    apis = [api_key for api_key in APIS if api_key in release_facts(release).apis]
    weights = [WEIGHTS[api_key] for api_key in apis]
    for index, api_key in enumerate(rng.choices(apis, weights, k=STEPS)):
        if index == STEPS_BEFORE_KRAFT_UPGRADE:
            yield build_feature_update({KRAFT_VERSION: 1})
            yield build_feature_update({KRAFT_VERSION: 0}, validate_only=True)
        yield draw_step(rng, api_key, release=release)


def _list_round_steps(release, round_index):
    steps = list(_generate_steps(release, random.Random(f"{SEED + round_index} {release}")))
    if round_index == 0:
        # These steps are not random, so one round is enough.
        steps += [_build_invalid_subscription(), _build_repeated_group()]
        steps += _generate_oversized_steps()
    return steps


def _compare_steps(pair, steps, release):
    """Compare each step at a version that the release has, unless it is skipped there."""
    apis = release_facts(release).apis
    for step in steps:
        request = step.message(pair.real.view)
        if is_skipped(request, release):
            pair.tally.excluded["not comparable on this release"] += 1
            continue
        max_version = apis[request.schema().api_key].max
        pair.compare(replace(step, version=min(step.version, max_version)))


@pytest.mark.timeout(300 * ROUNDS)
@pytest.mark.parametrize("release", RELEASES if ROUNDS > 1 else RELEASES[:2])
def test_the_mock_responds_as_its_release_does(release, kafka_tools, tmp_path):
    kafka_version = release_facts(release).full
    kafka_tools(kafka_version)  # Skips the test if this release is unavailable.
    scenarios = (
        Scenario(metadata_version="3.7", quorum="static", release=kafka_version),
        Scenario(metadata_version=release, quorum="dynamic", release=kafka_version),
    )
    tally = Tally()
    for round_index in range(ROUNDS):
        steps = _list_round_steps(release, round_index)
        scenario = scenarios[round_index % len(scenarios)]
        with running_pair(scenario, tmp_path / str(round_index), tally) as pair:
            pair.allowed_differences = (*ALLOWED_DIFFERENCES, *RELEASE_DIFFERENCES.get(release, ()))
            _compare_steps(pair, steps, release)
            pair.assert_leader_unchanged()

    compared_count = tally.compared.total()
    print(f"{release}: {compared_count} requests compared; left out: {dict(tally.excluded)}")
    assert compared_count > STEPS * ROUNDS / 2, "the exceptions exclude most of the steps"
