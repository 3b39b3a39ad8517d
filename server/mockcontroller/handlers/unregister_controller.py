"""UnregisterController (KIP-1312) and DecommissionController (KAFKA-20295), key 94, version 0, both listeners.

This is the one handler for patched and vanilla nodes of every release. ``Behaviour`` says how they differ. Errors, in
this order:

1. CLUSTER_AUTHORIZATION_FAILED (31) without ALTER on CLUSTER.
2. NOT_CONTROLLER (41) if the node is not active.
3. INVALID_REQUEST (42) for the active controller itself.
4. UNSUPPORTED_VERSION (35) below metadata.version 15 on a patched node, and below 33 on a vanilla one.
5. CONTROLLER_ID_NOT_REGISTERED (136).
6. Patched, with the guard ``static``: INVALID_REQUEST (42) if the id is in this node's own
   ``controller.quorum.voters``.
7. With the guard ``live``: INVALID_REQUEST (42) if the id is that of a live voter. Uncommitted changes count.

Success has an empty message. Some nodes delete the registration with an UnregisterControllerRecord: vanilla ones, and
patched ones with ``escalate``, at metadata.version 33 or above. All others write the registration with the marker,
or nothing if it has the marker already.
"""

from __future__ import annotations

import logging
from typing import Any

from kafkaproto.constants import AclOperation
from kafkaproto.messages import UnregisterControllerResponse
from kafkaproto.messages.decommission import DecommissionControllerResponse
from kafkaproto.protocol.api_keys import ApiKey
from kafkaproto.protocol.error_codes import ErrorCode
from mockcontroller.decisions.quorum.decommission import build_removal_record
from mockcontroller.decisions.results import ControllerResult
from mockcontroller.exchange.requests import RequestContext
from mockcontroller.handlers.registry import writes
from mockcontroller.metadata.log import PendingBatch
from mockcontroller.options.behaviour import Behaviour
from mockcontroller.state.node import NodeState
from mockcontroller.upgrade import remedies

logger = logging.getLogger("mockcontroller.handlers")

_KEY = int(ApiKey.UNREGISTER_CONTROLLER)
Response = UnregisterControllerResponse | DecommissionControllerResponse


@writes(ApiKey.UNREGISTER_CONTROLLER, operation=AclOperation.ALTER)
def unregister_controller(node: NodeState, context: RequestContext) -> ControllerResult:
    """Take one controller out of feature decisions, by marking or deleting its registration."""
    # Patched nodes below 4.4 have a DecommissionControllerRequest, which has the same fields.
    request: Any = context.request.body
    rejection = _rejection(node, request.controller_id)
    if rejection is not None:
        return ControllerResult.reject(_response(node, *rejection))
    _warn_if_alive(node, request.controller_id)
    success = _response(node, ErrorCode.NONE, "")
    registration = node.pending.registrations[request.controller_id]
    record = build_removal_record(registration, node.config.behaviour, _metadata_version(node), node.facts)
    return (
        ControllerResult.nothing_to_write(success)
        if record is None
        else ControllerResult.writes(success, PendingBatch.data(record))
    )


def _rejection(node: NodeState, controller_id: int) -> tuple[ErrorCode, str] | None:
    """The first error that applies, from the third check on."""
    config, level = node.config, _metadata_version(node)
    behaviour = config.behaviour
    if controller_id == config.node_id:
        verb = _verb(behaviour)
        return ErrorCode.INVALID_REQUEST, f"controller {controller_id} is the active one, and can't {verb} itself"
    lowest = behaviour.lowest_metadata_version()
    if level < lowest:
        return ErrorCode.UNSUPPORTED_VERSION, (
            f"the finalized metadata.version is {level}; controllers can be {_verb(behaviour)}ed from {lowest} on"
        )
    in_static_list = controller_id in config.static_voters
    if controller_id not in node.pending.registrations:
        text = f"controller {controller_id} is not registered"
        if in_static_list:
            text += (
                "; it is in controller.quorum.voters of the active controller, and blocks upgrades until it registers"
            )
        return ErrorCode.CONTROLLER_ID_NOT_REGISTERED, text
    if in_static_list and behaviour.enforces("static"):
        return ErrorCode.INVALID_REQUEST, (
            f"controller {controller_id} is in controller.quorum.voters of the active controller; stop the node, "
            "remove the id from controller.quorum.voters on every node, then retry"
        )
    if behaviour.enforces("live") and any(voter.voter_id == controller_id for voter in node.live_voters()):
        return (
            ErrorCode.INVALID_REQUEST,
            f"controller {controller_id} is a voter of the quorum; {_how_to_remove(node, controller_id)}",
        )
    return None


def _verb(behaviour: Behaviour) -> str:
    return "decommission" if behaviour.patched else "unregister"


def _how_to_remove(node: NodeState, controller_id: int) -> str:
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


def _metadata_version(node: NodeState) -> int:
    return node.pending.features.metadata_version or 0


def _response(node: NodeState, code: ErrorCode, text: str) -> Response:
    # Patched nodes below 4.4 have a DecommissionControllerResponse, which has the same fields.
    response_type: type[Any] = node.schema_set.response(_KEY)
    response: Response = response_type(error_code=int(code), error_message=text)
    return response
