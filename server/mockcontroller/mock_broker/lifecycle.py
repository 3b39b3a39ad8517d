"""The life of a broker, which is that of a real one (kafka-behaviour, §8):

1. It registers once.
2. It sends heartbeats and stays fenced until the controller reports that it has caught up.
3. It asks to be unfenced, and then heartbeats each broker.heartbeat.interval.ms.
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
_CORDONED_SINCE = 2
"""The version of BrokerHeartbeat that reports cordoned log directories."""
_STALE = int(ErrorCode.STALE_BROKER_EPOCH)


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
    """The fields of the broker's ready line.

    ``state`` is ``unfenced``, or ``registered`` if the broker is to stay fenced. ``static_configs`` is how many it
    reported, or ``None`` if the version of the request has none.
    """

    state: str
    broker_id: int
    broker_epoch: int
    cluster_id: str
    registration_version: int
    static_configs: int | None


class MockBroker:
    """`run` may be called once. ``on_ready`` is called when the broker is unfenced.

    If it is to stay fenced, ``on_ready`` is called after its first heartbeat.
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
        session_ms = settings.session_timeout_ms
        self._controller = ActiveController(
            settings.controllers,
            replace(
                settings.client,
                client_id=str(settings.broker_id),
                request_timeout_ms=session_ms,
                default_api_timeout_ms=session_ms,
            ),
            cluster_id=settings.cluster_id,
            mocks_only=settings.mocks_only,
            max_versions={
                ApiKey.BROKER_REGISTRATION: settings.max_version,
                ApiKey.BROKER_HEARTBEAT: settings.max_heartbeat_version,
            },
            connect=connect,
        )
        self._scope = trio.CancelScope()
        self._stopping = trio.Event()
        self._registering = trio.CancelScope()
        self._was_ready = False
        self._stale = False

    def stop(self, timeout_s: float) -> None:
        """Begin a controlled shutdown. `run` ends within ``timeout_s``, which a second call may shorten."""
        self._stopping.set()
        self._registering.cancel()
        self._scope.deadline = min(self._scope.deadline, trio.current_time() + timeout_s)

    async def run(self) -> ShutdownResult:
        """Register and heartbeat until `stop`. Returns how that ended. Raises ``RegistrationError``."""
        registered: ReadyInfo | None = None
        try:
            with self._scope:
                with self._registering:
                    registered = await self._register()
                if registered is None:
                    return ShutdownResult.NEVER_REGISTERED
                return await self._live(registered)
            return ShutdownResult.NOT_LET_GO
        finally:
            with trio.CancelScope(shield=True):
                await self._controller.leave()

    # -- registering

    async def _register(self) -> ReadyInfo:
        seconds = self._settings.registration_timeout_ms / 1000
        last = ""

        async def request(connection: BrokerConnection) -> BrokerRegistrationRequest:
            assert self._controller.cluster_id is not None
            version = connection.version_of(BrokerRegistrationRequest)
            return registration_request(self._settings, self._controller.cluster_id, version)

        with trio.move_on_after(seconds):
            pause = _RETRY_BACKOFF_S
            while True:
                try:
                    connection, response = await self._ask(request, BrokerRegistrationResponse)
                except ClientError as error:
                    hint = ""
                    if isinstance(error, AdminError) and self._controller.cluster_id is None:
                        hint = "; the controller does not report its cluster id: pass --cluster-id"
                    raise RegistrationError(f"{error}{hint}") from error
                if not response.error_code:
                    return self._note(connection, response.broker_epoch)
                last = f"{error_name(response.error_code)} ({response.error_code}) from {connection.address}"
                # If an earlier process had this id, its session ends within seconds.
                if response.error_code != ErrorCode.DUPLICATE_BROKER_REGISTRATION:
                    raise RegistrationError(last)
                if pause == _RETRY_BACKOFF_S:
                    logger.warning("not registered: %s; trying again for up to %g s", last, seconds)
                await trio.sleep(pause)
                pause = min(pause * 2, _RETRY_BACKOFF_MAX_S)
        raise RegistrationError(
            f"not registered within {seconds:g} s: {last or self._controller.trouble or 'no response'}"
        )

    def _note(self, connection: BrokerConnection, epoch: int) -> ReadyInfo:
        version = connection.version_of(BrokerRegistrationRequest)
        static_configs = len(self._settings.static_configs) if version >= STATIC_CONFIGS_VERSION else None
        logger.info(
            "registered as broker %d with broker epoch %d at %s, BrokerRegistration v%d, %s",
            self._settings.broker_id,
            epoch,
            connection.address,
            version,
            "without static configs" if static_configs is None else f"{static_configs} static configs",
        )
        assert self._controller.cluster_id is not None
        return ReadyInfo(
            "registered", self._settings.broker_id, epoch, self._controller.cluster_id, version, static_configs
        )

    # -- heartbeats

    async def _live(self, registered: ReadyInfo) -> ShutdownResult:
        interval = self._settings.heartbeat_interval_ms / 1000
        stay_fenced = self._settings.stay_fenced
        caught_up = unfenced = False
        while True:
            stopping = self._stopping.is_set()
            if stopping and self._stale:
                return ShutdownResult.UNREGISTERED
            response = await self._heartbeat(registered, want_fence=stay_fenced or not caught_up, leave=stopping)
            at_once = self._stopping.is_set() and (self._stale or not stopping)
            if response is not None:
                if stopping and response.should_shut_down:
                    return ShutdownResult.LET_GO
                # Like a real broker, it asks to be unfenced as soon as it has caught up.
                at_once = at_once or (response.is_caught_up and not caught_up and not stay_fenced)
                caught_up = caught_up or response.is_caught_up
                if unfenced is response.is_fenced and not stopping:
                    logger.info("broker %d is %s", registered.broker_id, "fenced" if unfenced else "unfenced")
                unfenced = not response.is_fenced
                self._tell(registered, unfenced)
            if not at_once:
                with trio.move_on_after(interval):
                    await self._stopping.wait()
                    if stopping:
                        await trio.sleep_forever()

    def _tell(self, registered: ReadyInfo, unfenced: bool) -> None:
        if not self._was_ready and (unfenced or self._settings.stay_fenced):
            self._was_ready = True
            self._on_ready(replace(registered, state="unfenced") if unfenced else registered)

    async def _heartbeat(self, ready: ReadyInfo, *, want_fence: bool, leave: bool) -> BrokerHeartbeatResponse | None:
        """The response, or ``None`` if the heartbeat was rejected, which is logged."""

        async def request(connection: BrokerConnection) -> BrokerHeartbeatRequest:
            return BrokerHeartbeatRequest(
                broker_id=ready.broker_id,
                broker_epoch=ready.broker_epoch,
                current_metadata_offset=ready.broker_epoch,
                want_fence=want_fence,
                want_shut_down=leave,
                cordoned_log_dirs=await self._cordoned(connection),
            )

        try:
            connection, response = await self._ask(request, BrokerHeartbeatResponse)
        except ClientError as error:
            logger.warning("no heartbeat: %s", error)
            return None
        code = response.error_code
        if code == _STALE and not self._stale:
            self._stale = True
            logger.warning(
                "broker %d is not registered any more under the broker epoch %d (STALE_BROKER_EPOCH from %s); like a "
                "real broker it does not register again by itself: restart it",
                ready.broker_id,
                ready.broker_epoch,
                connection.address,
            )
        elif code and code != _STALE:
            logger.warning("heartbeat rejected: %s (%d) from %s", error_name(code), code, connection.address)
        return None if code else response

    async def _cordoned(self, connection: BrokerConnection) -> list[uuid.UUID] | None:
        """The cordoned log directories. Like a real broker, it reports an empty list too.

        ``None`` below the metadata.version that has them (KIP-1066).
        """
        if connection.version_of(BrokerHeartbeatRequest) < _CORDONED_SINCE:
            return None
        if await connection.metadata_version() < CORDONED_LOG_DIRS_LEVEL:
            return None
        return list(self._settings.cordoned_log_dirs)

    # -- requests

    async def _ask(
        self, make: Callable[[BrokerConnection], Awaitable[Message]], expected: type[R]
    ) -> tuple[BrokerConnection, R]:
        """Send a request to the active controller, retrying until it responds.

        Raises only a ``ClientError`` that another try would not help.
        """
        pause = _RETRY_BACKOFF_S
        while True:
            try:
                connection = await self._controller.connection()
                response = await connection.request(await make(connection), expected)
                if response.error_code != ErrorCode.NOT_CONTROLLER:
                    self._controller.trouble = ""
                    return connection, response
                why = f"{connection.address} is not the active controller"
            except (NodeUnreachableError, NotReadyError, DeadlineError) as error:
                why = str(error)
            except AdminError as error:
                if not error.retriable:
                    raise
                why = str(error)
            self._controller.note(why)
            await self._controller.leave()
            await trio.sleep(pause)
            pause = min(pause * 2, _RETRY_BACKOFF_MAX_S)
