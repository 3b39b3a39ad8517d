"""Finds a cluster's controllers through one of its brokers."""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from dataclasses import replace
from functools import partial
from itertools import chain

from kafkaproto.client.config import ClientConfig
from kafkaproto.client.errors import AdminError, ClientError, ConnectionLostError, NotReadyError
from kafkaproto.client.node_configs import read_static_voters
from kafkaproto.client.observer import MetadataObserver
from kafkaproto.client.quorum_info import QuorumInfo
from kafkaproto.client.router import RequestRouter
from kafkaproto.protocol.addresses import Address
from kafkaproto.protocol.error_codes import ErrorCode


async def make_observer(
    router: RequestRouter, config: ClientConfig | None = None, on_retry: Callable[[ClientError], None] | None = None
) -> MetadataObserver:
    """Return a reader of the log that accepts only controllers of the broker's cluster.

    The reader uses the router's ``config`` and ``on_retry``, unless the arguments replace them.
    """
    quorum, voters = await router.call_with_retries(partial(_read_voters, router))
    config = replace(config or router.config, expect_cluster_id=router.discovery.identity.cluster_id)
    addresses = [str(address) for address in chain.from_iterable(voters.values())]
    if not addresses:
        reason = "it doesn't report the addresses of the controllers; give one as a bootstrap controller"
        raise NotReadyError(router.bootstrap[0], reason)

    observer = MetadataObserver(
        addresses,
        config=config,
        connect=router.connector,
        schema_set=router.schema_set,
        on_retry=on_retry or router.on_retry,
    )
    observer.discovery.book.start_from_voters(voters, quorum.leader_id)
    observer.discovery.identity.origin = router.discovery.identity.origin
    return observer


async def _read_voters(router: RequestRouter, deadline: float) -> tuple[QuorumInfo, Mapping[int, Sequence[Address]]]:
    """Return the quorum, and the addresses to dial by voter id."""
    book = router.discovery.book
    try:
        quorum = await router.read_quorum(deadline)
    except AdminError as error:
        if error.code != ErrorCode.CLUSTER_AUTHORIZATION_FAILED:
            raise
        reason = "a broker names the controllers only with DESCRIBE permission on the cluster"
        raise AdminError(error.api, error.code, reason, error.address) from None
    connection = await router.connect_to_any(deadline)
    await router.discovery.learn_from(connection, deadline)

    advertised = quorum.list_addresses()
    voters = {voter_id: list(filter(book.is_dialable, addresses)) for voter_id, addresses in advertised.items()}
    if not voters.get(quorum.leader_id):
        # Before 3.9 the quorum is static, and only a broker's config has the addresses.
        static_voters = await read_listed_voters(router, deadline)
        for voter_id, address in static_voters.items():
            advertised.setdefault(voter_id, []).append(address)
            if book.is_dialable(address):
                voters.setdefault(voter_id, []).append(address)

    # A voter that advertises only wildcards may run on a bootstrap host.
    for voter_id, addresses in advertised.items():
        if not voters.get(voter_id):
            voters[voter_id] = book.substitute_bootstrap_hosts([address.port for address in addresses])
    return quorum, voters


async def read_listed_voters(router: RequestRouter, deadline: float) -> dict[int, Address]:
    """Return a broker's ``controller.quorum.voters``, or an empty mapping if the broker does not reveal it."""
    broker_ids = [node.id for node in router.discovery.book.nodes]
    try:
        connection = await router.connect_to_any(deadline)
        return await read_static_voters(connection, broker_ids, deadline)
    except ConnectionLostError:
        # The caller retries a lost connection.
        raise
    except ClientError:
        return {}
