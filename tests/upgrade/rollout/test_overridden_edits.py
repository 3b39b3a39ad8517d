"""What a plan and an ending say about edits of files that dynamic configs override. The brokers are 4 and 5."""

import json
from dataclasses import replace
from unittest import mock

import pytest

from kafkaproto.common.constants import ConfigResourceType
from kafkaproto.kraft.metadata.configs import ALL_BROKERS, Resource
from kafkaproto.messages import ConfigRecord
from kafkaproto.protocol.releases import ELIGIBLE_LEADER_REPLICAS_VERSION
from kafkaupgrade.checks.findings import Severity
from kafkaupgrade.checks.overridden_edits import find_overridden_edits, select_overrides
from kafkaupgrade.checks.rules.config_overrides import file_edits_take_effect
from kafkaupgrade.facts.cluster import StaticConfig
from kafkaupgrade.facts.dynamic_configs import DynamicConfigs
from kafkaupgrade.planning.override_removal import format_commands, plan_removal
from mockcontroller.decisions.configs import static_configs
from tests.support.upgrade.clusters import build_cluster, configure, edit_file
from tests.upgrade.rollout.serving_cluster import QUICK, check_stopped_at_first, serve, virtually
from tests.upgrade.situations import UNOBSERVABLE, apply_rule, build_situation, list_severities, take_configs_from_file

MS = "log.retention.ms"
HOURS = "log.retention.hours"
MIN_ISR = "min.insync.replicas"
FETCHERS = "num.replica.fetchers"
CLIENT = "listener.name.client."
STORE = "ssl.keystore.location"
PASSWORD = "ssl.keystore.password"
KEY = "ssl.keystore.key"
ALL = "--entity-default"
OWN = "--entity-name 4"
HOUR = {MS: "3600000"}


def build(edits, *, old=(), own=(), cluster_wide=(), edited_ids=(4, 5), release="4.1", has_elr=False):
    """Build a cluster in which only broker 4 has dynamic configs of its own."""
    facts = build_cluster(release, brokers=(4, 5))
    for node_id in (4, 5):
        facts = edit_file(configure(facts, node_id, dict(old)), node_id, edits if node_id in edited_ids else {})
    values = {ALL_BROKERS: dict(cluster_wide), Resource(ConfigResourceType.BROKER, "4"): dict(own)}
    levels = {**facts.levels, ELIGIBLE_LEADER_REPLICAS_VERSION: int(has_elr)}
    return replace(facts, dynamic_configs=DynamicConfigs(values), levels=levels)


def shorten(commands):
    return [command.partition("--entity-type brokers ")[2] for command in commands]


def test_the_plan_warns_and_says_which_value_applies_on_each_node():
    (finding,) = apply_rule(file_edits_take_effect, build({HOURS: "-1"}, own={MS: "5"}, cluster_wide=HOUR))

    assert (finding.severity, finding.is_choice, finding.advice.commands) == (Severity.WARNING, False, ())
    assert f"On node 4, the per-broker dynamic {MS}=5 applies, not the file's {HOURS}=-1." in finding.text
    assert f"On node 5, the cluster-wide dynamic {MS}=3600000 applies" in finding.text


@pytest.mark.parametrize(
    "facts",
    [
        build({"num.partitions": "2"}, old={MS: "-1"}, cluster_wide=HOUR),
        build({HOURS: "1"}, cluster_wide=HOUR),
        build({HOURS: None, MS: "7200000"}, old={HOURS: "2"}, cluster_wide=HOUR),
        build({HOURS: "5"}, old={MS: "-1"}, cluster_wide=HOUR),
        build({"log.cleanup.policy": "compact, delete"}, own={"log.cleanup.policy": "compact,delete"}),
        build({STORE: "/new"}, old={CLIENT + STORE: "/old"}, own={CLIENT + STORE: "/renewed"}),
        build({PASSWORD: "a"}, old={PASSWORD: UNOBSERVABLE}, own={CLIENT + STORE: "/renewed", CLIENT + PASSWORD: "b"}),
        build({"max.connections": "9"}, own={f"{CLIENT}max.connections": "5"}),
        build({f"{CLIENT}num.network.threads": "4"}, own={"num.network.threads": "5"}),
        build({"ssl.client.auth": "required"}, own={f"{CLIENT}ssl.client.auth": "none"}),
        build({"ssl.client.auth": "required"}, own={"ssl.client.auth": "none"}, release="3.9"),
    ],
)
def test_the_plan_is_silent_unless_an_edit_loses_its_effect(facts):
    assert apply_rule(file_edits_take_effect, facts) == ()


