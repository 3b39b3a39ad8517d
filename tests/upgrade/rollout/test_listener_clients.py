"""What a run does when a listener changes for its clients.

The probes are modelled, and tests/upgrade/real_clusters has real ones.
"""

import json
from dataclasses import replace

import pytest

from kafkaproto.common.constants import SecurityProtocol
from kafkaproto.kraft.metadata.registrations import Endpoint
from kafkaupgrade import Goal
from kafkaupgrade.rollout.cluster.listener_probe import ListenerStage, ProbeResult, probe_listeners
from kafkaupgrade.rollout.endings.gaps import LIMITS_PAGE
from kafkaupgrade.rollout.verification import authentication, listener_check
from kafkaupgrade.rollout.verification.config_settings import Origin, Setting
from tests.support.upgrade.clusters import build_cluster, configure, stop, with_topic_configs
from tests.upgrade.rollout.serving_cluster import FIRST, QUICK, list_items, serve, virtually

PLAINTEXT = {"protocol": "PLAINTEXT"}
TLS = {"protocol": "SSL", "issuer": "CN=a"}
MUTUAL = {**TLS, "authorities": ["CN=a", "CN=b"], "client_issuer": "CN=a"}
UNTRUSTING = {**TLS, "authorities": ["CN=b"]}
SASL = {"protocol": "SASL_PLAINTEXT", "mechanisms": ["PLAIN", "SCRAM-SHA-256"]}
TRAITS = {"rejections": {}, "sends_issuer": True, "has_intermediate": True, "anchors": ["CN=a", "CN=root"]}
WITH_CHAIN = {**TLS, "certificate": TRAITS}
WITHOUT_CHAIN = {
    **TLS,
    "certificate": {**TRAITS, "sends_issuer": False, "has_intermediate": False, "anchors": ["CN=a"]},
}
CROSS_SIGNED = {**TLS, "certificate": {**TRAITS, "anchors": ["CN=a", "CN=old", "CN=root"]}}
FOR_CLIENTS = {**TLS, "certificate": {**TRAITS, "rejections": {"Java": "it lacks serverAuth"}}}


@pytest.fixture
def change(cluster, monkeypatch):
    """Return a function that says how listener APPS of each broker is before and after its restart."""
    states = []
    fixed_states = {}

    def get_state(node_id):
        return fixed_states.get(node_id, states[node_id in cluster.restarted_ids])

    def register(node_id):
        state = get_state(node_id)
        endpoints = [Endpoint("PLAINTEXT", f"b{node_id}", 9092)]
        if state is not None:
            endpoints.append(
                Endpoint("APPS", f"b{node_id}", state.get("port", 9094), SecurityProtocol[state["protocol"]])
            )
        cluster.facts = cluster.facts.with_brokers(replace(cluster.facts.brokers[node_id], endpoints=tuple(endpoints)))

    def respond(listener):
        state = get_state(listener.node_id) if listener.name == "APPS" else {}
        shown = {name: value for name, value in state.items() if name not in ("protocol", "port")}
        result = replace(ProbeResult.without_probe(listener), **shown)
        result.stages |= {ListenerStage.CONNECTION: None, ListenerStage.API_VERSIONS: None}
        if result.issuer:
            result.stages |= {ListenerStage.NAMES: None, ListenerStage.DATES: None}
        if result.authorities:
            result.stages[ListenerStage.API_VERSIONS] = "it needs a certificate"
            result.stages[ListenerStage.CLIENT_CERTIFICATE] = None if result.client_issuer else "it rejects ours"
        return result

    async def probe(_inputs, listeners):
        return {listener.name: respond(listener) for listener in listeners}

    def restart(request):
        cluster.start(request.planned)
        register(request.node_id)

    def set_states(before, after, exceptions=()):
        fixed_states.update(exceptions)
        states[:] = [before, after]
        for node_id in cluster.facts.brokers:
            register(node_id)

    cluster.facts = build_cluster("4.1", brokers=(1, 2, 3))
    cluster.restart = restart
    monkeypatch.setattr(listener_check, "probe_listeners", probe)
    monkeypatch.setattr(authentication, "probe_listeners", probe)
    return set_states


