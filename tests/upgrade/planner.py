"""Runs the planner's commands against a cluster."""

from __future__ import annotations

import json
import re
import shlex

# The exit codes of the planner's commands.
PASSED = 0
BLOCKED = 1
ERROR = 2
INCOMPLETE = 3
_EXIT_CODES = {"passed": PASSED, "blocked": BLOCKED, "incomplete": INCOMPLETE}
_SOURCES = {"--from", "--bootstrap-server", "--bootstrap-controller"}


def run_planner(cluster, command, *options):
    """Run a command such as ``kafka-upgrade check``, by default at the running controllers."""
    arguments = list(options)
    if _SOURCES.isdisjoint(options):
        arguments += ["--bootstrap-controller", cluster.controller_addresses]
    return cluster.shell.run(
        f"{command} {shlex.join([*arguments, *cluster.connect_to_options, *cluster.planner_credentials])}"
    )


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


def explain(cluster, target, *options):
    """The JSON of ``explain-upgrade --plan``."""
    arguments = ["--release-version", target, *options, "--plan", "--format", "json"]
    result = run_planner(cluster, "mock-controller explain-upgrade", *arguments)
    assert result.stdout, result.stderr
    report = json.loads(result.stdout)
    assert result.returncode == (BLOCKED if report["blocked"] else PASSED)
    return report


def check_with_binaries(cluster, target, *options):
    """The status that the target's own binaries give the cluster, and the report."""
    report = request_report(cluster, "check", "--release-version", target, "--kafka-home", "auto", *options)
    (status,) = [rule["status"] for rule in report["rules"] if rule["name"] == "binaries_accept_their_inputs"]
    return status, report
