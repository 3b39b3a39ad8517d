"""Which changed configs stop a run, because they delete data sooner or give less durability or security."""

import hashlib
from dataclasses import replace
from pathlib import Path

import pytest

from kafkaproto.config.builtin import definitions, synonyms
from kafkaproto.protocol.releases import REGISTERING_RELEASES
from kafkaupgrade.facts.cluster import StaticConfig
from kafkaupgrade.rollout.entry_points import Console
from kafkaupgrade.rollout.verification.config_comparison import record_announcements
from kafkaupgrade.rollout.verification.config_harms import ENDPOINT_CONFIGS, RULES
from tests.support.paths import ROOT
from tests.support.upgrade.clusters import build_cluster, configure, edit_file
from tests.upgrade.rollout.described_configs import HOURS, describe

MILLISECONDS = "log.retention.ms"
ADVERTISED = "advertised.listeners"
PROTOCOLS = "listener.security.protocol.map"
CLIENT_AUTH = "listener.name.client.ssl.client.auth"
ALLOW = "allow.everyone.if.no.acl.found"
AUTHORIZER = {"authorizer.class.name": "org.example.Authorizer"}
LISTENERS = {
    "listeners": "INTERNAL://:9092,CLIENT://:9094",
    ADVERTISED: "INTERNAL://kafka2:9092,CLIENT://kafka2:9094",
    PROTOCOLS: "INTERNAL:SSL,CLIENT:SASL_SSL,OPEN:PLAINTEXT",
    "inter.broker.listener.name": "INTERNAL",
}
OPEN = {
    "listeners": "INTERNAL://:9092,CLIENT://:9094,OPEN://:9095",
    ADVERTISED: f"{LISTENERS[ADVERTISED]},OPEN://kafka2:9095",
}
FLUSH = "log.flush.interval.ms"
SCHEDULER = "log.flush.scheduler.interval.ms"
FLUSHING = {FLUSH: "1000", SCHEDULER: "1000"}
MECHANISMS = "sasl.enabled.mechanisms"
CLIENT = "listener.name.client."
HOST_CHECK = "ssl.endpoint.identification.algorithm"
REAUTH = "connections.max.reauth.ms"
HANDLER = "sasl.server.callback.handler.class"
ISSUER = "sasl.oauthbearer.expected.issuer"
SASL = LISTENERS | {MECHANISMS: "PLAIN,OAUTHBEARER"}
CUT_OFF = [
    (LISTENERS | OPEN, {PROTOCOLS: "INTERNAL:SSL,CLIENT:SASL_SSL,OPEN:SSL"}, "OPEN"),
    (LISTENERS | OPEN, {PROTOCOLS: "INTERNAL:SSL,CLIENT:SASL_SSL,OPEN:SASL_PLAINTEXT"}, "OPEN"),
    (LISTENERS | {CLIENT_AUTH: "required"}, {PROTOCOLS: "INTERNAL:SSL,CLIENT:SSL"}, "CLIENT"),
    (SASL, {MECHANISMS: "OAUTHBEARER"}, "CLIENT"),
    (SASL, {CLIENT + MECHANISMS: "PLAIN"}, "CLIENT"),
    (SASL, {CLIENT + MECHANISMS: ""}, "CLIENT"),
]


def change_in_restarts(cluster, before, changes, defaults=()):
    after = {name: value for name, value in (before | changes).items() if value is not None}
    cluster.settings = dict.fromkeys((1, 2, 3), describe(before))

    def restart(request):
        cluster.start(request.planned)
        cluster.settings[request.node_id] = describe(after, defaults)

    cluster.restart = restart


