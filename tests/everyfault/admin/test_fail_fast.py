"""``fail_fast`` for a function."""

from kafkaproto.client import ClientConfig
from mockcontroller import aevery_fault
from tests.everyfault.controller_clients import STALE_CONTROLLERS, unregister, unregister_first

OPTIONS = {
    "faults": "drop=before@UnregisterController,drop=after@UnregisterController",
    "register": STALE_CONTROLLERS,
    "fail_fast": True,
}


async def test_only_the_first_wrong_case_is_repeated(autojump_clock):
    clusters = set()

    async def unregister_once(cluster):
        clusters.add(cluster)
        await unregister(cluster, 9990, config=ClientConfig(retries=0))

    report = await aevery_fault(unregister_once, **OPTIONS)

    assert ([result.wrong for result in report.results], len(report.not_run)) == ([3], 1)
    assert len(clusters) == 2 + 3, "two runs without faults, and three of that case"


async def test_correct_client_gets_all_cases(autojump_clock):
    report = await aevery_fault(unregister_first, **OPTIONS)

    assert ([result.shown for result in report.results], report.not_run) == (["ok", "ok"], [])
