"""Which nodes pass the check of a listener, and which addresses get no credentials."""

from dataclasses import replace
from unittest.mock import AsyncMock

import pytest

from kafkaproto.client import ClientConfig, PasswordCredentials
from kafkaproto.kraft.metadata.registrations import Endpoint
from kafkaupgrade.facts.cluster import StaticConfig
from kafkaupgrade.gates import check_listeners
from kafkaupgrade.inspection.listeners import add_listener_attempts
from tests.support.upgrade.clusters import build_cluster, stop


def build_facts(advertised="APPS://b4:9094,PEERS://b4:9092", protocol="PLAINTEXT"):
    """Return a cluster in which broker 4 has listener APPS, broker 5 has another, and broker 6 shows none."""
    facts = build_cluster("4.1", brokers=(4, 5, 6))
    values = {"listeners": "APPS://:9094,PEERS://10.0.0.4:9092", "advertised.listeners": advertised}
    values["listener.security.protocol.map"] = f"APPS:{protocol},PEERS:{protocol}"
    facts = facts.with_static_configs(
        {4: StaticConfig(current=values, next=values), 6: StaticConfig(current={}, next={})}
    )
    return facts.with_brokers(replace(facts.brokers[5], endpoints=(Endpoint("PEERS", "b5", 9092),)))


@pytest.mark.parametrize(("node_id", "outcome"), [(1, "passed"), (5, "passed"), (6, "incomplete"), (4, "blocked")])
def test_node_without_a_response_passes_only_if_it_is_known_to_lack_the_listener(node_id, outcome):
    assert check_listeners(stop(build_facts(), 4), node_ids=[node_id], names=["APPS"]).outcome == outcome


@pytest.mark.parametrize(
    ("advertised", "is_dialled"),
    [
        ("APPS://B4.:9092,PEERS://b4:9092", False),
        ("APPS://10.0.0.4:9092,PEERS://b4:9092", False),
        ("APPS://b4:9092,PEERS://b4:9094", False),
        ("APPS://b5:9092,PEERS://b4:9092", False),
        ("APPS://router:9092,PEERS://b4:9092", True),
    ],
)
async def test_address_of_another_listener_is_not_dialled(advertised, is_dialled):
    connect = AsyncMock(side_effect=OSError("no such host"))

    facts = await add_listener_attempts(build_facts(advertised), [4], {"APPS": ClientConfig()}, connect)

    assert connect.called == is_dialled
    assert check_listeners(facts, node_ids=[4], names=["APPS"]).outcome == "blocked"


@pytest.mark.parametrize("connect_to", [[], ["router:9092=router:9092"]])
async def test_port_of_another_listener_gets_a_password_only_on_a_confirmed_route(connect_to):
    connect = AsyncMock(side_effect=OSError("no such host"))
    config = ClientConfig(login=PasswordCredentials("app", "secret", "PLAIN"), connect_to=connect_to)

    facts = build_facts("APPS://router:9092,PEERS://b4:9092", "SASL_PLAINTEXT")
    await add_listener_attempts(facts, [4], {"APPS": config}, connect)

    assert connect.called == bool(connect_to)
