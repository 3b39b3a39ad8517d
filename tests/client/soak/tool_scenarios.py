"""The scenarios of ``test_tool_faults.py``: each mutating command of the tools, with a valid and an invalid target."""

from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, field
from functools import partial

from tests.client.admin.broker_registration import register_broker
from tests.client.soak.tool_runner import VIA_BROKER, VIA_CONTROLLER, ToolRunner
from tests.support.commands.in_process import RunResult

VOTER_IDS = [1, 2, 3]
VOTER_ID = VOTER_IDS[-1]
OBSERVER_ID = 4
BROKER_ID = 7
UNKNOWN_ID = 8
STALE_ID = 9
"""A controller that is registered, but does not run."""
UNKNOWN_DIRECTORY_ID = "MvDxzVmcRsaTz33bUuRU6A"
UNSUPPORTED_LEVEL = 9
TOPIC = "t"

# The mock's options. "nodes" and "register" have the form ID=RELEASE, and "/vanilla" simulates unpatched Apache Kafka.
CLUSTER_OPTIONS = {
    "nodes": "1=4.4,2=4.4,3=4.4",
    "register": [f"{STALE_ID}=4.4"],
    "topic": [TOPIC],
    "controller_quorum_fetch_timeout_ms": 20,
}
UNPATCHED_4_2 = {"nodes": "1=4.2/vanilla,2=4.2/vanilla,3=4.2/vanilla"}
WITH_STALE_VOTER = {"voters": [*VOTER_IDS, STALE_ID]}
WITH_OBSERVER = {"nodes": f"1=4.4,2=4.4,3=4.4,{OBSERVER_ID}=4.4", "voters": VOTER_IDS}
FINALIZED_AT_4_0 = {"metadata_version": "4.0"}


@dataclass(frozen=True, kw_only=True)
class Scenario:
    """Two calls of a command: one that must succeed, and one that must fail."""

    valid: Callable[[ToolRunner], RunResult]
    invalid: Callable[[ToolRunner], RunResult]
    routes: Sequence[str] = (VIA_CONTROLLER, VIA_BROKER)
    """The bootstrap options to test."""
    options: Mapping[str, object] = field(default_factory=dict)
    """The mock's options in addition to CLUSTER_OPTIONS."""
    unregisters_controller: bool = False

    def is_verifiable(self, route):
        """Whether the tool can look up a write whose response was lost. Brokers show no controller registrations."""
        return route == VIA_CONTROLLER or not self.unregisters_controller


def register_and_unregister_broker(tools, *, unregistered_id):
    register_broker(tools.mock, BROKER_ID)
    return tools.run_cluster("unregister", "--id", unregistered_id)


def remove_stale_voter(tools, directory_id, *flags):
    return tools.run_quorum("remove-controller", "-i", STALE_ID, "-d", directory_id, *flags)


def add_and_delete_user_config(tools, name, value, *, add_to, delete_from):
    added = tools.run_configs("--alter", "--user", add_to, "--add-config", f"{name}={value}")
    assert added.code == 0, added
    return tools.run_configs("--alter", "--user", delete_from, "--delete-config", name)


def build_user_scenario(name, *, value):
    """Delete a config from the user that has it, or from one that lacks it."""
    add_and_delete = partial(add_and_delete_user_config, name=name, value=value, add_to="a")
    return Scenario(
        valid=partial(add_and_delete, delete_from="a"),
        invalid=partial(add_and_delete, delete_from="b"),
        routes=[VIA_BROKER],
    )


SCENARIOS = {
    "unregister a broker": Scenario(
        valid=lambda tools: register_and_unregister_broker(tools, unregistered_id=BROKER_ID),
        invalid=lambda tools: register_and_unregister_broker(tools, unregistered_id=UNKNOWN_ID),
    ),
    "unregister a controller": Scenario(
        valid=lambda tools: tools.run_cluster("unregister-controller", "--id", STALE_ID),
        invalid=lambda tools: tools.run_cluster("unregister-controller", "--id", UNKNOWN_ID),
        unregisters_controller=True,
    ),
    "decommission a controller": Scenario(
        valid=lambda tools: tools.run_cluster("decommission-controller", "--id", STALE_ID),
        invalid=lambda tools: tools.run_cluster("decommission-controller", "--id", UNKNOWN_ID),
        options=FINALIZED_AT_4_0,
    ),
    "reregister on unpatched 4.2": Scenario(
        valid=lambda tools: tools.run_cluster("decommission-controller", "--reregister", "--id", STALE_ID),
        # A voter cannot be decommissioned.
        invalid=lambda tools: tools.run_cluster("decommission-controller", "--reregister", "--id", VOTER_ID),
        routes=[VIA_CONTROLLER],
        options=UNPATCHED_4_2,
    ),
    "reregister on 4.4": Scenario(
        valid=lambda tools: tools.run_cluster("decommission-controller", "--reregister", "-i", STALE_ID),
        invalid=lambda tools: tools.run_cluster("decommission-controller", "--reregister", "-i", UNKNOWN_ID),
        routes=[VIA_CONTROLLER],
    ),
    "remove a voter": Scenario(
        valid=lambda tools: remove_stale_voter(tools, tools.read_directory_id(STALE_ID)),
        invalid=lambda tools: remove_stale_voter(tools, UNKNOWN_DIRECTORY_ID),
        options=WITH_STALE_VOTER,
    ),
    "remove and unregister a voter": Scenario(
        valid=lambda tools: remove_stale_voter(tools, tools.read_directory_id(STALE_ID), "--unregister"),
        invalid=lambda tools: remove_stale_voter(tools, UNKNOWN_DIRECTORY_ID, "--unregister"),
        options=WITH_STALE_VOTER,
        unregisters_controller=True,
    ),
    "add a voter": Scenario(
        valid=lambda tools: tools.run_add_controller(OBSERVER_ID),
        invalid=lambda tools: tools.run_add_controller(VOTER_ID),
        options=WITH_OBSERVER,
    ),
    "upgrade to a release": Scenario(
        valid=lambda tools: tools.run_features("upgrade", "--release-version", "4.4"),
        # This would be a downgrade.
        invalid=lambda tools: tools.run_features("upgrade", "--release-version", "3.9"),
        # With a topic, a killed broker would stop the update, since its min.insync.replicas can no longer be read.
        options=FINALIZED_AT_4_0 | {"topic": []},
    ),
    "downgrade a feature": Scenario(
        valid=lambda tools: tools.run_features("downgrade", "--feature", "transaction.version=1"),
        invalid=lambda tools: tools.run_features("downgrade", "--feature", f"transaction.version={UNSUPPORTED_LEVEL}"),
    ),
    "disable a feature": Scenario(
        valid=lambda tools: tools.run_features("disable", "--feature", "group.version"),
        # metadata.version has no level 0.
        invalid=lambda tools: tools.run_features("disable", "--feature", "metadata.version"),
    ),
    "alter a topic config": Scenario(
        valid=lambda tools: tools.run_configs("--alter", "--topic", TOPIC, "--add-config", "retention.ms=1"),
        invalid=lambda tools: tools.run_configs("--alter", "--topic", "nosuch", "--add-config", "retention.ms=1"),
    ),
    "delete a quota": build_user_scenario("producer_byte_rate", value="1"),
    "delete a SCRAM credential": build_user_scenario("SCRAM-SHA-256", value="[password=x]"),
}
