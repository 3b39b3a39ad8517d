"""Under asyncio, each call either works or raises an error that names the remedy."""

from __future__ import annotations

import asyncio
import inspect
import uuid

import pytest
import trio

from everyfault.entry_points import aevery_fault
from kafkaproto.client import AclBinding, AclBindingFilter, AdminClient, ConfigResourceType
from kafkaproto.messages import MetadataRequest, MetadataResponse
from mockcontroller import MockController, arunning, arunning_cluster, running
from tests.support.mocks.sample_tests import WITH_ASYNCIO

pytest_plugins = ["pytester"]

ASYNCIO_TESTS = """
    import pytest
    from kafkaproto.client.asyncio import AdminClient

    async def describe(mock):
        async with AdminClient(bootstrap_controllers=mock.bootstrap) as admin:
            assert (await admin.describe_cluster()).cluster_id == mock.cluster_id

    {mark}
    async def test_default_mock(mock_controller, received):
        await describe(mock_controller)
        assert received[-1].api == "DescribeCluster"

    {mark}
    async def test_factory(make_mock_controller):
        await describe(make_mock_controller())

    {mark}
    async def test_awaited_factories(make_mock_controller, make_mock_cluster):
        await describe(await make_mock_controller())
        await describe(await make_mock_cluster(nodes="3000=4.4,3001=4.4"))

    {mark}
    async def test_untriggered_fault(mock_controller):
        mock_controller.fault("UnregisterController", drop="after")
"""

ADMIN_CALLS = [
    name for name, _ in inspect.getmembers(AdminClient, inspect.iscoroutinefunction) if not name.startswith("_")
]

VALID_ARGUMENTS = {
    "mechanism": "SCRAM-SHA-256",
    "password": "secret",
    "message": MetadataRequest(),
    "answer": MetadataResponse,
    "topics": ["orders"],
    "names": ["orders"],
    "counts": {"orders": 2},
    "acls": AclBinding("TOPIC", "orders", "User:alice", "READ"),
    "filters": AclBindingFilter(),
    "node": 1,
    "broker_id": 1,
    "controller_id": 1,
    "voter_id": 1,
    "directory_id": uuid.UUID(int=1),
    "endpoints": [],
    "user": "alice",
    "entity": {"user": "alice"},
    "values": {},
    "resource": "orders",
    "resource_type": ConfigResourceType.GROUP,
    "changes": {},
    "updates": {},
}
"""A value for each required parameter, since a call checks its arguments before it needs an event loop."""

TIMEOUT_WITHOUT_REMEDY = r"\(after 0 s\)$"


@pytest.mark.extended
@pytest.mark.parametrize(("mode", "mark"), [("strict", "@pytest.mark.asyncio"), ("auto", "")], ids=["strict", "auto"])
def test_the_fixtures_work_with_pytest_asyncio(pytester: pytest.Pytester, mode: str, mark: str) -> None:
    pytester.makepyfile(ASYNCIO_TESTS.replace("{mark}", mark))
    result = pytester.runpytest_subprocess("-W", "error", *WITH_ASYNCIO, f"--asyncio-mode={mode}")
    result.assert_outcomes(passed=3, failed=1)
    result.stdout.fnmatch_lines(["E*no request triggered the fault UnregisterController*"])


def test_a_wait_that_blocks_asyncio_names_the_remedy(mock_controller: MockController) -> None:
    fault = mock_controller.fault("DescribeCluster", hold=True, optional=True)

    async def wait() -> None:
        with pytest.raises(TimeoutError, match=r"blocked the asyncio event loop.*asyncio\.to_thread"):
            fault.wait(timeout=0)
        with pytest.raises(TimeoutError, match=r"blocked the asyncio event loop.*asyncio\.to_thread"):
            mock_controller.wait_for("DescribeCluster", timeout=0)

    asyncio.run(wait())


def test_a_wait_in_an_asyncio_worker_thread_names_no_remedy(mock_controller: MockController) -> None:
    fault = mock_controller.fault("DescribeCluster", hold=True, optional=True)
    with pytest.raises(TimeoutError, match=TIMEOUT_WITHOUT_REMEDY):
        asyncio.run(asyncio.to_thread(fault.wait, timeout=0))


async def test_a_wait_that_blocks_trio_names_the_remedy() -> None:
    remedy = r"blocked the trio event loop.*trio\.to_thread\.run_sync"
    with running() as mock, pytest.raises(TimeoutError, match=remedy):
        mock.wait_for("DescribeCluster", timeout=0)


async def test_a_wait_in_a_trio_worker_thread_names_no_remedy() -> None:
    with running() as mock, pytest.raises(TimeoutError, match=TIMEOUT_WITHOUT_REMEDY):
        await trio.to_thread.run_sync(lambda: mock.wait_for("DescribeCluster", timeout=0))


@pytest.mark.parametrize(
    ("make_context", "remedy"),
    [
        (arunning, "`with running()`"),
        (lambda: arunning_cluster(nodes="3000=4.4"), "`with running_cluster()`"),
        (lambda: AdminClient(bootstrap_controllers="127.0.0.1:1"), "kafkaproto.client.asyncio.AdminClient"),
    ],
)
def test_a_trio_context_manager_names_its_replacement(make_context, remedy):
    with pytest.raises(RuntimeError, match="requires trio") as raised:
        asyncio.run(make_context().__aenter__())
    assert remedy in str(raised.value)


def test_aevery_fault_names_its_replacement() -> None:
    with pytest.raises(RuntimeError, match=r"asyncio\.to_thread\(every_fault"):
        asyncio.run(aevery_fault(print))


@pytest.mark.parametrize("name", ADMIN_CALLS)
def test_each_call_of_the_trio_client_names_the_asyncio_client(name: str) -> None:
    call = getattr(AdminClient(bootstrap_controllers="127.0.0.1:1"), name)
    parameters = inspect.signature(call).parameters.values()
    required = [
        parameter for parameter in parameters if parameter.default is parameter.empty or parameter.name == "changes"
    ]
    arguments = {parameter.name: VALID_ARGUMENTS[parameter.name] for parameter in required}
    with pytest.raises(RuntimeError, match=r"use kafkaproto\.client\.asyncio\.AdminClient"):
        asyncio.run(call(**arguments))
