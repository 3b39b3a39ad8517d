"""Tests what the files of ``--server-properties`` add to the planner's facts about a cluster.

A node runs with its ``current`` static configs, and will restart with the ``next`` ones. A `Gap` is something that
the planner could not read. By default `build_cluster` returns the facts of a healthy cluster of release 4.1 with
voters 1, 2 and 3, of which 1 leads.
"""

from pathlib import Path

import pytest

from kafkaproto.records.state_files import MetaProperties, write_meta_properties
from kafkaupgrade import Unknown
from kafkaupgrade.checks.rules.node_files import files_keep_directories_and_listeners
from kafkaupgrade.facts.cluster import Gap, StaticConfig, StoredIdentity
from kafkaupgrade.inspection import file_facts
from kafkaupgrade.inspection.node_files import NodeFile, read_node_files
from tests.support.upgrade.clusters import CLUSTER_ID, VOTERS, build_cluster, configure, format_voter_list
from tests.upgrade.situations import apply_rule

UNREADABLE = Unknown("unreadable")
RACK_CONFIG = {"broker.rack": "a"}


def build_file(node_id, properties=RACK_CONFIG):
    return NodeFile(Path(f"{node_id}.properties"), node_id, properties)


def build_cluster_without_configs_of(node_id):
    return build_cluster().with_static_configs({node_id: StaticConfig(current=UNREADABLE, next=UNREADABLE)})


def test_meta_properties_adds_the_stored_ids(tmp_path):
    path = tmp_path / "meta.properties"
    path.write_text(f"version=1\nnode.id=2\ncluster.id={CLUSTER_ID}\ndirectory.id=zbYBjy6jQsecZuWVTQWD4g\n")
    facts = file_facts.add_node_files(build_cluster(), read_node_files([f"1={path}"]))
    assert facts.identities == (
        StoredIdentity(node_id=1, origin=str(path), stored_node_id=2, stored_cluster_id=CLUSTER_ID),
    )


def test_file_stands_in_for_running_configs_that_are_unknown():
    facts = file_facts.add_node_files(build_cluster_without_configs_of(node_id=1), [build_file(node_id=1)])
    assert facts.static_configs[1] == StaticConfig(current=RACK_CONFIG, next=RACK_CONFIG, is_from_file=True)


def test_unreadable_file_makes_only_the_next_configs_unknown():
    cluster = build_cluster()
    facts = file_facts.add_node_files(cluster, [build_file(node_id=1, properties=UNREADABLE)])
    assert facts.static_configs[1] == StaticConfig(current=cluster.static_configs[1].current, next=UNREADABLE)


def test_only_the_file_of_a_node_that_hides_its_configs_is_needed():
    files = [build_file(node_id=1), build_file(node_id=2)]
    _, needed_files = file_facts.add_files_of_live_nodes(build_cluster_without_configs_of(node_id=2), files)
    assert needed_files == [build_file(node_id=2)]


def test_missing_files_are_assumed_to_be_unedited():
    facts, _ = file_facts.add_files_of_live_nodes(build_cluster(), files=[])
    (assumption,) = facts.assumptions
    assert "file still has the configs that it runs with" in assumption


def test_file_of_a_node_outside_the_cluster_is_a_gap():
    files = [build_file(node_id) for node_id in (1, 4, 9)]
    facts = file_facts.report_unused_files(build_cluster(voters=[1], brokers=[4]), files)
    assert facts.gaps == (Gap("the file 9.properties", Unknown("the cluster shows no node 9")),)


def test_controller_that_only_a_voter_list_names_is_added():
    leader_id, listed_id = 1, 9
    facts = configure(build_cluster(), leader_id, {VOTERS: format_voter_list([leader_id, listed_id])})
    facts = file_facts.add_listed_controllers(facts, running=UNREADABLE)
    assert facts.controllers[listed_id].running == UNREADABLE


@pytest.mark.parametrize(
    ("stored_id", "is_certain"),
    [
        pytest.param(1, True, id="own id"),
        pytest.param(2, False, id="id of another node"),
    ],
)
def test_log_directory_certainly_belongs_to_a_node_only_if_it_stores_its_id(tmp_path, stored_id, is_certain):
    write_meta_properties(tmp_path / "meta.properties", MetaProperties(CLUSTER_ID, node_id=stored_id))
    (identity,) = file_facts.read_stored_identities([build_file(node_id=1, properties={"log.dirs": str(tmp_path)})])
    assert identity.stored_node_id == stored_id
    assert identity.is_certain is is_certain


def test_log_directory_that_two_nodes_name_is_attributed_to_neither(tmp_path):
    write_meta_properties(tmp_path / "meta.properties", MetaProperties(CLUSTER_ID, node_id=1))
    files = [build_file(node_id, {"log.dirs": str(tmp_path)}) for node_id in (1, 2)]
    assert list(file_facts.read_stored_identities(files)) == []


CONTAINER_CONFIG = {
    "advertised.listeners": "CLIENT://kafka:9092",
    "listeners": "CLIENT://0.0.0.0:9092",
    "log.dirs": "/var/lib/kafka/data",
    "ssl.keystore.location": "/etc/kafka/secrets/kafka.jks",
    "listener.name.client.ssl.client.auth": "required",
    "ssl.principal.mapping.rules": "DEFAULT",
    "broker.rack": "a",
}
SAME_ADDRESS = {"advertised.listeners": "CLIENT://kafka:9092"}


def add_environment(variable_prefix, configs):
    file = NodeFile(Path("kafka.env"), 1, configs, variable_prefix=variable_prefix)
    return file_facts.add_node_files(configure(build_cluster(), 1, CONTAINER_CONFIG), [file])


@pytest.mark.parametrize(
    ("variable_prefix", "configs", "added_names"),
    [
        pytest.param("KAFKA_", SAME_ADDRESS, {"listeners", "log.dirs", "ssl.keystore.location"}, id="Confluent"),
        pytest.param(
            "KAFKA_",
            {"advertised.listeners": "CLIENT://kafka:9999", "log.dirs": "/other"},
            {"ssl.keystore.location"},
            id="other address and directory",
        ),
        pytest.param(
            "KAFKA_CFG_",
            SAME_ADDRESS,
            {"ssl.keystore.location", "listener.name.client.ssl.client.auth"},
            id="Bitnami, whose own directory is another",
        ),
        pytest.param("", SAME_ADDRESS, set(), id="properties file"),
    ],
)
def test_environment_file_keeps_the_running_values_that_the_start_script_sets(variable_prefix, configs, added_names):
    facts = add_environment(variable_prefix, configs)
    assert facts.static_configs[1].next == configs | {name: CONTAINER_CONFIG[name] for name in added_names}


def test_values_from_the_start_script_are_an_assumption():
    (assumption,) = add_environment("KAFKA_", SAME_ADDRESS).assumptions
    assert assumption.endswith("configs listeners, log.dirs, ssl.keystore.location.")


def test_a_log_directory_that_depends_on_the_image_is_a_warning():
    findings = apply_rule(files_keep_directories_and_listeners, add_environment("KAFKA_", SAME_ADDRESS))

    [warning] = [finding for finding in findings if finding.severity == "warning"]
    assert "lacks KAFKA_LOG_DIRS" in warning.text
