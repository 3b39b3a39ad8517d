"""UnregisterController (KIP-1312) and DecommissionController (KAFKA-20295), key 94, version 0, both listeners.

One handler serves the nodes of every release. They differ by these settings of ``node.config.behaviour``:

* ``patched``: the node implements the decommission proposal, which marks a registration instead of deleting it. A
  vanilla node is unmodified Kafka.
* ``guards``: the optional checks, named ``static`` and ``live``, that reject the removal of a voter.
* ``escalate``: a patched node deletes the registration too, once the metadata.version allows that.

Errors, in this order:

1. CLUSTER_AUTHORIZATION_FAILED (31) without ALTER on CLUSTER.
2. NOT_CONTROLLER (41) if the node is not active.
3. INVALID_REQUEST (42) for the active controller itself.
4. UNSUPPORTED_VERSION (35) below metadata.version 15 on a patched node, and below 33 on a vanilla node.
5. CONTROLLER_ID_NOT_REGISTERED (136).
6. On a patched node with the guard ``static``: INVALID_REQUEST (42) if the id is in this node's own
   ``controller.quorum.voters``.
7. With the guard ``live``: INVALID_REQUEST (42) if the id is that of a live voter. Uncommitted changes count.

A vanilla node makes check 7 before check 4, as Kafka's trunk does (KAFKA-20865).

A successful response has an empty error message. At metadata.version 33 or above, vanilla nodes and patched nodes with
``escalate`` delete the registration with an UnregisterControllerRecord. Otherwise the registration is rewritten with
the decommission marker, unless it already has the marker.
"""

from __future__ import annotations

import logging
from typing import TYPE_CHECKING, cast

from kafkaproto.common.constants import AclOperation
from kafkaproto.kraft.controller_rules.decommission import build_removal_record
from kafkaproto.kraft.diagnosis import remedies
from kafkaproto.kraft.metadata.log import PendingBatch
from kafkaproto.messages import UnregisterControllerResponse
from kafkaproto.messages.decommission import DecommissionControllerResponse
from kafkaproto.protocol.api_keys import ApiKey
from kafkaproto.protocol.error_codes import ErrorCode
from mockcontroller.decisions.results import ControllerResult
from mockcontroller.exchange.requests import RequestContext
from mockcontroller.handlers.registry import writes
from mockcontroller.state.node import NodeState

if TYPE_CHECKING:
    from kafkaproto.messages import UnregisterControllerRequest
    from kafkaproto.messages.decommission import DecommissionControllerRequest

logger = logging.getLogger("mockcontroller.handlers")

_KEY = int(ApiKey.UNREGISTER_CONTROLLER)
Response = UnregisterControllerResponse | DecommissionControllerResponse


@writes(ApiKey.UNREGISTER_CONTROLLER, operation=AclOperation.ALTER)
def unregister_controller(node: NodeState, context: RequestContext) -> ControllerResult:
    """Exclude a controller from the checks of feature updates, by marking or deleting its registration."""
    # Patched nodes below 4.4 have a DecommissionControllerRequest, which has the same fields.
    request = cast("UnregisterControllerRequest | DecommissionControllerRequest", context.request.body)
    controller_id = request.controller_id
    rejection = _check_removal(node, controller_id)
    if rejection is not None:
        return ControllerResult.reject(_build_response(node, *rejection))

    _warn_if_alive(node, controller_id)
    response = _build_response(node, ErrorCode.NONE, message="")
    registration = node.pending.registrations[controller_id]
    record = build_removal_record(registration, node.config.behaviour, _get_metadata_version(node), node.facts)
    if record is None:
        return ControllerResult.nothing_to_write(response)
    return ControllerResult.writes(response, PendingBatch.data(record))


def _check_removal(node: NodeState, controller_id: int) -> tuple[ErrorCode, str] | None:
    """Return the code and message of the first error. Permission and leadership are checked before the handler runs."""
    behaviour = node.config.behaviour
    verb = "decommission" if behaviour.patched else "unregister"
    if controller_id == node.config.node_id:
        return ErrorCode.INVALID_REQUEST, f"controller {controller_id} is the active one, and can't {verb} itself"

    if behaviour.follows_trunk and (rejection := _check_live_voter(node, controller_id)):
        return rejection

    level = _get_metadata_version(node)
    lowest_level = behaviour.lowest_metadata_version()
    if level < lowest_level:
        message = f"the finalized metadata.version is {level}; controllers can be {verb}ed from {lowest_level} on"
        return ErrorCode.UNSUPPORTED_VERSION, message

    is_static_voter = controller_id in node.config.static_voters
    if controller_id not in node.pending.registrations:
        message = f"controller {controller_id} is not registered"
        if is_static_voter:
            message += (
                "; it is in controller.quorum.voters of the active controller, and blocks upgrades until it registers"
            )
        return ErrorCode.CONTROLLER_ID_NOT_REGISTERED, message

    if is_static_voter and "static" in behaviour.guards:
        message = (
            f"controller {controller_id} is in controller.quorum.voters of the active controller; stop the node, "
            "remove the id from controller.quorum.voters on every node, then retry"
        )
        return ErrorCode.INVALID_REQUEST, message
    return _check_live_voter(node, controller_id) if "live" in behaviour.guards else None


def _check_live_voter(node: NodeState, controller_id: int) -> tuple[ErrorCode, str] | None:
    """Return the error of the guard ``live`` if the controller is a voter."""
    if all(voter.voter_id != controller_id for voter in node.live_voters()):
        return None
    remedy = _describe_voter_removal(node, controller_id)
    return ErrorCode.INVALID_REQUEST, f"controller {controller_id} is a voter of the quorum; {remedy}"


def _describe_voter_removal(node: NodeState, controller_id: int) -> str:
    """Return the instructions for removing a controller from the voter set."""
    if node.pending.quorum.kraft_version > 0:
        return f"remove it with '{remedies.remove_voter(node.pending.quorum, controller_id)}', then retry"
    return (
        "the quorum is static: stop the node and remove the id from controller.quorum.voters on every node, then retry "
        "(kafka-metadata-quorum remove-controller works from kraft.version 1 on)"
    )


def _warn_if_alive(node: NodeState, controller_id: int) -> None:
    if node.is_connected is not None and node.is_connected(controller_id):
        logger.warning(
            "controller %d is connected while it is being retired: until it restarts it may not register again, and "
            "the cluster may finalize levels that it can't run; stop the process first",
            controller_id,
        )


def _get_metadata_version(node: NodeState) -> int:
    return node.pending.features.metadata_version or 0


def _build_response(node: NodeState, code: ErrorCode, message: str) -> Response:
    # Patched nodes below 4.4 have a DecommissionControllerResponse, which has the same fields.
    response_type = cast("type[Response]", node.schema_set.response(_KEY))
    return response_type(error_code=int(code), error_message=message)
