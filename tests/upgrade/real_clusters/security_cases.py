"""Upgrades of clusters with authentication and ACLs.

A case builds a cluster, which `CaseTable` then upgrades to ``target`` by the plan, under load. ``causes`` are the
kinds of blockers that the planner must report, by default outdated brokers and controllers.

A case's docstring is its row in the summary table, and begins with the Kafka release.
"""

from __future__ import annotations

import json

import trustme

from kafkaproto.client import ClientConfig
from tests.support.certificates import Certificates
from tests.support.releases import NEWEST_RELEASE

from .admin_case import ordinary_admin
from .case_table import CaseTable
from .network import format_host_name
from .node import BROKER, COMBINED, CONTROLLER, STALE_ID
from .planner import request_plan, request_report
from .security import (
    AUTHORIZER,
    allow_on_cluster,
    authenticate_traffic,
    boot_with_separate_credentials,
    build_sasl_ssl_client,
    build_sasl_ssl_settings,
)

SECURITY_CASES = CaseTable(ordinary_admin=ordinary_admin)
case = SECURITY_CASES.register


@case(target=NEWEST_RELEASE)
def secured(cluster):
    """3.9, a stale 3.7 registration, TLS with SASL and an authorizer; no super user runs the plan"""
    cluster.boot("3.9", {1: COMBINED}, metadata_version="3.7")
    cluster.add_stale_registration(STALE_ID, release="3.7")
    node = cluster.nodes[1]
    # Until SASL is enabled, the node and the tool that creates the ACLs are anonymous.
    cluster.restart(node_id=1, changes=AUTHORIZER | {"super.users": "User:ANONYMOUS"})
    allow_on_cluster(cluster, "operator", "Alter", "AlterConfigs", "ClusterAction", "DescribeConfigs")
    certificates = Certificates(cluster.directory, trustme.CA())
    trust = certificates.write_trust_store()
    key_store = certificates.write_key_store(node.host, format_host_name(node.node_id))
    cluster.restart(node.node_id, changes=build_sasl_ssl_settings() | trust | key_store)
    _set_client_credentials(cluster, trust)


def _set_client_credentials(cluster, trust):
    """Authenticate the planner as the operator, and the test's own traffic as the node."""
    operator = build_sasl_ssl_client("operator", trust)
    cluster.controller_config = ClientConfig.from_properties(operator)
    cluster.planner_credentials = ["--command-config", cluster.write_client_properties("operator", operator)]
    cluster.broker_credentials = cluster.planner_credentials
    authenticate_traffic(cluster, trust)


@case(target=NEWEST_RELEASE)
def separate_credentials(cluster):
    """3.9, a stale 3.7 registration, SCRAM at brokers and mutual TLS at controllers; first a broker alone"""
    files = boot_with_separate_credentials(cluster, "3.9", {1: CONTROLLER, 2: BROKER}, metadata_version="3.7")
    cluster.add_stale_registration(STALE_ID, release="3.7")
    allow_on_cluster(cluster, "operator", "Describe", "DescribeConfigs", "Alter")
    _check_reports_without_controller_access(cluster, files.operator)

    cluster.planner_credentials = [
        "--broker-command-config",
        files.node,
        "--controller-command-config",
        files.certificate,
    ]
    cluster.plan_options += ["--bootstrap-server", cluster.broker_addresses]
    assert request_report(cluster, "check", *cluster.plan_options)["complete"]


def _check_reports_without_controller_access(cluster, broker_config_file):
    """Check that the reports are incomplete, but still name the stale controller that blocks the upgrade."""
    broker_alone = ["--bootstrap-server", cluster.broker_addresses, "--command-config", broker_config_file]
    report = request_plan(cluster, "3.9", *broker_alone)
    assert report["blocked"] is True
    assert report["complete"] is False
    assert f"controller {STALE_ID}" in json.dumps(report).lower()
    assert request_report(cluster, "check", *broker_alone)["outcome"] == "incomplete"
