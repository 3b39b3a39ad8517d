"""Proves on a real node that the validate-only update, which the planner sends to a lone broker, writes nothing."""

from __future__ import annotations

from functools import partial

from kafkaproto.protocol.releases import is_since

from .node import BROKER, CONTROLLER, STALE_ID, VERSIONS
from .planner import request_report
from .polling import eventually

_NEWEST = list(VERSIONS)[-1]
_LOG_REQUESTS = "-Dorg.slf4j.simpleLogger.log.kafka.request.logger=debug"


def check_fallback_writes_nothing(release, cluster):
    """Check that neither an accepted nor a rejected validation changes the controller's log."""
    # Without no-op records, an idle cluster's log does not grow.
    cluster.settings["metadata.max.idle.interval.ms"] = "0"
    level = "3.7" if is_since(release, "3.8") else "3.3-IV0"
    controller, _ = cluster.define(release, (CONTROLLER, BROKER), level=level)
    controller.jvm_options = [_LOG_REQUESTS]
    cluster.start_all()
    cluster.wait_until_caught_up()
    _check_log_is_unchanged(cluster, controller, target=release, outcome="incomplete")
    if release == _NEWEST:
        # No later release exists, so a stale registration has to cause the rejection.
        _check_accepted_update_is_seen(cluster, controller, target="4.0")
        cluster.register(STALE_ID, "4.0")
        _check_log_is_unchanged(cluster, controller, target=release, outcome="blocked")
    else:
        _check_log_is_unchanged(cluster, controller, target=_NEWEST, outcome="blocked")
        _check_accepted_update_is_seen(cluster, controller, target=release)


def _read_log(node):
    return b"".join(path.read_bytes() for path in sorted(node.metadata_directory.glob("*.log")))


def _list_updates(controller):
    """The UpdateFeatures requests that the controller has completed. A broker forwards them in envelopes."""
    return [line for line in controller.log().splitlines() if "UPDATE_FEATURES" in line and "Completed request" in line]


def _check_log_is_unchanged(cluster, controller, target, outcome):
    log = _read_log(controller)
    earlier_count = len(_list_updates(controller))

    # Map the controller to a closed port, so that the planner can only use the broker.
    mappings = cluster.network.connect_to
    real_address = mappings[controller.endpoint]
    mappings[controller.endpoint] = f"127.0.0.1:{cluster.network.reserve_port()}"
    report = request_report(cluster, "check", "--bootstrap-server", cluster.brokers, "--release-version", target)
    mappings[controller.endpoint] = real_address

    assert report["outcome"] == outcome, report
    assert report["complete"] is False, report
    (update,) = eventually(lambda: _list_updates(controller)[earlier_count:], "the controller logs the update")
    assert '"validateOnly":true' in update
    assert _read_log(controller) == log


def _check_accepted_update_is_seen(cluster, controller, target):
    """Check that a real update changes the log, which shows that the comparison can detect a write."""
    log = _read_log(controller)
    assert cluster.run_features(f"upgrade --metadata {target}").returncode == 0
    assert _read_log(controller) != log


FALLBACK_CHECKS = {f"fallback-{release}": partial(check_fallback_writes_nothing, release) for release in VERSIONS}
