"""The same seeded feature, quorum and config requests to a real controller and a vanilla mock of each release.

``make differential`` runs all releases, and CI the two oldest.
"""

from __future__ import annotations

import logging
import random
from dataclasses import replace

import pytest

from kafkaproto.messages import AlterClientQuotasRequest, IncrementalAlterConfigsRequest
from kafkaproto.messages import alter_client_quotas_request as quotas
from kafkaproto.messages import incremental_alter_configs_request as configs
from kafkaproto.protocol.api_keys import ApiKey
from kafkaproto.protocol.error_codes import ErrorCode
from kafkaproto.protocol.releases import RELEASES, release_facts
from tests.differential.config_steps import BROKER, LOGGER, METRICS, TOPICS, silence_root_logger
from tests.differential.exceptions import (
    ALLOWED_DIFFERENCES,
    AllowedDifference,
    collect_error_codes,
    create_topic,
    update_features,
)
from tests.differential.pair import Scenario, Tally, running_pair
from tests.differential.steps import WEIGHTS, Step, random_step, register_broker, send_heartbeat
from tests.property.random_messages import ROUNDS
from tests.seeding import SEED

pytestmark = pytest.mark.interop

STEPS = 150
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

SKIPPED_RESOURCE_TYPES = {
    # Its Maven dependencies lack Log4j, so the real node fails on loggers.
    "4.0": LOGGER,
    # It fails on some values of subscriptions with UNKNOWN_SERVER_ERROR.
    "3.9": METRICS,
}
"""By release, the type of config resource that is not compared."""


def _differs_only_in_removed_versions(difference):
    def summarize(response):
        apis = [
            (api["apiKey"], api["maxVersion"])
            for api in response["apiKeys"]
            if api["apiKey"] != ApiKey.CONTROLLED_SHUTDOWN
        ]
        features = (sorted(map(str, response.get(name, ()))) for name in ("supportedFeatures", "finalizedFeatures"))
        return response["errorCode"], apis, *features

    return "apiKeys" in difference.real and summarize(difference.real) == summarize(difference.mock)


def _differs_only_in_unregister_message(difference):
    return difference.message.NAME == "UnregisterBrokerRequest" and len(collect_error_codes(difference)) == 1


def _rejects_several_features(difference):
    rejected_updates = {obstacle.update for obstacle in difference.obstacles}
    return collect_error_codes(difference) == {ErrorCode.INVALID_UPDATE_VERSION} and len(rejected_updates) > 1


REMOVED_VERSIONS = AllowedDifference(
    name="removed API versions",
    reason="the mock serves only what 4.0 kept",
    matches=_differs_only_in_removed_versions,
    example=(),
)
NO_MESSAGE = AllowedDifference(
    name="UnregisterBroker's error message",
    reason="it is empty before 4.1",
    matches=_differs_only_in_unregister_message,
    example=(),
)
FIRST_REJECTION = AllowedDifference(
    name="which of several rejected features is named",
    reason="4.0 may check them in another order",
    matches=_rejects_several_features,
    example=(),
)
RELEASE_DIFFERENCES = {"3.9": (REMOVED_VERSIONS, NO_MESSAGE), "4.0": (NO_MESSAGE, FIRST_REJECTION)}


def _generate_oversized_steps():
    """Yield requests that exceed the limit of 10,000 records per operation."""
    names = [f"n{number}" for number in range(10_001)]
    changes = [configs.AlterableConfig(name=name, value="1") for name in names]
    resource = configs.AlterConfigsResource(resource_type=BROKER, configs=changes)
    yield Step(version=1, message=lambda _: IncrementalAlterConfigsRequest(resources=[resource]))
    operations = [quotas.OpData(key="producer_byte_rate", value=1.0)]
    entities = ([quotas.EntityData(entity_type="user", entity_name=name)] for name in names)
    entries = [quotas.EntryData(entity=entity, ops=operations) for entity in entities]
    yield Step(version=1, message=lambda _: AlterClientQuotasRequest(entries=entries))


def _generate_steps(release, rng):
    yield Step(version=1, message=silence_root_logger)
    for broker_id in (0, 1):
        yield from (register_broker(broker_id), send_heartbeat(broker_id))
    yield from (create_topic(topic, broker_id=0) for topic in TOPICS[:3])
    apis = [api_key for api_key in APIS if api_key in release_facts(release).apis]
    for index, api_key in enumerate(rng.choices(apis, [WEIGHTS[api_key] for api_key in apis], k=STEPS)):
        if index == STEPS // 10:
            yield update_features(("kraft.version", 1))
        yield random_step(rng, api_key, release=release)


def _compare_steps(pair, steps, release):
    """Compare each step at a version that the release has, unless it names a skipped resource type."""
    apis = release_facts(release).apis
    for step in steps:
        request = step.message(pair.real.view)
        resource_types = {resource.resource_type for resource in getattr(request, "resources", ())}
        if SKIPPED_RESOURCE_TYPES.get(release) in resource_types:
            continue
        max_version = apis[request.schema().api_key].max
        pair.compare(replace(step, version=min(step.version, max_version)))


@pytest.mark.timeout(300 * ROUNDS)
@pytest.mark.parametrize("release", RELEASES if ROUNDS > 1 else RELEASES[:2])
def test_the_mock_responds_as_its_release_does(release, kafka_tools, tmp_path, caplog):
    caplog.set_level(logging.CRITICAL, "mockcontroller")
    facts = release_facts(release)
    tally = Tally()
    kafka_tools(facts.full)
    scenarios = Scenario("3.7", "static", facts.full), Scenario(release, "dynamic", facts.full)
    for round_index in range(ROUNDS):
        steps = list(_generate_steps(release, random.Random(f"{SEED + round_index} {release}")))
        if round_index == 0:
            # These steps are not random, so one round is enough.
            steps += _generate_oversized_steps()
        scenario = scenarios[round_index % len(scenarios)]
        with running_pair(scenario, tmp_path / str(round_index), tally) as pair:
            pair.allowed_differences = (*ALLOWED_DIFFERENCES, *RELEASE_DIFFERENCES.get(release, ()))
            _compare_steps(pair, steps, release)
            pair.assert_leader_unchanged()
    print(f"{release}: {sum(tally.compared.values())} requests compared; left out: {dict(tally.excluded)}")
    assert sum(tally.compared.values()) > STEPS * ROUNDS / 2
