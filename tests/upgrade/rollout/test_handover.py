"""A run waits for the next leader of the quorum after it has restarted the former one."""

from tests.upgrade.rollout.serving_cluster import QUICK, serve, virtually

LEADER = 1
LEADERLESS_S = 3


@virtually
async def test_run_outlasts_a_time_without_a_leader(tmp_path):
    async with serve(tmp_path) as cluster:
        simulated = cluster.simulated
        raft = simulated.raft
        restart_and_settle = cluster.restart

        async def restart(request):
            if request.node_id != LEADER:
                await restart_and_settle(request)
                return
            raft.handover.begin(raft.leader, LEADERLESS_S)
            await simulated.stop(LEADER)
            await simulated.start(LEADER)
            assert raft.is_handing_over
            cluster.restarted_ids.append(LEADER)

        cluster.restart = restart

        ending = await cluster.apply(wait_s=30, **QUICK)

        assert (ending.kind, cluster.restarted_ids) == ("completed", [2, 3, LEADER]), ending
        assert raft.leader_id == 2