@pytest.mark.extended
@pytest.mark.parametrize(
    ("before", "changes", "text"),
    [
        ({HOURS: "720"}, {HOURS: "168"}, f"deletes data sooner: it had {HOURS}=720, and has {HOURS}=168."),
        ({HOURS: "-1"}, {HOURS: "9000"}, "deletes data sooner"),
        ({HOURS: "720"}, {MILLISECONDS: "1000"}, f"it had {HOURS}=720, and has {MILLISECONDS}=1000."),
        ({}, {"log.retention.bytes": "1000000"}, "deletes data sooner"),
        ({"log.cleanup.policy": "compact"}, {"log.cleanup.policy": "compact, delete"}, "deletes data sooner"),
        ({"min.insync.replicas": "2"}, {"min.insync.replicas": "1"}, "less durability"),
        ({}, {"unclean.leader.election.enable": "true"}, "less durability"),
        (FLUSHING, {FLUSH: "2000"}, "less durability"),
        (FLUSHING, {SCHEDULER: "86400000"}, f"it had {FLUSH}=1000, and has {SCHEDULER}=86400000."),
        ({SCHEDULER: "1000"}, {SCHEDULER: "2000"}, "less durability"),
        ({FLUSH: "10", SCHEDULER: "1000"}, {FLUSH: "2000"}, f"it had {SCHEDULER}=1000, and has {FLUSH}=2000."),
        (AUTHORIZER, {"authorizer.class.name": ""}, "less security"),
        (AUTHORIZER, {ALLOW: "true"}, "not shown"),
        ({"ssl.client.auth": "required"}, {CLIENT_AUTH: "requested"}, "less security"),
        ({}, {"ssl.enabled.protocols": "TLSv1.1,TLSv1.2"}, "less security"),
        ({"connections.max.reauth.ms": "1000"}, {"connections.max.reauth.ms": "0"}, "less security"),
        (LISTENERS, {PROTOCOLS: "INTERNAL:SSL,CLIENT:SASL_PLAINTEXT"}, "it was SASL_SSL, and is SASL_PLAINTEXT"),
        (LISTENERS, {PROTOCOLS: "INTERNAL:SSL,CLIENT:SSL"}, "it was SASL_SSL, and is SSL"),
        (LISTENERS, {"sasl.enabled.mechanisms": "GSSAPI,OAUTHBEARER"}, "now accepts OAUTHBEARER"),
        (LISTENERS, {"listener.name.client.sasl.enabled.mechanisms": "PLAIN"}, "now accepts PLAIN"),
        (LISTENERS | OPEN, {"inter.broker.listener.name": "OPEN"}, "inter-broker listener gives less security"),
        (LISTENERS, {ADVERTISED: "INTERNAL://kafka2:9092,CLIENT://localhost:9094"}, "loopback"),
        (LISTENERS, {ADVERTISED: "INTERNAL://[::1]:9092,CLIENT://kafka2:9094"}, "loopback"),
        (LISTENERS, {ADVERTISED: "INTERNAL://kafka2:9092"}, "no longer advertises listener CLIENT"),
        ({"listeners": "PLAINTEXT://:9092"}, {"listeners": "PLAINTEXT://127.0.0.1:9092"}, "loopback"),
        ({}, {f"listener.name.replication.{HOST_CHECK}": ""}, f"it had {HOST_CHECK}=https, and has an empty listener."),
        (LISTENERS, {HOST_CHECK: ""}, "less security"),
        (LISTENERS | {"ssl.cipher.suites": "A"}, {f"{CLIENT}ssl.cipher.suites": ""}, "an empty"),
        (LISTENERS | {"ssl.enabled.protocols": "TLSv1.3"}, {f"{CLIENT}ssl.enabled.protocols": ""}, "an empty"),
        (SASL | {ISSUER: "a"}, {CLIENT + ISSUER: ""}, "an empty"),
        (SASL | {ISSUER: "a"}, {f"{CLIENT}oauthbearer.{ISSUER}": ""}, "not shown"),
        (SASL | {CLIENT + REAUTH: "1000"}, {f"{CLIENT}plain.{REAUTH}": "0"}, f"it had {CLIENT}{REAUTH}=1000"),
        (SASL | {HANDLER: "a.B", f"{CLIENT}plain.{HANDLER}": "a.B"}, {f"{CLIENT}plain.{HANDLER}": None}, "default"),
        (LISTENERS | {"ssl.client.auth": "required", CLIENT_AUTH: "required"}, {CLIENT_AUTH: None}, "default"),
        ({"log.dir": "/a"}, {"log.dirs": "/b"}, "no longer uses /a for partitions"),
        ({"log.dirs": "/a"}, {"log.dirs": None}, "no longer uses /a for partitions"),
        ({"log.dirs": "/a"}, {"metadata.log.dir": "/b"}, "no longer uses /a for the metadata log"),
        ({"log.dirs": "/a,/b"}, {"log.dirs": "/b,/a"}, "no longer uses /a for the metadata log"),
        *((before, changes, f"Listener {name} cuts off its clients") for before, changes, name in CUT_OFF),
    ],
)
def test_a_harmful_change_stops_the_run_at_the_first_node_until_it_is_accepted(cluster, before, changes, text):
    change_in_restarts(cluster, before, changes)

    ending = cluster.apply()

    assert (ending.fields["accept"], cluster.restarted_ids) == ([f"change={name}" for name in changes], [2])
    assert text in ending.fields["seen"][0]
    assert cluster.apply(accept=ending.fields["accept"]).kind == "held"