def test_a_file_alone_cannot_show_an_edit():
    facts = take_configs_from_file(build({}, old={MS: "-1"}, own=HOUR), 4)

    assert list_severities(apply_rule(file_edits_take_effect, facts)) == [Severity.ASSUMPTION]


@pytest.mark.parametrize(
    ("facts", "commands"),
    [
        (
            build({MS: "-1"}, own={MS: "5"}, cluster_wide=HOUR),
            [f"{ALL} --delete-config {MS}", f"{OWN} --delete-config {MS}"],
        ),
        (build({HOURS: "2"}, cluster_wide=HOUR, edited_ids=[4]), [f"{OWN} --add-config {MS}=7200000"]),
        (build({MS: "-1"}, own={MS: "5"}, cluster_wide=HOUR, edited_ids=[4]), [f"{OWN} --add-config {MS}=-1"]),
        (build({MS: "-1"}, old=HOUR, cluster_wide=HOUR, edited_ids=[4]), [f"{ALL} --delete-config {MS}"]),
        (build({HOURS: "-1"}, cluster_wide=HOUR, release="3.7"), [f"{ALL} --add-config {MS}=-1"]),
        (build({MS: None}, old={MS: "-1"}, cluster_wide=HOUR), []),
        (build({MIN_ISR: "2"}, cluster_wide={MIN_ISR: "1"}, has_elr=True), [f"{ALL} --add-config {MIN_ISR}=2"]),
        (build({MIN_ISR: "2"}, cluster_wide={MIN_ISR: "1"}, has_elr=True, edited_ids=[4]), []),
        (
            build({FETCHERS: "5"}, own={FETCHERS: "2"}),
            [f"{OWN} --add-config {FETCHERS}=4", f"{OWN} --delete-config {FETCHERS}"],
        ),
        (
            build({FETCHERS: "2"}, cluster_wide={FETCHERS: "8"}),
            [f"{ALL} --add-config {FETCHERS}=4", f"{ALL} --delete-config {FETCHERS}"],
        ),
        (
            build(
                {STORE: "/new"},
                own={CLIENT + STORE: "/a", CLIENT + PASSWORD: "b", f"{CLIENT}ssl.truststore.location": "/c"},
            ),
            [f"{OWN} --delete-config {CLIENT}{STORE},{CLIENT}{PASSWORD}"],
        ),
    ],
)
def test_the_commands_are_valid_and_spare_other_nodes(facts, commands):
    before = build_situation(facts)
    edits = [
        edit for node in before.members.values() for edit in find_overridden_edits(node, select_overrides(before, node))
    ]
    restarted = {node_id: StaticConfig(config.next, config.next) for node_id, config in facts.static_configs.items()}
    after = build_situation(facts.with_static_configs(restarted))

    removal = plan_removal(after, edits)

    assert shorten(format_commands(after, [removal])) == commands
    assert commands or removal.remark


@pytest.mark.extended
def test_an_announced_edit_that_command_has_not_made_gets_no_command(cluster):
    cluster.facts = build({MS: "-1"}, cluster_wide=HOUR)
    unchanged = {5: cluster.facts.static_configs[5]}

    def restart(request):
        cluster.start(request.planned)
        cluster.facts = cluster.facts.with_static_configs(unchanged)

    cluster.restart = restart
    ending = cluster.apply()

    (entry,) = ending.fields["overriddenConfigs"]
    assert (ending.kind, entry["awaitedNodeIds"], ending.fields["overrideCommands"]) == ("held", [5], [])