@pytest.mark.extended
@pytest.mark.parametrize(
    ("before", "after", "reason", "acceptance"),
    [
        (PLAINTEXT, UNTRUSTING, "it was PLAINTEXT, and is SSL", "change=listener.security.protocol.map"),
        (PLAINTEXT, SASL, "it was PLAINTEXT, and is SASL_PLAINTEXT", "listener=APPS"),
        (SASL, {**SASL, "mechanisms": ["PLAIN"]}, "mechanism SCRAM-SHA-256", "change=sasl.enabled.mechanisms"),
        (TLS, MUTUAL, "it needs a certificate", "change=listener.name.apps.ssl.client.auth"),
        (MUTUAL, UNTRUSTING, 'it rejects ours. Listener APPS no longer lists CA "CN=a"', "listener=APPS"),
        (PLAINTEXT, {**PLAINTEXT, "port": 9092}, "the address of listener PLAINTEXT", "listener=APPS,PLAINTEXT"),
        (WITH_CHAIN, FOR_CLIENTS, "no longer valid for servers, since it lacks serverAuth", "listener=APPS"),
        (WITH_CHAIN, WITHOUT_CHAIN, "the intermediate CA that issued its own", "listener=APPS"),
    ],
)
def test_change_that_cuts_off_clients_stops_the_run_until_it_is_accepted(
    cluster, change, before, after, reason, acceptance
):
    change(before, after)

    ending = cluster.apply()

    assert (ending.kind, cluster.restarted_ids) == ("failed", [2])
    assert reason in " ".join(ending.fields["seen"])
    assert cluster.apply(accept=[acceptance]).kind == "held"


@pytest.mark.extended
@pytest.mark.parametrize(
    ("before", "after", "gap", "is_verified"),
    [
        (None, SASL, "listener APPS: it is new", False),
        (UNTRUSTING, UNTRUSTING, "listener APPS: it does not accept the run's certificate", False),
        (MUTUAL, {**MUTUAL, "authorities": ["CN=a"]}, 'it no longer lists CA "CN=b"', True),
        (TLS, {**TLS, "issuer": "CN=b"}, 'it has a certificate of another issuer, "CN=b"', True),
        ({**SASL, "mechanisms": ["PLAIN"]}, SASL, "the run has no SASL credentials for it", True),
        (CROSS_SIGNED, WITH_CHAIN, 'it no longer sends a chain to CA "CN=old"', True),
        (FOR_CLIENTS, FOR_CLIENTS, "reject it: Java), and nothing better was recorded before the restart", True),
    ],
)
def test_what_may_be_intended_is_only_named_before_the_limits(cluster, change, before, after, gap, is_verified):
    change(before, after)

    ending = cluster.apply()

    assert ending.kind == "held"
    (text,) = [text for text in list_printed_gaps(ending) if "APPS" in text]
    assert text.endswith(f"{gap}.")
    assert ("APPS" in cluster.list_events("restarted")[0].message) == is_verified


def bind_other_listener(cluster):
    for node_id in cluster.facts.brokers:
        values = {
            "listeners": "CONTROLLER://:9093,PLAINTEXT://:9092,APPS://:9094,OTHER://:9095",
            "advertised.listeners": f"PLAINTEXT://b{node_id}:9092,OTHER://internal{node_id}:9095",
            "listener.security.protocol.map": "CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT,APPS:SASL_PLAINTEXT,"
            "OTHER:SASL_PLAINTEXT",
        }
        cluster.facts = configure(cluster.facts, node_id, values)


def list_printed_gaps(ending):
    return list_items(ending, "Not verified")


def test_limits_of_every_run_have_their_own_line_and_stay_in_json(cluster, change):
    change(MUTUAL, MUTUAL)

    ending = cluster.apply()

    gaps = list_printed_gaps(ending)
    (limits,) = list_items(ending, "Limits of every run")
    assert limits.startswith("No record was written or read")
    assert limits.endswith(f". Also not seen: TLS chains, other credentials. See {LIMITS_PAGE}")
    assert len(ending.fields["notVerified"]) == len(gaps) + 3
    assert 'but only of issuer "CN=a"' in cluster.list_events("restarted")[0].message


