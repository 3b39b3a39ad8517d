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
from kafkaproto.protocol.releases import RELEASES, release_facts
from tests.property.random_messages import ROUNDS
from tests.seeding import SEED

from .config_steps import BROKER, LOGGER, METRICS, TOPICS, quiet_logger
from .exceptions import DIFFERING, Differing, _codes, _created, _update
from .pair import Scenario, Tally, pair
from .steps import WEIGHTS, Step, random_step, registered, unfenced

pytestmark = pytest.mark.interop

STEPS = 150
APIS = (18, 32, 33, 44, 49, 55, 57, 60, 62, 64, 70, 80, 81, 94)

NOT_SENT = {
    # Its Maven dependencies lack Log4j, so the real node fails on loggers.
    "4.0": LOGGER,
    # It fails on some values of subscriptions with UNKNOWN_SERVER_ERROR.
    "3.9": METRICS,
}
"""By release, the type of config resource that is not compared."""


def _without_removed_versions(difference):
    def kept(response):
        apis = [(api["apiKey"], api["maxVersion"]) for api in response["apiKeys"] if api["apiKey"] != 7]
        features = (sorted(map(str, response.get(name, ()))) for name in ("supportedFeatures", "finalizedFeatures"))
        return response["errorCode"], apis, *features

    return "apiKeys" in difference.real and kept(difference.real) == kept(difference.mock)


REMOVED_VERSIONS = Differing(
    "removed API versions", "the mock serves only what 4.0 kept", _without_removed_versions, ()
)
NO_MESSAGE = Differing(
    "UnregisterBroker's error message",
    "it is empty before 4.1",
    lambda difference: difference.message.NAME == "UnregisterBrokerRequest" and len(_codes(difference)) == 1,
    (),
)
FIRST_REJECTION = Differing(
    "which of several rejected features is named",
    "4.0 may check them in another order",
    lambda difference: _codes(difference) == {95} and len({found.update for found in difference.obstacles}) > 1,
    (),
)
ALSO_DIFFERING = {"3.9": (REMOVED_VERSIONS, NO_MESSAGE), "4.0": (NO_MESSAGE, FIRST_REJECTION)}


def _too_many_records():
    names = [f"n{number}" for number in range(10_001)]
    changes = [configs.AlterableConfig(name=name, value="1") for name in names]
    resource = configs.AlterConfigsResource(resource_type=BROKER, configs=changes)
    yield Step(1, lambda _: IncrementalAlterConfigsRequest(resources=[resource]))
    operations = [quotas.OpData(key="producer_byte_rate", value=1.0)]
    entities = ([quotas.EntityData(entity_type="user", entity_name=name)] for name in names)
    entries = [quotas.EntryData(entity=entity, ops=operations) for entity in entities]
    yield Step(1, lambda _: AlterClientQuotasRequest(entries=entries))


def _steps(release, source):
    yield Step(1, quiet_logger)
    for broker_id in (0, 1):
        yield from (registered(broker_id), unfenced(broker_id))
    yield from (_created(topic, 0) for topic in TOPICS[:3])
    apis = [key for key in APIS if key in release_facts(release).apis]
    for index, key in enumerate(source.choices(apis, [WEIGHTS[key] for key in apis], k=STEPS)):
        if index == STEPS // 10:
            yield _update(("kraft.version", 1))
        yield random_step(source, key, release=release)


@pytest.mark.timeout(300 * ROUNDS)
@pytest.mark.parametrize("release", RELEASES if ROUNDS > 1 else RELEASES[:2])
def test_the_mock_responds_as_its_release_does(release, kafka_tools, tmp_path, caplog):
    caplog.set_level(logging.CRITICAL, "mockcontroller")
    facts = release_facts(release)
    tally = Tally()
    kafka_tools(facts.full)
    scenarios = Scenario("3.7", "static", facts.full), Scenario(release, "dynamic", facts.full)
    for number in range(ROUNDS):
        with pair(scenarios[number % 2], tmp_path / str(number), tally) as both:
            both.differing = (*DIFFERING, *ALSO_DIFFERING.get(release, ()))
            steps = [*_steps(release, random.Random(f"{SEED + number} {release}"))]
            for step in (*steps, *(() if number else _too_many_records())):
                request = step.message(both.real.view)
                if NOT_SENT.get(release) not in (each.resource_type for each in getattr(request, "resources", ())):
                    both.take(replace(step, version=min(step.version, facts.apis[request.schema().api_key].max)))
            both.check_the_leader()
    print(f"{release}: {sum(tally.compared.values())} requests compared; left out: {dict(tally.left_out)}")
    assert sum(tally.compared.values()) > STEPS * ROUNDS / 2
