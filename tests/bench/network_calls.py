"""The jobs of the part ``network`` that are calls of a client."""

import itertools
from collections.abc import Callable, Sequence
from contextlib import ExitStack
from functools import partial
from typing import NamedTuple

from tests.bench.network_clients import AiokafkaClient, ConfluentClient, OwnAsyncioClient, OwnClient, connect_clients
from tests.bench.network_cluster import GROUPS, RETENTION
from tests.bench.network_timing import Job, time_jobs

_CONCURRENT_READS = 100
_unused_retentions_ms = itertools.count(10**9)


class Call(NamedTuple):
    title: str
    build_job: Callable[..., Job]
    """Takes the cluster, a client and the names."""
    list_names: Callable[..., Sequence[str]] = lambda cluster: cluster.topics
    clients: tuple[type, ...] = (OwnClient, ConfluentClient, AiokafkaClient)
    has_size: bool = True

    def measure(self, cluster):
        """Return the rounds of each client."""
        names = self.list_names(cluster)
        with ExitStack() as stack:
            clients = connect_clients(stack, cluster.bootstrap_server, *self.clients)
            for client in clients:
                # A slow job has few rounds, so the client connects to every broker beforehand.
                if hasattr(client, "list_groups"):
                    client.list_groups()
            jobs = {client.NAME: self.build_job(cluster, client, names) for client in clients}
            return time_jobs(jobs, names, cluster.take_exchanges)


def _build_config_read(_cluster, client, names):
    return Job(partial(client.describe_configs, names), client.format_configs)


def _build_topic_read(_cluster, client, names):
    return Job(partial(client.describe_topics, names), client.format_topics)


def _build_group_read(_cluster, client, _names):
    return Job(client.list_groups, client.format_groups)


def _build_concurrent_reads(_cluster, client, names):
    return Job(partial(client.describe_each_concurrently, names), client.format_each)


def _build_config_change(cluster, client, names):
    def change():
        # The controller would write no record for a value that the topic already has.
        value = str(next(_unused_retentions_ms))
        client.alter_configs(names, {RETENTION: value})
        return value

    def list_changed(value):
        return [name for name, retention in cluster.read_retentions().items() if retention == value]

    return Job(change, list_changed)


def _build_creation(cluster, client, names):
    def list_by_deleting(_):
        return [name for name, error in cluster.admin.delete_topics(names).items() if error is None]

    return Job(partial(client.create_topics, names), list_by_deleting)


def _build_deletion(cluster, client, names):
    def list_deleted(_):
        return list(set(names) - set(cluster.admin.list_topics()))

    return Job(partial(client.delete_topics, names), list_deleted, prepare=partial(cluster.create_topics, names))


def _list_new_topics(cluster):
    return [f"new-{name}" for name in cluster.topics]


def _list_concurrent_topics(cluster):
    return list(itertools.islice(itertools.cycle(cluster.topics), _CONCURRENT_READS))


CALLS = (
    Call("describe_configs", _build_config_read),
    Call("describe_topics", _build_topic_read),
    Call("list_groups", _build_group_read, lambda _: GROUPS, has_size=False),
    Call(
        f"asyncio describe_topics, {_CONCURRENT_READS} calls at once",
        _build_concurrent_reads,
        _list_concurrent_topics,
        clients=(OwnAsyncioClient, AiokafkaClient),
    ),
    Call("alter_configs", _build_config_change),
    Call("create_topics", _build_creation, _list_new_topics),
    Call("delete_topics", _build_deletion, _list_new_topics),
)