@pytest.mark.extended
@pytest.mark.parametrize(("before", "changes", "listener"), CUT_OFF)
def test_accepting_a_listener_covers_only_its_own_protocol_and_mechanisms(cluster, before, changes, listener):
    change_in_restarts(cluster, before, changes)

    assert cluster.apply(accept=["listener=INTERNAL"]).kind == "failed"
    assert cluster.apply(accept=[f"listener={listener.lower()}"]).kind == "held"


def test_accepting_a_listener_does_not_cover_its_loss_of_tls(cluster):
    change_in_restarts(cluster, LISTENERS, {PROTOCOLS: "INTERNAL:SSL,CLIENT:SASL_PLAINTEXT"})

    assert cluster.apply(accept=["listener=CLIENT"]).fields["accept"] == [f"change={PROTOCOLS}"]


@pytest.mark.extended
@pytest.mark.parametrize(("before", "changes"), [case[:2] for case in CUT_OFF])
def test_an_announced_protocol_or_mechanism_stops_nothing(cluster, before, changes):
    announced = {name: f"{text},CONTROLLER:PLAINTEXT" if name == PROTOCOLS else text for name, text in changes.items()}
    for node_id in (1, 2, 3):
        cluster.facts = edit_file(cluster.facts, node_id, announced)
    change_in_restarts(cluster, before, announced)

    assert cluster.apply(accept=["incomplete"]).kind == "held"


def test_a_file_may_give_its_directory_under_another_name(cluster):
    facts = configure(cluster.facts, 2, {"log.dir": "/a"})
    cluster.facts = edit_file(facts, 2, {"log.dir": None, "log.dirs": "/a"})

    assert cluster.apply().kind == "held"


@pytest.mark.parametrize(
    ("mechanisms", "changes", "kind", "has_gap"),
    [
        ("PLAIN,CUSTOM", {}, "held", False),
        ("PLAIN", {MECHANISMS: "PLAIN,GSSAPI", CLIENT_AUTH: "required"}, "held", False),
        ("PLAIN,CUSTOM", {MECHANISMS: "PLAIN,CUSTOM,GSSAPI"}, "held", True),
        ("PLAIN", {PROTOCOLS: "CLIENT:SASL_SSL,INTERNAL:SSL"}, "held", True),
        ("PLAIN,GSSAPI", {MECHANISMS: "PLAIN"}, "failed", False),
    ],
)
def test_the_digests_of_release_0_5_give_no_false_stop(cluster, mechanisms, changes, kind, has_gap):
    before = LISTENERS | {MECHANISMS: mechanisms, CLIENT_AUTH: "requested"}
    change_in_restarts(cluster, before, changes)
    settings = cluster.settings[2] = describe(before)
    for name in before.keys() - {"listeners", ADVERTISED}:
        settings[name] = replace(
            settings[name], value=f"sha256:{hashlib.sha256(before[name].encode()).hexdigest():.16}"
        )

    ending = cluster.apply()

    assert ending.kind == kind
    assert any("the old values" in gap for gap in ending.fields["notVerified"]) == has_gap


def test_a_new_plaintext_listener_of_a_secured_node_stops_the_run(cluster):
    change_in_restarts(cluster, LISTENERS, OPEN)

    assert cluster.apply().fields["accept"] == ["change=listeners"]


