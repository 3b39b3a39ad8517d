"""The lifecycle of a mock broker, which follows that of a real broker (kafka-behaviour, §8).

1. It registers once.
2. It sends heartbeats and stays fenced until the controller reports that it has caught up.
3. It asks to be unfenced, and then sends a heartbeat every broker.heartbeat.interval.ms.
4. When stopped, it requests a controlled shutdown.

From metadata.version 30 on, which it learns from ApiVersions, each heartbeat has its cordoned log directories. A broker
that was unregistered keeps sending heartbeats, which are rejected, and does not register again.

Unlike a real broker it reads no metadata, and reports the offset of its own registration.
"""

from __future__ import annotations

import logging
import uuid
from collections.abc import Awaitable, Callable
from dataclasses import dataclass, replace
from enum import Enum
from typing import TypeVar

import trio

from kafkaproto.client import AdminError, ClientError, DeadlineError, NodeUnreachableError, NotReadyError
from kafkaproto.client.connect import Connector, open_stream
from kafkaproto.client.errors import error_name
from kafkaproto.messages import BrokerHeartbeatRequest, BrokerHeartbeatResponse
from kafkaproto.messages.base import Message
from kafkaproto.messages.static_configs import BrokerRegistrationRequest, BrokerRegistrationResponse
from kafkaproto.protocol.api_keys import ApiKey
from kafkaproto.protocol.error_codes import ErrorCode
from kafkaproto.protocol.levels import CORDONED_LOG_DIRS_LEVEL
from mockcontroller.mock_broker.active_controller import ActiveController, BrokerConnection
from mockcontroller.mock_broker.registration import registration_request
from mockcontroller.mock_broker.settings import STATIC_CONFIGS_VERSION, BrokerSettings

logger = logging.getLogger("mockcontroller.broker")

R = TypeVar("R", BrokerRegistrationResponse, BrokerHeartbeatResponse)

_RETRY_BACKOFF_S = 0.1
_RETRY_BACKOFF_MAX_S = 1.0
_CORDONED_HEARTBEAT_VERSION = 2
"""The first version of BrokerHeartbeat that reports cordoned log directories."""


class RegistrationError(Exception):
    """Registration failed permanently."""


class ShutdownResult(Enum):
    """How the broker ended after `MockBroker.stop`."""

    LET_GO = "controlled shutdown completed"
    UNREGISTERED = "it was not registered any more"
    NOT_LET_GO = "controlled shutdown timed out"
    NEVER_REGISTERED = "it was not registered yet"


@dataclass(frozen=True, slots=True)
class ReadyInfo:
    """The details of a broker's registration, which the command prints once the broker is ready.

    ``state`` is ``unfenced``, or ``registered`` if the broker is to stay fenced. ``static_configs`` is the number of
    static configs that the broker reported, or ``None`` if the registration version has no such field.
    """

    state: str
    broker_id: int
    broker_epoch: int
    cluster_id: str
    registration_version: int
    static_configs: int | None


