"""Proves on real nodes that the planner's fallback writes nothing.

If the planner can reach no controller, it sends a validate-only UpdateFeatures request to a broker. Its report is
"blocked" if Kafka rejects the update. Otherwise it is "incomplete", since the controllers could not be inspected.
"""

from __future__ import annotations

from functools import partial

from kafkaproto.protocol.releases import is_since
from tests.support.releases import NEWEST_RELEASE

from .node import BROKER, CONTROLLER, STALE_ID, VERSIONS
from .planner import request_report
from .polling import eventually

_STALE_RELEASE = "4.0"
"""A release between the initial metadata.version and the newest release."""
_LOG_REQUESTS = "-Dorg.slf4j.simpleLogger.log.kafka.request.logger=debug"


def check_fallback_writes_nothing(release, cluster):
    """Check that neither an accepted nor a rejected validation changes the controller's log."""
    controller = _start_idle_cluster(cluster, release)
    _check_log_is_unchanged(cluster, controller, target=release, outcome="incomplete")
    # Kafka rejects the levels of a later release. The newest release has none, and needs another cause.
    if release == NEWEST_RELEASE:
        _provoke_rejection_by_stale_controller(cluster, controller)
    else:
        _provoke_rejection_by_later_release(cluster, controller)


def _start_idle_cluster(cluster, release):
    """Start a broker and a controller that logs its requests, and return the controller."""
    # Without no-op records, an idle cluster's log does not grow.
    cluster.settings["metadata.max.idle.interval.ms"] = "0"
    # The version must be below the release's latest, so that there is an upgrade to validate.
    old_version = "3.7" if is_since(release, "3.8") else "3.3-IV0"
    controller, _ = cluster.define(release, {1: CONTROLLER, 2: BROKER}, metadata_version=old_version)
    controller.jvm_options = [_LOG_REQUESTS]
    cluster.start_all()
    cluster.probe.wait_until_caught_up()
    return controller


def _provoke_rejection_by_stale_controller(cluster, controller):
    _upgrade_and_check_log_changes(cluster, controller, target=_STALE_RELEASE)
    cluster.add_stale_registration(STALE_ID, release=_STALE_RELEASE)
    _check_log_is_unchanged(cluster, controller, target=NEWEST_RELEASE, outcome="blocked")


def _provoke_rejection_by_later_release(cluster, controller):
    _check_log_is_unchanged(cluster, controller, target=NEWEST_RELEASE, outcome="blocked")
    _upgrade_and_check_log_changes(cluster, controller, target=controller.release)


def _read_log(node):
    return b"".join(path.read_bytes() for path in sorted(node.metadata_directory.glob("*.log")))


def _list_updates(controller):
    """The UpdateFeatures requests that the controller has completed. A broker forwards them in envelopes."""
    return [line for line in controller.log().splitlines() if "UPDATE_FEATURES" in line and "Completed request" in line]


def _request_report_without_controller(cluster, controller, target):
    """Run the planner with the controller's address mapped to a closed port, so that it can only use the broker."""
    mappings = cluster.network.connect_to
    real_address = mappings[controller.endpoint]
    mappings[controller.endpoint] = f"127.0.0.1:{cluster.network.reserve_port()}"
    report = request_report(
        cluster, "check", "--bootstrap-server", cluster.broker_addresses, "--release-version", target
    )
    mappings[controller.endpoint] = real_address
    return report


def _check_log_is_unchanged(cluster, controller, *, target, outcome):
    """Check that the fallback sends one validate-only update, reports this outcome, and writes no metadata."""
    log = _read_log(controller)
    earlier_count = len(_list_updates(controller))

    report = _request_report_without_controller(cluster, controller, target)

    assert report["outcome"] == outcome, report
    assert report["complete"] is False, report
    (update,) = eventually(lambda: _list_updates(controller)[earlier_count:], "the controller logs the update")
    assert '"validateOnly":true' in update
    assert _read_log(controller) == log


def _upgrade_and_check_log_changes(cluster, controller, *, target):
    """Check that a real update changes the log, which shows that the comparison can detect a write."""
    log = _read_log(controller)
    assert cluster.shell.run_features(f"upgrade --metadata {target}").returncode == 0
    assert _read_log(controller) != log


FALLBACK_CHECKS = {f"fallback-{release}": partial(check_fallback_writes_nothing, release) for release in VERSIONS}