@pytest.mark.parametrize(
    ("state", "is_offered"),
    [(SASL, True), (UNTRUSTING, True), (MUTUAL, True), ({**MUTUAL, "authorities": ["CN=a"]}, False), (TLS, False)],
)
def test_check_is_offered_before_the_question_if_clients_could_be_locked_out(cluster, change, state, is_offered):
    change(state, state)

    cluster.apply(confirm=lambda _: False)

    offers = [event.fields["unverifiedListeners"] for event in cluster.events if "verify" in event.fields]
    assert offers == ([["APPS"]] if is_offered else [])


def test_check_is_offered_if_only_a_later_broker_does_not_trust_the_run(cluster, change):
    trusting = {**MUTUAL, "authorities": ["CN=a"]}
    change(trusting, trusting, exceptions={3: UNTRUSTING})

    cluster.apply(confirm=lambda _: False)

    (offer,) = [event for event in cluster.events if "verify" in event.fields]
    assert offer.sections[0].items[0].text == "APPS: on node 3, it does not accept the run's certificate."


def test_record_without_terms_is_listed_as_not_verified(cluster, change):
    change(MUTUAL, UNTRUSTING)
    cluster.apply()
    stored = json.loads(cluster.state_file.read_text())
    stored["progress"]["pending"][0]["evidence"]["listeners"] = {"listeners": {"APPS": ["own-address", "connection"]}}
    cluster.state_file.write_text(json.dumps(stored))
    change(MUTUAL, MUTUAL)

    assert any(gap.startswith("On node 2, the mechanisms and CAs") for gap in cluster.apply().fields["notVerified"])


def test_record_without_the_certificate_resumes_and_is_listed_as_not_verified(cluster, change):
    change(WITH_CHAIN, WITHOUT_CHAIN)
    cluster.apply()
    stored = json.loads(cluster.state_file.read_text())
    for terms in stored["progress"]["pending"][0]["evidence"]["listeners"]["terms"].values():
        del terms["certificate"]
    cluster.state_file.write_text(json.dumps(stored))
    change(WITH_CHAIN, WITH_CHAIN, exceptions={2: WITHOUT_CHAIN})

    ending = cluster.apply()

    assert ending.kind == "held"
    (gap,) = [gap for gap in list_printed_gaps(ending) if "APPS" in gap]
    assert gap.startswith("On node 2, the purpose and the intermediate of the certificate of listener APPS: an earlier")


@pytest.mark.extended
@virtually
async def test_certificate_of_a_verified_node_is_compared_after_a_restart_between_two_runs(tmp_path, monkeypatch):
    state = dict(WITH_CHAIN)

    async def probe(inputs, listeners):
        results = await probe_listeners(inputs, listeners)
        return {
            name: replace(result, issuer="CN=a", certificate=state["certificate"]) for name, result in results.items()
        }

    monkeypatch.setattr(listener_check, "probe_listeners", probe)
    options = {"goal": Goal(release_version="4.4"), **QUICK}
    async with serve(tmp_path) as cluster:
        await cluster.apply(**options)
        await cluster.simulated.stop(FIRST)
        await cluster.start(FIRST)
        state |= WITHOUT_CHAIN

        ending = await cluster.apply(finalize=True, accept=[f"restarted={FIRST}"], **options)

    assert (ending.kind, ending.node_id) == ("failed", FIRST)
    assert "the intermediate CA that issued its own" in " ".join(ending.fields["seen"])


def test_accepted_change_of_the_node_does_not_excuse_a_listener_that_ignores_it(cluster, change):
    change({**TLS, "protocol": "SASL_SSL"}, {**UNTRUSTING, "protocol": "SASL_SSL"})

    assert cluster.apply(accept=["change=ssl.client.auth"]).fields["accept"] == ["listener=APPS"]


