"""P3: the fixture ``every_fault`` makes a subtest of each point, in sync and in trio tests."""

from __future__ import annotations

import pytest

pytest_plugins = ["pytester"]

TESTS = """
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
        assert len(report.wrong) == 3

    async def test_trio(every_fault):
        report = await every_fault(unregister_in_trio, register=["9990=4.0"], faults="drop=after")
        assert not report.wrong
"""


def test_each_point_is_a_subtest(pytester: pytest.Pytester) -> None:
    pytester.makeini("[pytest]\ntrio_mode = true")
    pytester.makepyfile(TESTS)
    result = pytester.runpytest_subprocess("-v")
    assert result.ret == 1
    text = result.stdout.str()
    assert text.count("SUBFAIL") >= 3
    assert "drop=after@UnregisterController#1" in text
    assert "it failed although the change was made" in text
    assert "test_trio PASSED" in text or "test_trio SUBPASS" in text