def test_a_sensitive_value_is_neither_printed_nor_stored(cluster):
    cluster.facts = build({KEY: "hunter2"}, old={KEY: UNOBSERVABLE}, own={CLIENT + KEY: "hunter3"})
    hidden = {4: cluster.facts.static_configs[4]}

    def restart(request):
        cluster.start(request.planned)
        cluster.facts = cluster.facts.with_static_configs(hidden)

    cluster.restart = restart
    ending = cluster.apply()

    assert shorten(ending.fields["overrideCommands"]) == [f"{OWN} --delete-config {CLIENT}{KEY}"]
    assert "hunter" not in json.dumps([event.as_json() for event in cluster.events])
    account = json.loads(cluster.state_file.read_text())["progress"]["accounts"]["4"]
    assert account["evidence"]["overrides"]["file_values"] == {CLIENT + KEY: "[hidden]"}


@pytest.mark.extended
def test_an_unedited_node_whose_value_changes_too_is_named(cluster):
    cluster.facts = configure(build({MS: "-1"}, cluster_wide=HOUR, edited_ids=[4]), 5, {MS: "-1"})

    assert "also apply to node 5" in cluster.apply().fields["overriddenConfigs"][0]["message"]


def test_harm_to_an_unedited_node_withholds_the_command(cluster):
    facts = build(HOUR, own={MS: "5"}, cluster_wide={MS: "-1"}, edited_ids=[4])
    cluster.facts = replace(configure(facts, 5, HOUR), config_files={})

    fields = cluster.apply().fields

    assert "node 5 deletes data sooner" in fields["overriddenConfigs"][0]["message"]
    assert fields["overrideCommands"] == []


@pytest.mark.parametrize(
    ("edits", "counts"), [({MS: "5"}, [0, 1, 1]), ({MS: None}, [0, 1, 0])], ids=["shorter", "lost beside a synonym"]
)
def test_a_harmful_edit_gets_its_command_only_if_it_is_expected_and_always_a_warning(cluster, edits, counts):
    cluster.facts = replace(build(edits, old={MS: "-1", HOURS: "168"}, cluster_wide={MS: "-1"}), config_files={})

    endings = [cluster.apply(), cluster.apply(accept=[f"change={MS}"])]
    cluster.facts = replace(
        cluster.facts, config_files={node_id: cluster.facts.get_config_file(node_id) for node_id in (4, 5)}
    )
    endings.append(cluster.apply())

    assert [len(ending.fields["overrideCommands"]) for ending in endings] == counts
    assert all("deletes data sooner" in ending.fields["overriddenConfigs"][0]["message"] for ending in endings)


def edit_in_restarts(cluster, old, new):
    def list_settings(node):
        return new if node.node_id in cluster.restarted_ids else old

    return mock.patch.object(static_configs, "list_controller_settings", list_settings)


@pytest.mark.extended
@virtually
async def test_mock_nodes_get_the_command_only_after_the_last_restart_of_several_runs(tmp_path):
    async with serve(tmp_path) as cluster:
        record = ConfigRecord(resource_type=ConfigResourceType.BROKER, resource_name="", name=MS, value="3600000")
        await cluster.simulated.write(record)
        with edit_in_restarts(cluster, {}, {MS: "-1"}):
            pause = await cluster.apply(max_nodes=2, **QUICK)
            ending = await cluster.apply(**QUICK)

    assert (pause.fields["overriddenConfigs"][0]["awaitedNodeIds"], pause.fields["overrideCommands"]) == ([1], [])
    assert (ending.kind, ending.fields["overriddenConfigs"][0]["nodeIds"]) == ("completed", [1, 2, 3])
    (section,) = [section for section in ending.sections if section.title == "Not in effect"]
    assert shorten(section.items[-1].commands) == [f"{ALL} --delete-config {MS}"]


@virtually
async def test_an_empty_override_of_a_mock_node_stops_the_run_but_a_renamed_directory_does_not(tmp_path):
    override = "listener.name.replication.ssl.endpoint.identification.algorithm"
    async with serve(tmp_path) as cluster:
        with edit_in_restarts(cluster, {"log.dir": "/srv/kafka"}, {"log.dirs": "/srv/kafka", override: ""}):
            check_stopped_at_first(cluster, await cluster.apply(**QUICK), f"change={override}")
