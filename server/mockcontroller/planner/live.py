"""Inspects a running cluster with whatever access there is: its log if possible, and else what requests reveal."""

from __future__ import annotations

from collections.abc import Sequence
from functools import partial
from typing import Any, NamedTuple

import trio

from kafkaproto.client import ClientConfig
from kafkaproto.client.address_book import CONTROLLER
from kafkaproto.client.errors import AdminError, ClientError, DeadlineError
from kafkaproto.client.observer import MetadataObserver
from kafkaproto.protocol.error_codes import ErrorCode
from kafkaproto.tools.connection_options import CONNECT_TO
from mockcontroller.planner.binary_validation import BinaryValidation
from mockcontroller.planner.inputs import Inputs
from mockcontroller.planner.log_inspection import LogInspection
from mockcontroller.planner.node_files import NodeFile, read_node_files
from mockcontroller.planner.partial_inspection import PartialClient, PartialInspection, is_transient
from mockcontroller.planner.probing import explain_failure
from mockcontroller.storage.replay import pause_gc
from mockcontroller.upgrade.facts import ClusterFacts
from mockcontroller.upgrade.unknown import Unknown

_CONTROLLER_WAIT_S = 1.0
"""How long to retry the controllers of a broker that has just reached the leader. They are often not published."""


def inspect_cluster(**options: Any) -> ClusterFacts:
    """Read a running cluster. ``options`` are the fields of `Inputs`, with one of the two bootstrap lists.

    This blocks, and must not be called in a trio run. Raises ``ClientError`` if no node can be asked,
    ``DirectoryError`` if the log is invalid, and ``ToolError`` for an invalid ``server_properties`` or ``kafka_home``.
    """
    with pause_gc():
        return trio.run(partial(inspect_cluster_async, **options))


async def inspect_cluster_async(**options: Any) -> ClusterFacts:
    """`inspect_cluster` for a trio run."""
    inputs = Inputs(**options)
    if inputs.kafka_home is None:
        return await _inspect(inputs)
    with await trio.to_thread.run_sync(BinaryValidation, inputs) as validation:
        facts = await _inspect(validation.inputs)
        return await trio.to_thread.run_sync(validation.add_verdicts, facts)


async def _inspect(inputs: Inputs) -> ClusterFacts:
    files = read_node_files(map(str, inputs.server_properties))
    config = inputs.for_controllers if inputs.bootstrap_servers is None else inputs.for_brokers
    patience = _Patience(inputs, config, inputs.leader_wait_s)
    client = PartialClient(
        bootstrap_controllers=inputs.bootstrap_controllers,
        bootstrap_servers=inputs.bootstrap_servers,
        config=config,
        connect=inputs.connect,
        on_retry=patience,
    )
    async with client:
        if inputs.bootstrap_controllers is None:
            return await _inspect_through_brokers(client, inputs, files)
        return await _inspect_through_controllers(inputs.bootstrap_controllers, client, inputs, files)


class _Patience:
    """An ``on_retry`` callback that reports each cause once, and ends the retries after some seconds."""

    def __init__(self, inputs: Inputs, config: ClientConfig, seconds: float) -> None:
        self._say = inputs.on_notice
        self._reported: set[str] = set()
        self._call_timeout_s = config.default_api_timeout_ms / 1000
        self.renew(seconds)

    def renew(self, seconds: float) -> None:
        self._seconds = seconds
        self._deadline: float | None = None

    def __call__(self, error: ClientError) -> None:
        if self._deadline is None:
            self._deadline = trio.current_time() + self._seconds
        if trio.current_time() >= self._deadline:
            raise DeadlineError(self._seconds, error) from error
        if str(error) not in self._reported:
            self._reported.add(str(error))
            self._say(f"{error}; trying again for up to {min(self._seconds, self._call_timeout_s):g} s")


async def _inspect_through_controllers(
    bootstrap: str, client: PartialClient, inputs: Inputs, files: Sequence[NodeFile]
) -> ClusterFacts:
    patience = _Patience(inputs, inputs.for_controllers, inputs.leader_wait_s)
    observer = MetadataObserver(bootstrap, config=inputs.for_controllers, connect=inputs.connect, on_retry=patience)
    try:
        async with observer:
            # The id comes first, so that the next leader can be verified if this one fails during the read.
            await observer.cluster_id()
            patience.renew(inputs.leader_wait_s)
            return await LogInspection(observer, None, inputs, files).run()
    except ClientError as error:
        is_denied = isinstance(error, AdminError) and error.code == ErrorCode.CLUSTER_AUTHORIZATION_FAILED
        if not is_denied and not is_transient(error):
            raise
        no_log = explain_failure(CONTROLLER, error)
        facts = await PartialInspection(client, inputs, files, no_log).run(None if is_denied else no_log)
        if facts is None:
            raise
        return facts


class _NoLog(NamedTuple):
    """Why a broker's controllers did not serve their log."""

    reason: Unknown
    lacks_leader: bool = False


async def _inspect_through_brokers(client: PartialClient, inputs: Inputs, files: Sequence[NodeFile]) -> ClusterFacts:
    await client.describe_cluster()
    result = await _inspect_brokers_log(client, inputs, files)
    if isinstance(result, ClusterFacts):
        return result
    inspection = PartialInspection(client, inputs, files, result.reason)
    facts = await inspection.run(result.reason if result.lacks_leader else None)
    assert facts is not None, "a broker has responded"
    return facts


async def _inspect_brokers_log(
    client: PartialClient, inputs: Inputs, files: Sequence[NodeFile]
) -> ClusterFacts | _NoLog:
    patience = _Patience(inputs, inputs.for_controllers, _CONTROLLER_WAIT_S)
    try:
        # Without a leader, a broker holds DescribeQuorum until it times out.
        with trio.fail_after(inputs.leader_wait_s):
            observer = await client.make_observer(inputs.for_controllers, patience)
    except trio.TooSlowError:
        return _NoLog(Unknown(f"no leader described the quorum within {inputs.leader_wait_s:g} s"), lacks_leader=True)
    except ClientError as error:
        return _NoLog(Unknown(str(error)), lacks_leader=isinstance(error, DeadlineError))
    # A firewall drops the packets, and each voter's address would take a whole connection timeout.
    timeout_s = inputs.for_controllers.connection_setup_timeout_ms / 1000 + 2 * _CONTROLLER_WAIT_S
    try:
        async with observer:
            with trio.fail_after(timeout_s):
                await observer.cluster_id()
            patience.renew(inputs.leader_wait_s)
            return await LogInspection(observer, client.discovery, inputs, files).run()
    except trio.TooSlowError:
        remedy = f"if they have other addresses from here, pass {CONNECT_TO}"
        return _NoLog(Unknown(f"no controller responded within {timeout_s:g} s; {remedy}"))
    except ClientError as error:
        return _NoLog(explain_failure(CONTROLLER, error))
