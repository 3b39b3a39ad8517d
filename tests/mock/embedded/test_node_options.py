"""The keyword options of an embedded mock controller.

``register`` adds the registration of a controller that does not run, as ``ID=RELEASE``.
Requirement ids refer to docs/dev/requirements.md.
"""

from __future__ import annotations

import threading
import time

import pytest

from kafkaproto.common.command_options import OptionError
from kafkaproto.protocol.error_codes import ErrorCode
from kafkaproto.protocol.releases import DECOMMISSION_MARKER
from mockcontroller import arunning, running
from tests.mock.embedded.node_requests import fetch_epoch, unregister

CLUSTER_ID = "zbYBjy6jQsecZuWVTQWD4g"
LEVEL_BEFORE_UNREGISTRATION = 30
"""A metadata.version at which controllers cannot be unregistered yet."""


def test_mock_with_a_given_cluster_id_starts_at_a_time_based_epoch() -> None:
    """Nodes that remember an epoch from an earlier run with that cluster id can then rejoin."""
    before = int(time.time())
    with running(cluster_id=CLUSTER_ID) as mock:
        assert before <= fetch_epoch(mock) <= time.time()


@pytest.mark.parametrize("options", [{"cluster_id": CLUSTER_ID, "seed": 1}, {}], ids=["seed", "new cluster id"])
def test_mock_with_a_seed_or_a_new_cluster_id_starts_at_epoch_1(options) -> None:
    with running(**options) as mock:
        assert fetch_epoch(mock) == 1


@pytest.mark.parametrize(
    # The highest metadata.version levels are those of 3.7-IV4, 3.8-IV0 and 3.9-IV0.
    ("release", "ranges"),
    [
        ("3.7", {"metadata.version": (1, 19)}),
        ("3.8", {"metadata.version": (1, 20)}),
        ("3.9", {"metadata.version": (1, 21), "kraft.version": (0, 1)}),
    ],
)
def test_registration_before_4_0_has_the_ranges_of_its_release(
    release: str, ranges: dict[str, tuple[int, int]]
) -> None:
    """F1: older clusters have such registrations, which block their first upgrade."""
    with running(metadata_version="3.7", register=[f"5={release}"]) as mock:
        features = mock.registrations[5].features
    registered = {feature.name: (feature.min_supported_version, feature.max_supported_version) for feature in features}
    assert registered == ranges


def test_decommission_options_of_the_command_work_as_keywords() -> None:
    with running(
        release="4.2", metadata_version="3.7-IV0", encoding="A", guards="none", register=["9990=4.0"], seed=1
    ) as mock:
        assert unregister(mock, controller_id=9990) == ErrorCode.NONE
        assert mock.registrations[9990].features[-1].name == DECOMMISSION_MARKER


def test_seed_alone_determines_the_cluster_id() -> None:
    with running(seed=1, release="4.2") as first, running(seed=1, behaviour="vanilla") as second:
        assert first.cluster_id == second.cluster_id


def test_behaviour_and_connection_options_of_the_command_work_as_keywords() -> None:
    with running(
        behaviour="vanilla", metadata_version=LEVEL_BEFORE_UNREGISTRATION, max_connections=5, idle_timeout_ms=1000
    ) as mock:
        assert unregister(mock, controller_id=9990) == ErrorCode.UNSUPPORTED_VERSION


@pytest.mark.parametrize(
    ("options", "error"),
    [
        pytest.param({"release": "3.8"}, OptionError, id="unsupported release"),
        pytest.param({"register": ["x"]}, OptionError, id="malformed registration"),
        pytest.param({"listen": "nowhere"}, ValueError, id="address without a port"),
        pytest.param({"listen": "0.0.0.0:0"}, ValueError, id="wildcard without an advertised address"),
        pytest.param({"max_connections": 0}, ValueError, id="limit out of range"),
        pytest.param({"nonsense": 1}, TypeError, id="unknown option"),
    ],
)
def test_invalid_option_raises_and_leaves_no_thread(options: dict[str, object], error: type[Exception]) -> None:
    before = threading.active_count()
    with pytest.raises(error), running(**options):  # type: ignore[arg-type]
        pytest.fail("it started")
    assert threading.active_count() == before


async def test_invalid_option_raises_in_trio() -> None:
    with pytest.raises(OptionError):
        async with arunning(release="3.8"):
            pytest.fail("it started")