@pytest.mark.extended
@pytest.mark.parametrize(
    ("before", "changes"),
    [
        ({HOURS: "168"}, {HOURS: "720"}),
        ({HOURS: "720"}, {HOURS: "-1"}),
        ({HOURS: "720", MILLISECONDS: "-1"}, {HOURS: "1"}),
        ({HOURS: "720"}, {HOURS: None, MILLISECONDS: str(720 * 3_600_000)}),
        ({"log.cleanup.policy": "compact,delete"}, {"log.cleanup.policy": "compact"}),
        ({"num.io.threads": "16"}, {"num.io.threads": "4"}),
        ({}, {"min.insync.replicas": "2", "ssl.enabled.protocols": "TLSv1.3", CLIENT_AUTH: "required"}),
        ({}, {**AUTHORIZER, ALLOW: "false", "super.users": "User:admin"}),
        (AUTHORIZER, {"authorizer.class.name": "org.example.Other"}),
        (LISTENERS, {"sasl.enabled.mechanisms": "GSSAPI,SCRAM-SHA-512"}),
        ({}, {"sasl.enabled.mechanisms": "PLAIN"}),
        (SASL, {MECHANISMS: None, CLIENT + MECHANISMS: "OAUTHBEARER,PLAIN"}),
        (LISTENERS, {ADVERTISED: "INTERNAL://kafka2.example:9092,CLIENT://kafka2:19094"}),
        (
            SASL,
            {
                **OPEN,
                PROTOCOLS: "INTERNAL:SSL,CLIENT:SASL_SSL,OPEN:SASL_SSL",
                f"listener.name.open.{MECHANISMS}": "GSSAPI",
            },
        ),
        (SASL, {MECHANISMS: None, CLIENT + MECHANISMS: SASL[MECHANISMS]}),
        (LISTENERS | {"ssl.client.auth": "required"}, {CLIENT_AUTH: "none"}),
        (
            LISTENERS | {"ssl.client.auth": "required"},
            {"ssl.client.auth": None, "listener.name.internal.ssl.client.auth": "required"},
        ),
        (LISTENERS | {CLIENT + HOST_CHECK: "https"}, {CLIENT + HOST_CHECK: None}),
        (SASL | {REAUTH: "10", CLIENT + REAUTH: "1000"}, {f"{CLIENT}plain.{REAUTH}": "500"}),
        (SASL | {HANDLER: "a.B"}, {HANDLER: None}),
        ({"min.insync.replicas": "2"}, {f"{CLIENT}min.insync.replicas": "1"}),
        ({"log.dir": "/srv/kafka"}, {"log.dir": None, "log.dirs": "/srv/kafka"}),
        ({"log.dirs": "/srv/kafka"}, {"log.dirs": None, "log.dir": "/srv/kafka/"}),
        ({"log.dirs": "/a", "log.dir": "/b"}, {"log.dir": "/c"}),
        ({"log.dirs": "/a,/b", "metadata.log.dir": "/a"}, {"metadata.log.dir": None}),
        ({"log.dirs": "/a,/b"}, {"log.dirs": "/b,/a", "metadata.log.dir": "/a"}),
        (
            {"listeners": "SSL://a:1", ADVERTISED: "SSL://a:1", PROTOCOLS: "SSL:SSL"},
            {ADVERTISED: None, PROTOCOLS: None},
        ),
        (
            {"security.inter.broker.protocol": "SSL"},
            {"security.inter.broker.protocol": None, "inter.broker.listener.name": "SSL"},
        ),
        ({"listeners": "PLAINTEXT://localhost:9092"}, {"listeners": "PLAINTEXT://127.0.0.1:9092"}),
    ],
)
def test_any_other_change_is_only_shown(cluster, before, changes):
    change_in_restarts(cluster, before, changes)

    assert cluster.apply().kind == "held"
    assert cluster.list_events("compared")[0].fields["changes"]


def test_a_shorter_retention_in_another_unit_is_found_although_the_old_line_is_gone(cluster):
    change_in_restarts(cluster, {HOURS: "720"}, {HOURS: None, MILLISECONDS: "1000"})

    assert cluster.apply().kind == "failed"


def test_a_new_default_stops_nothing_and_is_shown_apart_from_the_set_values(cluster):
    change_in_restarts(cluster, {}, {"num.io.threads": "16"}, defaults={HOURS: "1"})

    assert cluster.apply().kind == "held"
    (event,) = cluster.list_events("compared")
    assert event.fields["newDefaults"] == [f"The default of {HOURS} has changed: it was 168, and is 1."]
    assert [len(section.items) for section in event.sections] == [1, 1]


