"""Runs the planner's commands against a cluster."""

from __future__ import annotations

import json
import shlex

PASSED, BLOCKED, ERROR, INCOMPLETE = range(4)
_EXIT_CODES = {"passed": PASSED, "blocked": BLOCKED, "incomplete": INCOMPLETE}
_SOURCES = {"--from", "--bootstrap-server", "--bootstrap-controller"}


def run_planner(cluster, command, *options):
    """Run a command such as ``kafka-upgrade check``, by default at the running controllers."""
    arguments = list(options)
    if _SOURCES.isdisjoint(options):
        arguments += ["--bootstrap-controller", cluster.controllers]
    return cluster.run_shell(f"{command} {shlex.join([*arguments, *cluster.mappings, *cluster.credentials])}")


def request_report(cluster, subcommand, *options):
    """The JSON of ``kafka-upgrade``, whose outcome must match its exit code."""
    result = run_planner(cluster, f"kafka-upgrade {subcommand}", *options, "--format", "json")
    assert result.stdout, result.stderr
    report = json.loads(result.stdout)
    assert result.returncode == _EXIT_CODES[report["outcome"]]
    return report


def request_plan(cluster, target, *options):
    return request_report(cluster, "plan", "--release-version", target, *options)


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
