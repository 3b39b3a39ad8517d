"""every-fault rejects invalid options, and clients whose run without faults gives no baseline.

`STALE_CONTROLLERS` registers the controllers 9990 and 9991, each as ``ID=RELEASE``.
"""

from __future__ import annotations

import pytest
import trio
import trio.testing

from everyfault.cases.errors import BaselineFailedError
from kafkaproto.common.command_options import OptionError
from mockcontroller import AsyncMockCluster, aevery_fault
from tests.everyfault.controller_clients import STALE_CONTROLLERS, unregister


async def unregister_with_retries(cluster: AsyncMockCluster) -> None:
    await unregister(cluster, 9990, 9991)


async def test_client_that_fails_without_faults_is_rejected(autojump_clock: trio.testing.MockClock) -> None:
    with pytest.raises(BaselineFailedError, match="CONTROLLER_ID_NOT_REGISTERED"):
        await aevery_fault(unregister_with_retries, register=["9991=4.0"])


async def test_nondeterministic_client_is_rejected(autojump_clock: trio.testing.MockClock) -> None:
    controller_ids = iter((9990, 9991))

    async def unregister_another_each_time(cluster: AsyncMockCluster) -> None:
        await unregister(cluster, next(controller_ids))

    with pytest.raises(BaselineFailedError, match="different states"):
        await aevery_fault(unregister_another_each_time, register=STALE_CONTROLLERS)


async def test_function_that_returns_a_coroutine_is_rejected() -> None:
    """The function runs in a thread, so a clock that jumps would reach the timeout before it returns."""
    with pytest.raises(BaselineFailedError, match="the async function itself"):
        await aevery_fault(lambda cluster: unregister(cluster, 9990), register=STALE_CONTROLLERS)


async def test_client_without_requests_is_rejected(autojump_clock: trio.testing.MockClock) -> None:
    async def send_nothing(_: AsyncMockCluster) -> None:
        pass

    with pytest.raises(BaselineFailedError, match="sent no request"):
        await aevery_fault(send_nothing)


@pytest.mark.parametrize(
    ("options", "text"),
    [
        pytest.param({"faults": "elekt"}, "did you mean elect", id="unknown action"),
        pytest.param({"faults": "elect@UnregisterControler"}, "did you mean UnregisterController", id="unknown API"),
        pytest.param({"faults": "elect skip=1"}, "after @", id="selector among the actions"),
        pytest.param(
            {"faults": "elect@CreateTopics"}, "UnregisterController#2", id="unused API lists the sent requests"
        ),
        pytest.param({"fault": "elect"}, "--fault", id="fault option of the mock"),
        pytest.param({"data_dir": "/nowhere"}, "--data-dir", id="data directory"),
        pytest.param({"repeat": 0}, "--repeat", id="no runs"),
    ],
)
async def test_invalid_option_reports_reason(
    autojump_clock: trio.testing.MockClock, options: dict[str, object], text: str
) -> None:
    with pytest.raises(OptionError, match=text):
        await aevery_fault(unregister_with_retries, register=STALE_CONTROLLERS, **options)  # type: ignore[arg-type]
