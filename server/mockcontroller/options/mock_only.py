"""What real nodes cannot do. Each check raises `MockOnlyError`, so that nothing is simulated in silence.

The tables of options and of fault parameters mark their own entries, and `MockOnly` has the rest. ``make generate``
writes the manual's list from these three.
"""

from __future__ import annotations

import enum
from collections.abc import Mapping
from typing import Any

from mockcontroller.options.faults import NO_CHOSEN_LEADER, NO_HELD_COMMITS, PARAMETERS
from mockcontroller.options.table import MAX_REAL_NODES, OPTIONS, MockOnlyError


class MockOnly(enum.Enum):
    """The calls and situations that only the mock has. Each value is the feature's name and the reason."""

    ELECT = "elect()", NO_CHOSEN_LEADER
    COMMITS = "holding or failing commits", NO_HELD_COMMITS
    FORK = "fork()", "running processes cannot be copied"
    SIMULATED_DISK = "start() with free_bytes or original_log_directory", "a real broker reports its real disk"
    CHANGED_LISTENERS = "start() with other listeners", "a real node keeps the proxies of its first start"
    BROKER_CONTROL = "a call for --real-brokers, such as roll() or move_leader()", "it steers a mock controller"
    EVERY_FAULT = "every-fault", "each of its cases steers a mock controller, so run it without real nodes"
    INTERNALS = "the internal state of a node", "a real node shows only its responses and its log"
    PATCH = "a patched node", "stock Kafka lacks the patch; name a build of that release with --kafka-home"
    OTHER_RELEASE = "a cluster without the release of --kafka-home", "the build would run none of its nodes"
    ABSENT_VOTERS = "a voter that acknowledges without running", "start it, or use --absent-voters down"
    NO_MAJORITY = "a quorum that starts without a majority", "it would have no log; start its voters, and use --killed"
    TOPIC_WITHOUT_BROKER = "--topic without a broker", "Kafka creates no partition without a replica"
    SECURITY = "a listener with TLS or SASL", OPTIONS["tls"].mock_only
    OTHER_ADDRESS = (
        "start() with the address of a controller outside the cluster",
        "real nodes contact only one another",
    )
    OTHER_LISTENER = (
        "a listener that is not on loopback, or advertises another address",
        "real nodes use only loopback; give it such an address with --listen or --broker-listen",
    )
    MANY_NODES = f"a cluster of more than {MAX_REAL_NODES} nodes", "each real node is a JVM"
    SIMULATED_CLOCK = "trio's MockClock", "real nodes run on the system's clock"

    def build_error(self) -> MockOnlyError:
        """Return the error that names this feature."""
        return MockOnlyError(*self.value)


def check_options(options: Mapping[str, Any]) -> None:
    """Reject the options that real nodes cannot have."""
    for name, value in options.items():
        option = OPTIONS[name]
        if option.mock_only and value not in option.real_values:
            raise MockOnlyError(option.flag, option.mock_only)


def check_fault_parameters(parameters: Mapping[str, Any]) -> None:
    """Reject the fault parameters that real nodes cannot have."""
    for name in parameters:
        parameter = PARAMETERS[name]
        if parameter.mock_only:
            raise MockOnlyError(f"the fault parameter {parameter.spelling}", parameter.mock_only)