@pytest.mark.extended
@pytest.mark.parametrize(
    ("announced", "hours", "kind"),
    [({HOURS: "24"}, "24", "held"), ({HOURS: "48"}, "24", "failed"), ({}, None, "failed")],
)
def test_only_the_value_that_a_file_has_announced_is_expected(cluster, announced, hours, kind):
    change_in_restarts(cluster, {HOURS: "720", "num.io.threads": "16"}, {HOURS: hours, "num.io.threads": None})
    for node_id in (1, 2, 3):
        others = cluster.facts.get_static_config(node_id).current
        config = StaticConfig(
            {**others, HOURS: "720", "num.io.threads": "16"}, {**others, **announced, "a.password": "hunter2"}
        )
        cluster.facts = cluster.facts.with_static_configs({node_id: config})

    assert cluster.apply().kind == kind
    assert "hunter2" not in cluster.state_file.read_text()


def test_an_announced_value_may_replace_its_synonym(cluster):
    change_in_restarts(cluster, {HOURS: "720"}, {HOURS: None, MILLISECONDS: "1000"})
    for node_id in (1, 2, 3):
        others = cluster.facts.get_static_config(node_id).current
        config = StaticConfig({**others, HOURS: "720"}, {**others, MILLISECONDS: "1000"})
        cluster.facts = cluster.facts.with_static_configs({node_id: config})

    assert cluster.apply().kind == "held"


def test_a_listener_that_gains_sasl_with_unsigned_tokens_stops_the_run(cluster):
    before = LISTENERS | {"listener.name.internal.sasl.enabled.mechanisms": "OAUTHBEARER"}
    change_in_restarts(cluster, before, {PROTOCOLS: "INTERNAL:SASL_SSL,CLIENT:SASL_SSL"})

    assert "now accepts OAUTHBEARER" in cluster.apply().fields["seen"][0]


def test_an_excerpt_of_a_file_announces_no_removal():
    config = StaticConfig({"process.roles": "broker", "num.io.threads": "16"}, {"node.id": "2"})

    assert record_announcements(config, describe({})) == {"node.id": "2"}


@pytest.mark.parametrize(
    ("changes", "defaults", "answer", "questions", "restarted_ids"),
    [
        ({"num.io.threads": "16"}, {}, True, 1, [2, 3, 1]),
        ({"num.io.threads": "16"}, {}, False, 1, [2]),
        ({}, {"num.io.threads": "16"}, False, 0, [2, 3, 1]),
    ],
)
def test_a_terminal_is_asked_once_about_set_values(cluster, changes, defaults, answer, questions, restarted_ids):
    answers = []
    change_in_restarts(cluster, {}, changes, defaults)
    cluster.connection["_console"] = Console(confirm_changes=lambda: answers.append(answer) or answer)

    cluster.apply()

    assert (len(answers), cluster.restarted_ids) == (questions, restarted_ids)


def test_each_config_of_each_release_is_either_judged_or_listed_as_harmless():
    lines = Path(__file__).with_name("harmless-configs.txt").read_text().splitlines()
    harmless = {line for line in lines if not line.startswith("#")}
    judged = {*ENDPOINT_CONFIGS, *(synonym for name in RULES for synonym in synonyms(name))}
    defined = {name for release in REGISTERING_RELEASES for name in definitions("broker", release).keys}

    assert defined - judged == harmless
    assert judged - defined == {ALLOW, "super.users"}


def test_the_reference_has_each_rule():
    page = (ROOT / "docs/reference/verification.md").read_text()

    assert [name for name in RULES if f"`{name}`" not in page] == []


@pytest.mark.extended
@pytest.mark.parametrize(
    ("before", "changes"),
    [({FLUSH: "10"}, {FLUSH: "1000"}), (FLUSHING | {FLUSH: "60000"}, {SCHEDULER: "5000"}), (FLUSHING, {FLUSH: "10"})],
)
def test_a_flush_interval_that_stays_in_effect_stops_nothing(cluster, before, changes):
    change_in_restarts(cluster, before, changes)

    assert cluster.apply().kind == "held"


@pytest.mark.extended
@pytest.mark.parametrize(("voters", "has_cost"), [((1, 2), True), ((1, 2, 3), False)])
def test_advice_to_stop_a_voter_follows_its_cost(cluster, voters, has_cost):
    cluster.facts = build_cluster("4.1", voters=voters)
    change_in_restarts(cluster, {HOURS: "720"}, {HOURS: "1"})

    first_advice, *_ = cluster.apply(accept=["quorum"]).fields["goOn"].splitlines()

    assert ("no leader while" in first_advice, first_advice.startswith("Act now")) == (has_cost, not has_cost)
