"""A run says that it cannot verify whether a restarted voter accepts its peers."""

from dataclasses import replace

import pytest

from kafkaproto.protocol.addresses import Address
from kafkaupgrade.facts.unknown import Unknown
from kafkaupgrade.rollout.cluster.access import ClusterAccess
from tests.support.upgrade.clusters import build_cluster, change_controller
from tests.upgrade.secured_clusters import MUTUAL_TLS, PROTOCOLS, TLS

SASL = {PROTOCOLS: "CONTROLLER:SASL_PLAINTEXT", "sasl.mechanism.controller.protocol": "PLAIN"}
OWN_CLIENT_AUTH = "listener.name.controller.ssl.client.auth"
GAP = "whether listener CONTROLLER accepts the other voters"


def secure(cluster, settings, **options):
    facts = build_cluster("4.1", **options)
    configs = {
        node_id: replace(config, current={**config.current, **settings}, next={**config.next, **settings})
        for node_id, config in facts.static_configs.items()
    }
    cluster.facts = facts.with_static_configs(configs)


def list_warned_ids(cluster):
    return [event.fields["unverifiedVoters"] for event in cluster.events if "unverifiedVoters" in event.fields]


@pytest.mark.parametrize("settings", [SASL, MUTUAL_TLS, TLS | {OWN_CLIENT_AUTH: "requested"}])
def test_limit_is_named_before_the_question_and_in_the_ending(cluster, settings):
    secure(cluster, settings)

    cluster.apply(confirm=lambda _: False)
    assert (list_warned_ids(cluster), cluster.restarted_ids) == ([[1, 2, 3]], [])
    ending = cluster.apply(max_nodes=2)

    assert any(gap.startswith(f"On nodes 2, 3, {GAP}") for gap in ending.fields["notVerified"])


@pytest.mark.extended
@pytest.mark.parametrize("settings", [{}, TLS, MUTUAL_TLS | {OWN_CLIENT_AUTH: "none"}])
def test_voters_without_authentication_get_no_warning(cluster, settings):
    secure(cluster, settings)

    ending = cluster.apply()

    assert (ending.kind, list_warned_ids(cluster)) == ("held", [])
    assert GAP not in str(ending.fields["notVerified"])


def test_single_voter_has_no_peers(cluster):
    secure(cluster, SASL, voters=(1,))

    assert cluster.apply(accept=["quorum"]).kind == "held"
    assert list_warned_ids(cluster) == []


@pytest.mark.parametrize("settings", [SASL, {}])
def test_lost_quorum_names_each_changed_voter_also_in_the_next_run(cluster, monkeypatch, settings):
    async def call_roll(_access, _contacts):
        return {}

    def restart(request):
        cluster.start(request.planned)
        if request.node_id == 1:
            quorum = replace(cluster.facts.quorum, has_leader=False, leader_id=None)
            cluster.facts = replace(cluster.facts, quorum=quorum, log=Unknown("there is no leader"))

    monkeypatch.setattr(ClusterAccess, "call_roll", call_roll)
    secure(cluster, settings)
    for node_id in cluster.facts.controllers:
        cluster.facts = change_controller(cluster.facts, node_id, address=Address(f"c{node_id}", 9093))
    cluster.restart = restart

    for _ in range(2):
        first_reason = cluster.apply().fields["seen"][0]
        assert ("has changed voters 1, 2, 3." in first_reason) == bool(settings)
        assert ("authentication of its peers at listener CONTROLLER" in first_reason) == bool(settings)
