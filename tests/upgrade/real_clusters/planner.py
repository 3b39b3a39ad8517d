"""Runs the planner's commands against a cluster."""

from __future__ import annotations

import json
import re
import shlex
from dataclasses import replace

from kafkaupgrade import plan_upgrade, render_json
from kafkaupgrade.commands import kafka_upgrade, upgrade_options

# The exit codes of the planner's commands.
PASSED = 0
BLOCKED = 1
ERROR = 2
INCOMPLETE = 3
_EXIT_CODES = {"passed": PASSED, "blocked": BLOCKED, "incomplete": INCOMPLETE}
_SOURCES = {"--from", "--bootstrap-server", "--bootstrap-controller"}


def add_connection(cluster, options):
    """Return the options together with those that reach the cluster, by default at the running controllers."""
    source = ["--bootstrap-controller", cluster.controller_addresses] if _SOURCES.isdisjoint(options) else []
    return [*options, *source, *cluster.connect_to_options, *cluster.planner_credentials]


def run_planner(cluster, command, *options):
    """Run a command such as ``kafka-upgrade check``."""
    return cluster.shell.run(f"{command} {shlex.join(add_connection(cluster, options))}")


def request_report(cluster, subcommand, *options):
    """The JSON of ``kafka-upgrade``, whose outcome must match its exit code."""
    return _parse_report(run_planner(cluster, f"kafka-upgrade {subcommand}", *options, "--format", "json"))


def ask_to_stop(cluster, *options, node_id):
    return request_report(cluster, "ok-to-stop", "--node-id", str(node_id), *options)


def run_gate(cluster, command, wait_s):
    """The JSON of a plan's ``okToStop`` or ``health`` command. Its ``--wait`` is shortened, but never added."""
    shortened = re.sub(r"(?<=--wait )\d+", lambda planned: str(min(int(planned[0]), wait_s)), command)
    return _parse_report(cluster.shell.run(f"{shortened} --format json"))


def _parse_report(result):
    assert result.stdout, result.stderr
    report = json.loads(result.stdout)
    assert result.returncode == _EXIT_CODES[report["outcome"]]
    return report


def request_plan(cluster, target, *options):
    return request_report(cluster, "plan", "--release-version", target, *options)


def can_succeed(step):
    """Whether a plan says that this step can succeed after the earlier ones."""
    return step["done"]


def check_downgrade_claims(cluster, step):
    """If the step has raised metadata.version, compare its claims about a downgrade with Kafka's dry run."""
    if step["feature"] != "metadata.version" or step["to"] <= step["from"]:
        return
    downgrade = cluster.shell.run_features(f"downgrade --feature metadata.version={step['from']} --dry-run")
    is_rejected = downgrade.returncode != 0
    metadata_version_effect, *_ = step["effects"]
    is_announced = "cannot be downgraded" in metadata_version_effect
    assert is_rejected == is_announced, downgrade.stdout
    if is_rejected:
        assert not step["wayBack"], "the step is called reversible"


def predict(cluster, target, *options):
    """The JSON of a plan whose verdict only predicts Kafka's ``upgrade --release-version``, as on the live page."""
    arguments = ["plan", "--release-version", target, *add_connection(cluster, options)]
    parsed = kafka_upgrade.build_parser().parse_args(arguments)
    inputs = upgrade_options.build_inputs(parsed, kafka_upgrade.PROGRAM)
    facts = upgrade_options.inspect_source(parsed.source, inputs, kafka_upgrade.PROGRAM)
    goal = replace(upgrade_options.build_goal(parsed, kafka_upgrade.PROGRAM), predicts_kafka=True)
    report = render_json(plan_upgrade(facts, goal))
    cluster.log(f"prediction for {shlex.join(arguments)}\n{json.dumps(report)}")
    return report


def check_with_binaries(cluster, target, *options):
    """The status that the target's own binaries give the cluster, and the report."""
    report = request_report(cluster, "check", "--release-version", target, "--kafka-home", "auto", *options)
    (status,) = [rule["status"] for rule in report["rules"] if rule["name"] == "binaries_accept_their_inputs"]
    return status, report
