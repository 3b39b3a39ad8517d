"""Inspects a running cluster from its metadata log, or from ordinary requests if the log cannot be read."""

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
"""How long to retry the controllers after a broker has reached the leader.

The wait is short because controllers are often unreachable from outside the cluster.
"""


class _RetryLimit:
    """An ``on_retry`` callback that reports each distinct error once, and ends the retries after a time limit."""

    def __init__(self, inputs: Inputs, config: ClientConfig, limit_s: float) -> None:
        self._on_notice = inputs.on_notice
        self._reported_errors: set[str] = set()
        self._call_timeout_s = config.default_api_timeout_ms / 1000
        self._limit_s = limit_s
        self._deadline: float | None = None

    def reset(self, limit_s: float) -> None:
        """Set a new time limit, which starts at the next error."""
        self._limit_s = limit_s
        self._deadline = None

    def __call__(self, error: ClientError) -> None:
        if self._deadline is None:
            self._deadline = trio.current_time() + self._limit_s
        if trio.current_time() >= self._deadline:
            raise DeadlineError(self._limit_s, error) from error

        if str(error) not in self._reported_errors:
            self._reported_errors.add(str(error))
            wait_s = min(self._limit_s, self._call_timeout_s)
            self._on_notice(f"{error}; trying again for up to {wait_s:g} s")


class _LogUnavailable(NamedTuple):
    """The reason why the metadata log could not be read from the controllers that a broker names."""

    reason: Unknown
    lacks_leader: bool = False


def inspect_cluster(**options: Any) -> ClusterFacts:
    """Inspect a running cluster. ``options`` are the fields of `Inputs`, with one of the two bootstrap lists.

    This blocks, and must not be called in a trio run. Raises ``ClientError`` if no node can be asked,
    ``DirectoryError`` if the log is invalid, and ``ToolError`` for an invalid ``server_properties`` or ``kafka_home``.
    """
    with pause_gc():
        return trio.run(partial(inspect_cluster_async, **options))


async def inspect_cluster_async(**options: Any) -> ClusterFacts:
    """Inspect a running cluster from within a trio run. See `inspect_cluster` for the options and errors."""
    inputs = Inputs(**options)
    if inputs.kafka_home is None:
        return await _inspect(inputs)
    with await trio.to_thread.run_sync(BinaryValidation, inputs) as validation:
        facts = await _inspect(validation.inputs)
        return await trio.to_thread.run_sync(validation.add_verdicts, facts)


async def _inspect(inputs: Inputs) -> ClusterFacts:
    files = read_node_files(map(str, inputs.server_properties))
    config = inputs.for_controllers if inputs.bootstrap_servers is None else inputs.for_brokers
    client = PartialClient(
        bootstrap_controllers=inputs.bootstrap_controllers,
        bootstrap_servers=inputs.bootstrap_servers,
        config=config,
        connect=inputs.connect,
        on_retry=_RetryLimit(inputs, config, inputs.leader_wait_s),
    )
    async with client:
        if inputs.bootstrap_controllers is None:
            return await _inspect_through_brokers(client, inputs, files)
        return await _inspect_through_controllers(inputs.bootstrap_controllers, client, inputs, files)


async def _inspect_through_controllers(
    bootstrap: str, client: PartialClient, inputs: Inputs, files: Sequence[NodeFile]
) -> ClusterFacts:
    """Read the log, and fall back to a partial inspection if permission is denied or there is no leader."""
    retry_limit = _RetryLimit(inputs, inputs.for_controllers, inputs.leader_wait_s)
    observer = MetadataObserver(bootstrap, config=inputs.for_controllers, connect=inputs.connect, on_retry=retry_limit)
    try:
        async with observer:
            # The id comes first, so that the next leader can be verified if this one fails during the read.
            await observer.cluster_id()
            retry_limit.reset(inputs.leader_wait_s)
            return await LogInspection(observer, broker_discovery=None, inputs=inputs, files=files).run()
    except ClientError as error:
        is_denied = isinstance(error, AdminError) and error.code == ErrorCode.CLUSTER_AUTHORIZATION_FAILED
        if not is_denied and not is_transient(error):
            raise
        no_log_reason = explain_failure(CONTROLLER, error)
        no_leader_reason = None if is_denied else no_log_reason
        facts = await PartialInspection(client, inputs, files, no_log_reason).run(no_leader_reason)
        if facts is None:
            # No controller responds, so the original error is all that there is to report.
            raise
        return facts


async def _inspect_through_brokers(client: PartialClient, inputs: Inputs, files: Sequence[NodeFile]) -> ClusterFacts:
    """Read the log from the controllers that a broker names, and fall back to a partial inspection of the brokers."""
    # This raises if no broker responds, in which case there is nothing to fall back to.
    await client.describe_cluster()
    result = await _try_log_inspection(client, inputs, files)
    if isinstance(result, ClusterFacts):
        return result

    no_leader_reason = result.reason if result.lacks_leader else None
    facts = await PartialInspection(client, inputs, files, result.reason).run(no_leader_reason)
    assert facts is not None, "a broker has responded"
    return facts


async def _try_log_inspection(
    client: PartialClient, inputs: Inputs, files: Sequence[NodeFile]
) -> ClusterFacts | _LogUnavailable:
    """Find the controllers through a broker and read their log, or return why that failed."""
    retry_limit = _RetryLimit(inputs, inputs.for_controllers, _CONTROLLER_WAIT_S)
    try:
        # Without a leader, a broker holds DescribeQuorum until it times out.
        with trio.fail_after(inputs.leader_wait_s):
            observer = await client.make_observer(inputs.for_controllers, retry_limit)
    except trio.TooSlowError:
        reason = Unknown(f"no leader described the quorum within {inputs.leader_wait_s:g} s")
        return _LogUnavailable(reason, lacks_leader=True)
    except ClientError as error:
        return _LogUnavailable(Unknown(str(error)), lacks_leader=isinstance(error, DeadlineError))

    # If a firewall drops the packets, each voter's address would take a whole connection timeout, so limit the total.
    timeout_s = inputs.for_controllers.connection_setup_timeout_ms / 1000 + 2 * _CONTROLLER_WAIT_S
    try:
        async with observer:
            with trio.fail_after(timeout_s):
                await observer.cluster_id()
            retry_limit.reset(inputs.leader_wait_s)
            return await LogInspection(observer, client.discovery, inputs, files).run()
    except trio.TooSlowError:
        remedy = f"if they have other addresses from here, pass {CONNECT_TO}"
        return _LogUnavailable(Unknown(f"no controller responded within {timeout_s:g} s; {remedy}"))
    except ClientError as error:
        return _LogUnavailable(explain_failure(CONTROLLER, error))
