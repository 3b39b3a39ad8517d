"""ControllerRegistration, key 70, version 0, controller listener. KIP-919.

Errors, in this order:

1. CLUSTER_AUTHORIZATION_FAILED (31) without CLUSTER_ACTION.
2. NOT_CONTROLLER (41) if the node is not active.
3. UNSUPPORTED_VERSION (35) below metadata.version 15.
4. UNKNOWN_SERVER_ERROR (-1) for an endpoint with an unknown security protocol, an empty host or port 0.

As in Kafka, all of these are accepted:

* No listeners, or no features.
* Duplicate names.
* Inverted ranges, and ranges that exclude the finalized levels.
* A feature that has the name of the decommission marker.

Every registration replaces the previous one. A decommissioned controller that registers again therefore counts in the
checks of feature upgrades again.

A duplicate listener name keeps its first position and takes the later address, as in Kafka.
"""

from __future__ import annotations

from collections.abc import Sequence

from kafkaproto.common.constants import AclOperation, SecurityProtocol
from kafkaproto.kraft.controller_rules.release_changes import IGNORED_ZK_MIGRATION_READY
from kafkaproto.kraft.metadata.log import PendingBatch
from kafkaproto.kraft.metadata.registrations import ControllerRegistration, Endpoint, FeatureRange
from kafkaproto.messages import ControllerRegistrationRequest, ControllerRegistrationResponse
from kafkaproto.messages.broker_registration_request import Listener as BrokerListener
from kafkaproto.messages.controller_registration_request import Listener as ControllerListener
from kafkaproto.protocol.api_keys import ApiKey
from kafkaproto.protocol.error_codes import ErrorCode
from kafkaproto.protocol.levels import CONTROLLER_REGISTRATION_LEVEL
from kafkaproto.protocol.releases import is_since
from mockcontroller.decisions.results import ControllerResult
from mockcontroller.exchange.requests import RequestContext
from mockcontroller.handlers.registry import writes
from mockcontroller.state.node import NodeState

_SECURITY_PROTOCOLS = frozenset(SecurityProtocol)

AnyListener = ControllerListener | BrokerListener


@writes(ApiKey.CONTROLLER_REGISTRATION, operation=AclOperation.CLUSTER_ACTION)
def controller_registration(node: NodeState, context: RequestContext) -> ControllerResult:
    """Write a RegisterControllerRecord."""
    request = context.request.body
    assert isinstance(request, ControllerRegistrationRequest)
    node.registered_by[request.controller_id] = context.client.peer

    if not node.pending.features.at_least(CONTROLLER_REGISTRATION_LEVEL):
        return _reject(
            ErrorCode.UNSUPPORTED_VERSION,
            f"controller registration requires metadata.version {CONTROLLER_REGISTRATION_LEVEL} (3.7-IV0); it is "
            f"{node.pending.features.metadata_version}",
        )
    invalid_listener = unrecordable_listener(request.listeners)
    if invalid_listener is not None:
        return _reject(
            ErrorCode.UNKNOWN_SERVER_ERROR,
            f"invalid listener {invalid_listener.name}: security protocol {invalid_listener.security_protocol}, host "
            f"{invalid_listener.host!r}, port {invalid_listener.port}",
        )

    features = tuple(
        FeatureRange(feature.name, feature.min_supported_version, feature.max_supported_version)
        for feature in request.features
    )
    registration = ControllerRegistration(
        controller_id=request.controller_id,
        incarnation_id=request.incarnation_id,
        zk_migration_ready=request.zk_migration_ready and not is_since(node.config.release, IGNORED_ZK_MIGRATION_READY),
        endpoints=endpoints_of(request.listeners),
        features=features,
    )
    response = ControllerRegistrationResponse(error_message="")
    return ControllerResult.writes(response, PendingBatch.data(registration.record()))


def endpoints_of(listeners: Sequence[AnyListener]) -> tuple[Endpoint, ...]:
    """Convert listeners to endpoints. A duplicate name keeps its first position and takes the last address."""
    endpoints_by_name = {
        listener.name: Endpoint(listener.name, listener.host, listener.port, listener.security_protocol)
        for listener in listeners
    }
    return tuple(endpoints_by_name.values())


def unrecordable_listener(listeners: Sequence[AnyListener]) -> AnyListener | None:
    """Return the first invalid listener, or ``None`` if all are valid.

    Such a listener has no host, no port or an unknown security protocol. If a name is duplicated, only its last address
    is checked, since that address replaces the earlier ones.
    """
    last_by_name = {listener.name: listener for listener in listeners}
    for listener in listeners:
        if listener.security_protocol not in _SECURITY_PROTOCOLS:
            return listener
        if listener is last_by_name[listener.name] and (not listener.host or not listener.port):
            return listener
    return None


def _reject(code: ErrorCode, message: str) -> ControllerResult:
    return ControllerResult.reject(ControllerRegistrationResponse(error_code=int(code), error_message=message))
