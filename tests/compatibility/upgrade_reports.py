"""Exit codes and JSON of ``kafka-upgrade``, and the results of ``kafkaupgrade``."""

import json
import shlex
import uuid
from pathlib import Path
from typing import Any

import pytest

import kafkaupgrade
from kafkaproto.client import ClientConfig
from kafkaproto.client.connect import open_stream
from mockcontroller import running, running_cluster
from tests.compatibility.commands import CLUSTER_ID, Transcript
from tests.compatibility.recordings import mask, mask_text
from tests.support.closed_address import reserve_address
from tests.support.upgrade import clusters
from tests.support.upgrade.kafka_upgrade_runs import ALLOW_BY_DEFAULT, NODES, create_topic, deny_log, shorten_waits

UPGRADE_PROSE = (
    "command",
    "dryRun",
    "okToStop",
    "health",
    "commandArgs",
    "dryRunArgs",
    "okToStopArgs",
    "healthArgs",
    "warningCount",
    "recommendedVersion",
    "instructions",
    "blockers",
    "remedy",
    "reason",
    "verdict",
    "about",
    "effects",
    "rules",
    "assumptions",
    "warnings",
    "notChecked",
    "lines",
    "sections",
)
"""The JSON keys whose values may change between releases: text for people, warnings, and what we suggest."""

CLUSTER_OPTIONS = {"release": "4.2", "metadata_version": "4.0", "cluster_id": CLUSTER_ID, "seed": 1}

CONSTRAINTS = '[[constraint]]\nresource = "topic"\nconfig = "retention.ms"\nfrom = "4.1"\nat_least = 5000\n'

COMMAND_KEYS = ("command", "dryRun", "okToStop", "health")
ARGUMENT_KEYS = tuple(f"{key}Args" for key in COMMAND_KEYS)
UNSTABLE_KEYS = {*UPGRADE_PROSE, "source"} - {*COMMAND_KEYS, *ARGUMENT_KEYS, "rules"}

# Kafka 4.4 rejects the trailing comma.
SERVER_PROPERTIES = """\
process.roles=controller
node.id=3000
controller.listener.names=CONTROLLER
listeners=CONTROLLER://{address}
controller.quorum.bootstrap.servers={address}
metric.reporters=com.example.Reporter,
"""


def index_growing_values(entry: dict[str, Any]) -> dict[str, Any]:
    """Turn the rules and each command's arguments into objects, since a comparison lets only those grow."""
    if "outcome" in entry:
        entry["rules"] = {rule["name"]: rule for rule in entry["rules"]}
    else:
        # The rules that a config violates are prose.
        entry = mask(entry, ["rules"])
    for key in COMMAND_KEYS:
        if entry.get(key) is not None:
            arguments = shlex.split(mask_text(entry[key]))
            entry[key] = dict.fromkeys(arguments, True)
    for key in ARGUMENT_KEYS:
        if entry.get(key) is not None:
            entry[key] = dict.fromkeys(map(mask_text, entry[key]), True)
    return entry


def parse_report(text: str, unstable_keys: set[str] = UNSTABLE_KEYS) -> dict[str, Any]:
    """Return the stable parts of a JSON report."""
    return mask(json.loads(text, object_hook=index_growing_values), unstable_keys)


def record_report(transcript: Transcript, arguments: str) -> None:
    line = f"kafka-upgrade {arguments} --format json"
    report = parse_report(transcript.run(line))
    transcript.results[line]["stdout"] = report


def record_single_controllers(transcript: Transcript) -> None:
    """Plan for clusters of one controller. Each leaves a directory under its name."""
    with reserve_address() as stale_address:
        stale = {"register": [f"9990=4.0@{stale_address}"], "behaviour": "vanilla"}
        cases = {
            "ready": ({}, ["4.2"]),
            "static": ({"quorum": "static"}, ["4.2", "4.2 --dynamic-quorum"]),
            "current": ({"metadata_version": "4.2"}, ["4.2", "4.1 --downgrade", "3.7 --downgrade"]),
            "stale": (stale, ["4.4"]),
            "old_release": ({"release": "4.0"}, ["4.4 --server-properties old_release.properties"]),
        }
        for name, (options, goals) in cases.items():
            with running(data_dir=name, **CLUSTER_OPTIONS | options) as mock:
                transcript.variables[name] = mock.bootstrap
                Path(f"{name}.properties").write_text(SERVER_PROPERTIES.format(address=mock.bootstrap))
                for goal in goals:
                    record_report(transcript, f"plan -C ${name} --release-version {goal}")
    record_report(transcript, "check --from stale --release-version 4.2")


