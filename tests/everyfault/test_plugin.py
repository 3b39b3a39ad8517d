"""The fixture ``every_fault`` makes a subtest of each case, in sync and trio tests (P3 in docs/dev/requirements.md)."""

from __future__ import annotations

import pytest

pytestmark = pytest.mark.extended


pytest_plugins = ["pytester"]

REQUEST_COUNT = 3
"""The client sends ApiVersions, DescribeCluster and UnregisterController. Without retries, it fails at each."""

TESTS = f"""
    from kafkaproto.client import AdminClient, ClientConfig
    from kafkaproto.client import blocking

    def unregister(mock):
        with blocking.AdminClient(bootstrap_controllers=mock.bootstrap, config=ClientConfig(retries=0)) as admin:
            admin.unregister_controller(9990)

    async def unregister_in_trio(mock):
        async with AdminClient(bootstrap_controllers=mock.bootstrap) as admin:
            await admin.unregister_controller(9990)

    def test_sync(every_fault):
        report = every_fault(unregister, register=["9990=4.0"], faults="drop=after")
        assert len(report.wrong) == {REQUEST_COUNT}

    async def test_trio(every_fault):
        report = await every_fault(unregister_in_trio, register=["9990=4.0"], faults="drop=after")
        assert not report.wrong
"""


def test_each_case_is_reported_as_a_subtest(pytester: pytest.Pytester) -> None:
    pytester.makeini("[pytest]\ntrio_mode = true")
    pytester.makepyfile(TESTS)
    result = pytester.runpytest_subprocess("-v")
    assert result.ret == pytest.ExitCode.TESTS_FAILED
    text = result.stdout.str()
    assert text.count("SUBFAIL") >= REQUEST_COUNT
    assert "drop=after@UnregisterController#1" in text
    assert "it failed although the change was made" in text
    # The trio client retries, so it passes. The status after its name may be that of a subtest.
    assert "test_trio PASSED" in text or "test_trio SUBPASS" in text