class MockBroker:
    """Registers as a broker, and sends heartbeats until it is stopped. `run` may be called once.

    ``on_ready`` is called when the broker is unfenced, or after its first heartbeat if it is to stay fenced.
    """

    def __init__(
        self,
        settings: BrokerSettings,
        *,
        on_ready: Callable[[ReadyInfo], None] = lambda _: None,
        connect: Connector = open_stream,
    ) -> None:
        self._settings = settings
        self._on_ready = on_ready
        client_config = replace(
            settings.client,
            client_id=str(settings.broker_id),
            request_timeout_ms=settings.session_timeout_ms,
            default_api_timeout_ms=settings.session_timeout_ms,
        )
        self._controller = ActiveController(
            settings.controllers,
            client_config,
            cluster_id=settings.cluster_id,
            mocks_only=settings.mocks_only,
            max_versions={
                ApiKey.BROKER_REGISTRATION: settings.max_version,
                ApiKey.BROKER_HEARTBEAT: settings.max_heartbeat_version,
            },
            connect=connect,
        )
        self._run_scope = trio.CancelScope()
        self._stopping = trio.Event()
        self._registration_scope = trio.CancelScope()
        self._has_reported_ready = False
        self._has_stale_epoch = False
        """Whether a heartbeat got STALE_BROKER_EPOCH, which means that the broker is no longer registered."""

    def stop(self, timeout_s: float) -> None:
        """Begin a controlled shutdown. `run` ends within ``timeout_s``, which a second call may shorten."""
        self._stopping.set()
        self._registration_scope.cancel()
        self._run_scope.deadline = min(self._run_scope.deadline, trio.current_time() + timeout_s)

    async def run(self) -> ShutdownResult:
        """Register and send heartbeats until `stop`, and return how the broker ended. Raises ``RegistrationError``."""
        registration: ReadyInfo | None = None
        try:
            with self._run_scope:
                with self._registration_scope:
                    registration = await self._register()
                if registration is None:
                    return ShutdownResult.NEVER_REGISTERED
                return await self._send_heartbeats(registration)
            return ShutdownResult.NOT_LET_GO
        finally:
            with trio.CancelScope(shield=True):
                await self._controller.disconnect()

    async def _register(self) -> ReadyInfo:
        """Register the broker. Raises `RegistrationError` for a permanent rejection, or at the timeout."""
        timeout_s = self._settings.registration_timeout_ms / 1000
        last_rejection = ""
        with trio.move_on_after(timeout_s):
            backoff_s = _RETRY_BACKOFF_S
            while True:
                connection, response = await self._send_registration()
                code = response.error_code
                if not code:
                    return self._report_registration(connection, response.broker_epoch)

                is_first_rejection = not last_rejection
                last_rejection = f"{error_name(code)} ({code}) from {connection.address}"
                # Only a duplicate is retried: if an earlier process had this id, its session ends within seconds.
                if code != ErrorCode.DUPLICATE_BROKER_REGISTRATION:
                    raise RegistrationError(last_rejection)
                if is_first_rejection:
                    logger.warning("not registered: %s; trying again for up to %g s", last_rejection, timeout_s)
                await trio.sleep(backoff_s)
                backoff_s = min(backoff_s * 2, _RETRY_BACKOFF_MAX_S)

        reason = last_rejection or self._controller.trouble or "no response"
        raise RegistrationError(f"not registered within {timeout_s:g} s: {reason}")

    async def _send_registration(self) -> tuple[BrokerConnection, BrokerRegistrationResponse]:
        async def build_request(connection: BrokerConnection) -> BrokerRegistrationRequest:
            assert self._controller.cluster_id is not None
            version = connection.version_of(BrokerRegistrationRequest)
            return registration_request(self._settings, self._controller.cluster_id, version)

        try:
            return await self._send_with_retries(build_request, BrokerRegistrationResponse)
        except ClientError as error:
            hint = ""
            if isinstance(error, AdminError) and self._controller.cluster_id is None:
                hint = "; the controller does not report its cluster id: pass --cluster-id"
            raise RegistrationError(f"{error}{hint}") from error

    def _report_registration(self, connection: BrokerConnection, broker_epoch: int) -> ReadyInfo:
        """Log the successful registration, and return its details."""
        version = connection.version_of(BrokerRegistrationRequest)
        if version >= STATIC_CONFIGS_VERSION:
            static_config_count = len(self._settings.static_configs)
            static_configs_text = f"{static_config_count} static configs"
        else:
            static_config_count = None
            static_configs_text = "without static configs"
        logger.info(
            "registered as broker %d with broker epoch %d at %s, BrokerRegistration v%d, %s",
            self._settings.broker_id,
            broker_epoch,
            connection.address,
            version,
            static_configs_text,
        )

        assert self._controller.cluster_id is not None
        return ReadyInfo(
            state="registered",
            broker_id=self._settings.broker_id,
            broker_epoch=broker_epoch,
            cluster_id=self._controller.cluster_id,
            registration_version=version,
            static_configs=static_config_count,
        )

    async def _send_heartbeats(self, registration: ReadyInfo) -> ShutdownResult:
        """Send heartbeats until the controller allows the shutdown, or a stopping broker turns out unregistered."""
        stay_fenced = self._settings.stay_fenced
        is_caught_up = False
        is_fenced = True
        while True:
            want_shut_down = self._stopping.is_set()
            if want_shut_down and self._has_stale_epoch:
                return ShutdownResult.UNREGISTERED

            want_fence = stay_fenced or not is_caught_up
            response = await self._send_heartbeat(registration, want_fence=want_fence, want_shut_down=want_shut_down)
            must_request_shutdown = self._stopping.is_set() and not want_shut_down
            can_exit_now = self._stopping.is_set() and self._has_stale_epoch
            skip_wait = must_request_shutdown or can_exit_now

            if response is not None:
                if want_shut_down and response.should_shut_down:
                    return ShutdownResult.LET_GO
                if response.is_caught_up and not is_caught_up:
                    is_caught_up = True
                    # Like a real broker, it asks to be unfenced as soon as it has caught up.
                    if not stay_fenced:
                        skip_wait = True
                if response.is_fenced != is_fenced and not want_shut_down:
                    new_state = "fenced" if response.is_fenced else "unfenced"
                    logger.info("broker %d is %s", registration.broker_id, new_state)
                is_fenced = response.is_fenced
                self._report_ready_once(registration, is_fenced=is_fenced)

            if not skip_wait:
                await self._wait_for_next_heartbeat(is_shutting_down=want_shut_down)

    async def _wait_for_next_heartbeat(self, *, is_shutting_down: bool) -> None:
        """Wait for the heartbeat interval. `stop` ends the wait early, unless the shutdown is already under way."""
        with trio.move_on_after(self._settings.heartbeat_interval_ms / 1000):
            await self._stopping.wait()
            if is_shutting_down:
                # The event was set already, so only the timeout may end this wait.
                await trio.sleep_forever()

    def _report_ready_once(self, registration: ReadyInfo, *, is_fenced: bool) -> None:
        if self._has_reported_ready:
            return
        if not is_fenced:
            self._has_reported_ready = True
            self._on_ready(replace(registration, state="unfenced"))
        elif self._settings.stay_fenced:
            self._has_reported_ready = True
            self._on_ready(registration)

    async def _send_heartbeat(
        self, registration: ReadyInfo, *, want_fence: bool, want_shut_down: bool
    ) -> BrokerHeartbeatResponse | None:
        """Send one heartbeat, and return its response. A failure or rejection is logged, and returns ``None``."""

        async def build_request(connection: BrokerConnection) -> BrokerHeartbeatRequest:
            return BrokerHeartbeatRequest(
                broker_id=registration.broker_id,
                broker_epoch=registration.broker_epoch,
                current_metadata_offset=registration.broker_epoch,
                want_fence=want_fence,
                want_shut_down=want_shut_down,
                cordoned_log_dirs=await self._list_cordoned_log_dirs(connection),
            )

        try:
            connection, response = await self._send_with_retries(build_request, BrokerHeartbeatResponse)
        except ClientError as error:
            logger.warning("no heartbeat: %s", error)
            return None

        code = response.error_code
        if not code:
            return response

        if code != ErrorCode.STALE_BROKER_EPOCH:
            logger.warning("heartbeat rejected: %s (%d) from %s", error_name(code), code, connection.address)
        elif not self._has_stale_epoch:
            self._has_stale_epoch = True
            logger.warning(
                "broker %d is not registered any more under the broker epoch %d (STALE_BROKER_EPOCH from %s); like a "
                "real broker it does not register again by itself: restart it",
                registration.broker_id,
                registration.broker_epoch,
                connection.address,
            )
        return None

    async def _list_cordoned_log_dirs(self, connection: BrokerConnection) -> list[uuid.UUID] | None:
        """Return the cordoned log directories to report, or ``None`` if the versions do not support them (KIP-1066).

        Like a real broker, the mock reports an empty list too.
        """
        if connection.version_of(BrokerHeartbeatRequest) < _CORDONED_HEARTBEAT_VERSION:
            return None
        if await connection.metadata_version() < CORDONED_LOG_DIRS_LEVEL:
            return None
        return list(self._settings.cordoned_log_dirs)

    async def _send_with_retries(
        self, build_request: Callable[[BrokerConnection], Awaitable[Message]], response_class: type[R]
    ) -> tuple[BrokerConnection, R]:
        """Send a request to the active controller, retrying until it responds. Returns the connection and response.

        The request is built again for each attempt, because it depends on the connection's versions. Raises a
        ``ClientError`` only if a retry would not help.
        """
        backoff_s = _RETRY_BACKOFF_S
        while True:
            try:
                connection = await self._controller.connection()
                request = await build_request(connection)
                response = await connection.request(request, response_class)
                if response.error_code != ErrorCode.NOT_CONTROLLER:
                    self._controller.trouble = ""
                    return connection, response
                reason = f"{connection.address} is not the active controller"
            except (NodeUnreachableError, NotReadyError, DeadlineError) as error:
                reason = str(error)
            except AdminError as error:
                if not error.retriable:
                    raise
                reason = str(error)

            self._controller.report_failure(reason)
            await self._controller.disconnect()
            await trio.sleep(backoff_s)
            backoff_s = min(backoff_s * 2, _RETRY_BACKOFF_MAX_S)
