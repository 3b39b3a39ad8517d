"""What the checks after a restart say together about a healthy node."""

import pytest

from kafkaupgrade import RolloutError
from tests.upgrade.rollout.serving_cluster import HIDDEN_LOG, OFFSETS, ORDERS, list_own_gaps, serve, virtually


@pytest.mark.extended
@virtually
async def test_a_healthy_node_is_verified_in_every_respect_and_leads_what_it_led(tmp_path):
    async with serve(tmp_path, ORDERS, OFFSETS) as cluster:
        ending = await cluster.apply()

        assert cluster.list_leaders() == cluster.list_leaders(OFFSETS.name) == [1, 2, 3, 2]
    assert (ending.kind, list_own_gaps(ending), ending.fields["misplacedLeaders"]) == ("completed", [], 0)
    assert cluster.list_events("restarted")[0].message.startswith(
        "Done. Verified: health; configs; directory ids; free space; first offsets; listeners CONTROLLER, PLAINTEXT; "
        "leadership; coordinators."
    )
    assert not any(body.NAME == "FindCoordinatorRequest" for _, body in cluster.requests)


@pytest.mark.extended
@virtually
async def test_without_the_log_the_ending_says_what_needs_it(tmp_path):
    async with serve(tmp_path, **HIDDEN_LOG) as cluster:
        ending = await cluster.apply(accept=["incomplete"], command_waits=True)

        assert cluster.list_leaders() == [1, 2, 3, 2]
    assert ending.kind == "completed"
    assert any("directory ids: that needs CLUSTER_ACTION" in text for text in ending.fields["notVerified"])


@pytest.mark.parametrize(
    ("options", "message"),
    [
        ({"leaders": "all"}, "leaders: expected restore or keep"),
        ({"accept": ["data-loss=orders"]}, "expected node ids"),
    ],
)
def test_an_invalid_option_is_named(cluster, options, message):
    with pytest.raises(RolloutError, match=message):
        cluster.apply(**options)