@pytest.mark.parametrize("before", [TLS, PLAINTEXT])
@pytest.mark.parametrize(("client_auth", "kind"), [("none", "failed"), ("requested", "failed"), ("required", "held")])
def test_accepted_change_excuses_a_rejection_only_if_it_requires_a_certificate(
    cluster, change, before, client_auth, kind
):
    change(before, UNTRUSTING)
    for node_id in cluster.facts.brokers:
        cluster.settings[node_id] = {"ssl.client.auth": Setting(Origin.STATIC, client_auth)}

    assert cluster.apply(accept=["change=ssl.client.auth,listener.security.protocol.map"]).kind == kind


@pytest.mark.extended
@pytest.mark.parametrize(("old_port", "kind"), [(9094, "failed"), (9095, "held")], ids=["mistake", "router"])
def test_port_of_another_sasl_listener_stops_the_run_only_if_it_is_new(cluster, change, old_port, kind):
    bind_other_listener(cluster)
    change({**SASL, "port": old_port}, {**SASL, "port": 9095})

    ending = cluster.apply()

    assert ending.kind == kind, ending
    assert ("the port that listener OTHER binds" in str(ending.fields["seen"])) == (kind == "failed")
    (offer,) = [event for event in cluster.events if "verify" in event.fields]
    assert ("--connect-to b3:9095=b3:9095" in str(offer.sections)) == (old_port == 9095)


def test_doubtful_port_stays_listed_after_a_restart_for_another_goal(cluster, change):
    bind_other_listener(cluster)
    change(SASL, {**SASL, "port": 9095})
    accept = ["change=advertised.listeners"]
    cluster.apply(accept=accept, max_nodes=1)

    ending = cluster.apply("4.3", accept=accept, replan=True, max_nodes=1)

    assert cluster.restarted_ids == [2, 2]
    assert "the port that listener OTHER binds" in str(ending.fields["notVerified"])


def test_loss_of_a_postponed_restart_stays_listed(cluster, change):
    cluster.facts = build_cluster("3.9", brokers=(1, 2, 3))
    change(MUTUAL, {**MUTUAL, "authorities": ["CN=a"]})
    restart = cluster.restart
    cluster.restart = lambda request: None
    cluster.apply()
    cluster.restart = restart
    cluster.facts = with_topic_configs(cluster.facts, a={"segment.bytes": "100"})

    ending = cluster.apply(replan=True, accept=["edit=segment.bytes"], max_nodes=1)

    assert cluster.restarted_ids == [2, 2]
    assert 'no longer lists CA "CN=b"' in str(ending.fields["notVerified"])


def test_check_is_offered_for_a_broker_that_is_down(cluster, change):
    change(TLS, TLS)
    cluster.facts = stop(cluster.facts, 3)

    cluster.apply(confirm=lambda _: False)

    (offer,) = [event for event in cluster.events if "verify" in event.fields]
    assert offer.sections[0].items[0].text == "APPS: on node 3, it cannot be tried while the node is down."


def test_no_check_is_offered_for_the_inter_broker_listener_of_a_broker_that_is_down(cluster, change):
    change(TLS, TLS)
    for node_id in (1, 2):
        cluster.facts = configure(cluster.facts, node_id, {"inter.broker.listener.name": "APPS"})
    cluster.facts = stop(cluster.facts, 3)
    questions = []

    cluster.apply(confirm=questions.append)

    assert questions
    assert not any("verify" in event.fields for event in cluster.events)


def test_listener_whose_removal_is_accepted_is_listed(cluster, change):
    change(TLS, None)

    ending = cluster.apply(accept=["listener=APPS"])

    assert "the clients of listener APPS: it is gone" in str(ending.fields["notVerified"])


@pytest.mark.extended
def test_listener_that_was_not_compared_stays_listed_after_a_further_restart(cluster, change):
    change(UNTRUSTING, UNTRUSTING)
    cluster.apply(max_nodes=1)
    change(MUTUAL, MUTUAL)

    ending = cluster.apply("4.3", replan=True, max_nodes=1)

    assert cluster.restarted_ids == [2, 2]
    assert "listener APPS: it does not accept" in str(ending.fields["notVerified"])
