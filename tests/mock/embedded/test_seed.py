"""The ids that a cluster draws after its start follow its seed, and stay distinct."""

import pytest

from mockcontroller import running_cluster

OPTIONS = {"nodes": "1=4.4,2=4.4,3=4.4", "broker_listen": "127.0.0.1:0"}


def replace_directory(cluster, node_id):
    """Restart a broker with a new log directory, and return the directory id that it registers."""
    cluster.stop(node_id)
    cluster.start(node_id, new_log_directory=True)
    registrations = [record for record in cluster.records if record.NAME == "RegisterBrokerRecord"]
    assert registrations[-1].broker_id == node_id
    return registrations[-1].log_dirs[0]


def draw_ids(cluster):
    """Return the ids of replaced directories and of forks, both in the cluster and in its forks."""
    ids = [replace_directory(cluster, node_id) for node_id in (2, 2, 3)]
    fork = cluster.fork()
    ids += [replace_directory(fork, node_id) for node_id in (3, 2)]
    other = cluster.fork(new_cluster_id=True)
    ids.append(other.cluster_id)
    ids += [source.fork(new_cluster_id=True).cluster_id for source in (cluster, fork, other)]
    return ids


def draw_ids_in_new_cluster(seed):
    with running_cluster(**OPTIONS, seed=seed) as cluster:
        return [cluster.cluster_id, *draw_ids(cluster)]


def test_same_seed_gives_the_same_distinct_ids():
    ids = draw_ids_in_new_cluster(seed=7)
    assert draw_ids_in_new_cluster(seed=7) == ids
    assert len(set(ids)) == len(ids)


@pytest.mark.extended
@pytest.mark.parametrize("seeds", [(7, 8), (None, None)], ids=["another seed", "no seed"])
def test_other_runs_share_no_id(seeds):
    first, second = map(draw_ids_in_new_cluster, seeds)
    assert set(first).isdisjoint(second)


@pytest.mark.extended
def test_reset_repeats_the_ids_of_a_seed():
    with running_cluster(**OPTIONS, seed=7) as cluster:
        ids = draw_ids(cluster)
        cluster.reset()
        assert draw_ids(cluster) == ids