def record_combined_nodes(transcript: Transcript) -> None:
    """Inspect three combined nodes. Each of their states has its own variable for the same address."""
    options = {"cluster_id": CLUSTER_ID, "metadata_version": "4.0", "seed": 1, **ALLOW_BY_DEFAULT}
    with running_cluster(nodes=NODES, broker_listen="127.0.0.1:0", **options) as cluster:
        transcript.variables |= dict.fromkeys(("healthy", "unreplicated", "without_log"), cluster.bootstrap)
        transcript.variables["broker"] = cluster.bootstrap_server
        create_topic(cluster, "orders", min_isr=2)
        record_report(transcript, "check --bootstrap-server $broker")
        record_report(transcript, "plan -C $healthy --release-version 4.4")
        record_report(transcript, "ok-to-stop -C $healthy --node-id 2 --wait 60")
        record_report(transcript, "ok-to-stop -C $healthy --node-id 2 --require-healthy --wait 60")
        record_report(transcript, "plan -C $healthy --restart-all")
        record_report(transcript, "health -C $healthy --node-id 2 --release-version 4.2 --wait 60")
        record_report(transcript, "health -C $healthy --node-id 2 --release-version 4.4")
        record_report(transcript, "health -C $healthy --only-levels 4.0")
        record_report(transcript, "health -C $healthy --only-levels 3.9")
        transcript.run("kafka-upgrade ok-to-stop -C $healthy --node-id 77")
        transcript.run("kafka-upgrade check -C $healthy --gone 2")
        transcript.run("kafka-upgrade check -C $healthy --expect-cluster-id MkU3OEVBNTcwNTJENDM2Qg")

        transcript.run("kafka-configs --bootstrap-server $broker --topic orders --alter --add-config retention.ms=1")
        Path("constraints.toml").write_text(CONSTRAINTS)
        record_report(transcript, "check -C $healthy --release-version 4.2 --config-constraints constraints.toml")

        create_topic(cluster, "single", replicas=1)
        create_topic(cluster, "strict", min_isr=3)
        record_report(transcript, "ok-to-stop -C $unreplicated --node-id 2")
        record_report(transcript, "ok-to-stop -C $unreplicated --node-id 2 --accept-unavoidable")
        record_report(transcript, "ok-to-stop -C $unreplicated --node-id 2 --accept-outage single,strict")

        deny_log(cluster)
        record_report(transcript, "check -C $without_log --release-version 4.2")


def record_exit_codes(transcript: Transcript) -> None:
    """Run the commands that print no JSON. They need the directories of `record_single_controllers`."""
    for arguments in (
        "--help",
        "--unknown",
        "check --from ready",
        "check --from missing",
        "plan --from stale --release-version 4.2 --format markdown",
        "plan --from ready --release-version 9.9",
        "plan --from ready --release-version 4.2 --kafka-home missing",
        "ok-to-stop",
        "health",
    ):
        transcript.run(f"kafka-upgrade {arguments}")


def record_library() -> dict[str, Any]:
    """Plan from Python. The signature of an inspection does not show its keywords, so this call pins them."""
    with running(**CLUSTER_OPTIONS) as mock:
        facts = kafkaupgrade.inspect_cluster(
            bootstrap_controllers=mock.bootstrap,
            bootstrap_servers=None,
            config=ClientConfig(),
            broker_config=None,
            controller_config=None,
            config_file=None,
            broker_config_file=None,
            controller_config_file=None,
            server_properties=[],
            static_voters=None,
            voter_addresses={},
            patched=True,
            schemas=[],
            release_version="4.2",
            kafka_home=None,
            leader_wait_s=60,
            connect=open_stream,
            codec=None,
            on_progress=None,
            on_replay_progress=lambda _: None,
            on_notice=lambda _: None,
        )
    assessment = kafkaupgrade.plan_upgrade(facts, kafkaupgrade.Goal(release_version="4.2"))
    return render_assessment(assessment)


def render_assessment(assessment: kafkaupgrade.Assessment) -> dict[str, Any]:
    report = json.dumps(kafkaupgrade.render_json(assessment))
    return {"exit_code": assessment.exit_code, "report": parse_report(report)}


def record_repairs() -> dict[str, Any]:
    """Plan for damaged clusters. Their facts are built, since those of a mock with dead nodes depend on timing."""
    healthy = clusters.build_cluster("4.2", brokers=(4, 5, 6))
    new_disk = clusters.change_controller(healthy, 3, caught_up=False, new_directory_id=uuid.UUID(int=33))
    gone_nodes = clusters.with_topics(clusters.stop(healthy, 3, 6), orders=clusters.Topic(replicas=(5, 6), min_isr=1))
    return {
        "replaced disk": render_assessment(clusters.plan(new_disk)),
        "gone voter and broker": render_assessment(clusters.plan(gone_nodes, gone={3, 6})),
        "stop without a majority": render_assessment(kafkaupgrade.check_stop(gone_nodes, 2)),
    }


def record_kafka_upgrade() -> dict[str, Any]:
    """Run each subcommand and the library, and return the results by command line or case."""
    transcript = Transcript()
    with pytest.MonkeyPatch.context() as monkeypatch:
        # A stale controller is watched for the whole wait. Running followers need the default on a busy machine.
        shorten_waits(monkeypatch)
        record_single_controllers(transcript)
    record_combined_nodes(transcript)
    record_exit_codes(transcript)
    return {**transcript.results, "library": record_library(), **record_repairs()}
