"""An upgrade by an admin without CLUSTER_ACTION, who leaves one step to a super user."""

from __future__ import annotations

import shlex

import trustme

from kafkaproto.client import ClientConfig
from tests.support.certificates import Certificates
from tests.support.releases import NEWEST_RELEASE

from .case_table import format_row
from .network import format_host_name
from .node import BROKER, CONTROLLER, STALE_ID
from .planner import request_plan
from .security import (
    AUTHORIZER,
    allow,
    allow_on_cluster,
    authenticate_traffic,
    build_sasl_ssl_client,
    build_sasl_ssl_settings,
)
from .upgrade import under_load

_TARGET = NEWEST_RELEASE
_FILE_PROVIDER = {
    "config.providers": "file",
    "config.providers.file.class": "org.apache.kafka.common.config.provider.FileConfigProvider",
}


def ordinary_admin(cluster):
    """3.9, a stale registration, SASL_SSL, ACLs and a config provider; no CLUSTER_ACTION, and a new plan per step"""
    super_user_file, admin_file = _boot(cluster)
    cluster.planner_credentials = ["--command-config", super_user_file]
    first_report = request_plan(cluster, _TARGET)
    assert first_report["complete"], first_report["notChecked"]

    cluster.add_stale_registration(STALE_ID, release="3.9")
    cluster.planner_credentials = ["--command-config", admin_file]
    with under_load(cluster, final_roll=False) as executor:
        first_report = _plan_with_each_access(cluster, restarted_ids=[1, 2])
        options = ["--release-version", _TARGET, "--bootstrap-server", cluster.broker_addresses]
        ending = executor.apply(*options)
        assert (ending["event"], ending["doneNodeIds"]) == ("manual", [1, 2]), ending
        assert "CLUSTER_ACTION" in ending["goOn"], ending

        command = _plan_with_each_access(cluster, restarted_ids=[])["plan"][0]["command"]
        assert f"--controller-id {STALE_ID} --reregister" in command
        denial = cluster.shell.run(command)
        assert "CLUSTER_ACTION" in denial.stdout + denial.stderr
        result = cluster.shell.run(command.replace(shlex.quote(admin_file), shlex.quote(super_user_file)))
        assert result.returncode == 0, result.stdout + result.stderr

        report = _plan_with_each_access(cluster, restarted_ids=[])
        assert [step["feature"] for step in report["plan"]] == ["metadata.version"], report["plan"]
        executor.execute_plan(report, *options)

    for options in _list_accesses(cluster):
        report = request_plan(cluster, _TARGET, *options)
        assert (report["plan"], report["blocked"]) == ([], False), report
    return format_row(ordinary_admin.__name__, ordinary_admin.__doc__, _TARGET, first_report, executor.observer)


def _boot(cluster):
    """Start a controller and a broker, and return the client properties files of the super user and of the admin."""
    certificates = Certificates(cluster.directory, trustme.CA())
    trust = certificates.write_trust_store()
    cluster.settings |= AUTHORIZER | build_sasl_ssl_settings() | trust | _FILE_PROVIDER
    for node in cluster.define("3.9", {1: CONTROLLER, 2: BROKER}):
        node.settings |= certificates.write_key_store(node.host, format_host_name(node.node_id))

    super_user = build_sasl_ssl_client("node", trust)
    super_user_file = cluster.write_client_properties("node", super_user)
    cluster.controller_config = ClientConfig.from_properties(super_user)
    cluster.broker_credentials = ["--command-config", super_user_file]
    authenticate_traffic(cluster, trust)
    cluster.start_all()

    allow_on_cluster(cluster, "operator", "Alter", "AlterConfigs")
    allow(cluster, "operator", "--topic", "*", "--operation=Describe", "--operation=DescribeConfigs")
    cluster.topics.create("orders")
    return super_user_file, cluster.write_client_properties("operator", build_sasl_ssl_client("operator", trust))


def _list_accesses(cluster):
    """Return the options for the brokers, for the controllers, and for brokers whose controllers reject the client."""
    at_brokers = ["--bootstrap-server", cluster.broker_addresses]
    plaintext_file = cluster.write_client_properties("plaintext", {"security.protocol": "PLAINTEXT"})
    at_controllers = ["--bootstrap-controller", cluster.controller_addresses]
    return at_brokers, at_controllers, [*at_brokers, "--controller-command-config", plaintext_file]


def _plan_with_each_access(cluster, *, restarted_ids):
    """Check the roles and the restarts of each access's plan, and return the report that was made at the brokers."""
    reports = [request_plan(cluster, _TARGET, *options) for options in _list_accesses(cluster)]
    for report in reports:
        assert [restart["nodeId"] for step in report["plan"] for restart in step["restarts"]] == restarted_ids, report
    at_brokers, at_controllers, _ = reports
    for report in (at_brokers, at_controllers):
        kinds = {row["nodeId"]: row["kind"] for row in report["nodes"]}
        assert kinds == {1: "voter", 2: "broker", STALE_ID: "non-voter"}, report["nodes"]
    return at_brokers
