"""Sends the same steps to a real controller and a mock, and reports the first difference in their responses."""

from __future__ import annotations

import time
from collections import Counter
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from dataclasses import dataclass, field
from pathlib import Path
from typing import Literal, NamedTuple

import kafkaproto
from kafkaproto.kraft.controller_rules.features import Rejection, Update, find_rejections
from kafkaproto.messages import ControllerRegistrationRequest, UpdateFeaturesRequest
from kafkaproto.messages.base import Message
from kafkaproto.protocol.api_keys import ApiKey
from kafkaproto.protocol.error_codes import ErrorCode
from mockcontroller import MockController, running
from mockcontroller.handlers.update_features import build_feature_context
from tests.interop.differential.controller_exceptions import ALLOWED_DIFFERENCES, AVOIDED
from tests.interop.differential.exceptions import AllowedDifference, AvoidedRequest, Difference
from tests.support.differential.responses import Response, extract_mentions, get_error_code
from tests.support.differential.side import Side
from tests.support.differential.steps import NODE_ID, Step, fixed_step
from tests.support.real_kafka.nodes import CLUSTER_ID, RealController, wait_until
from tests.support.releases import NEWEST

PUBLISH_TIMEOUT_S = 5.0
"""How long a read is retried, since a real node publishes a write shortly after it responds."""
RETRY_INTERVAL_S = 0.005
SESSION_TIMEOUT_S = 24 * 3600
"""Longer than any run, because the two sides would not expire a broker session between the same two requests."""


@dataclass(frozen=True, slots=True)
class Scenario:
    """The initial state of both sides."""

    metadata_version: str
    """The release whose metadata.version the nodes are formatted with."""
    quorum: Literal["dynamic", "static"] = "dynamic"
    release: str = NEWEST
    """The Kafka version that the nodes run."""

    def __str__(self) -> str:
        return f"{self.quorum} at metadata.version {self.metadata_version} of {self.release}"


class DifferenceError(AssertionError):
    """The sides responded differently. The message has the request, both responses and all earlier steps."""


class Responses(NamedTuple):
    """The responses of both sides to one step."""

    real: Response
    mock: Response


@dataclass(slots=True)
class Tally:
    """Counts the compared steps by API, and the others by the avoided request or allowed difference that they match."""

    compared: Counter[str] = field(default_factory=Counter)
    excluded: Counter[str] = field(default_factory=Counter)

    def add(self, other: Tally) -> None:
        self.compared.update(other.compared)
        self.excluded.update(other.excluded)

    def __str__(self) -> str:
        parts = [f"{sum(self.compared.values())} requests compared:"]
        parts += [f"  {count:6} {name}" for name, count in sorted(self.compared.items())]
        parts += [f"  {count:6} excluded: {name}" for name, count in sorted(self.excluded.items())]
        return "\n".join(parts)


class Pair:
    """A real controller and a mock, with the history of their steps.

    ``real_node`` and ``mock_node`` are the servers. ``real`` and ``mock`` are the sides connected to them.
    """

    read_apis = frozenset(
        {ApiKey.API_VERSIONS, ApiKey.DESCRIBE_CONFIGS, ApiKey.DESCRIBE_QUORUM, ApiKey.DESCRIBE_CLUSTER}
    )
    avoided: Sequence[AvoidedRequest] = AVOIDED
    allowed_differences: Sequence[AllowedDifference] = ALLOWED_DIFFERENCES

    def __init__(self, scenario: Scenario, real_node: RealController, mock_node: MockController, tally: Tally) -> None:
        self.scenario = scenario
        self.real_node = real_node
        self.tally = tally
        self.mock_node = mock_node
        self.sides = self.connect()
        self.real, self.mock = self.sides
        self._epoch = self.real.read_leadership().epoch
        self.history: list[str] = []

    def connect(self) -> tuple[Side, Side]:
        """Return the real side and the mock side, at the listeners to compare."""
        return (
            Side("real", self.real_node.host, self.real_node.port),
            Side("mock", self.mock_node.host, self.mock_node.port),
        )

    def remember_epoch(self) -> None:
        """Record the real leader's epoch, to detect a later resignation."""
        self._epoch = self.real.read_leadership().epoch

    def compare(self, step: Step) -> Response | None:
        """Send a step to both sides, and return the real response, or None if the request is avoided.

        Raises DifferenceError unless the responses match or their difference is allowed.
        """
        message = step.message(self.real.view)
        for avoided in self.avoided:
            if avoided.matches(message, self.real.view):
                self.tally.excluded[avoided.name] += 1
                return None
        if _replaces_own_registration(message):
            return self._compare_replaced_registration(step, message)
        return self._send_and_compare(step, message)

    def _compare_replaced_registration(self, step: Step, message: Message) -> Response:
        """Compare the step, and wait until the real node has registered again, so that no step races with that."""
        count_before = self._wait_for_self_registrations()
        response = self._send_and_compare(step, message)
        if get_error_code(response) == ErrorCode.NONE:
            wait_until(lambda: self._wait_for_self_registrations() > count_before, "the real node registers again")
        return response

    def _send_and_compare(self, step: Step, message: Message) -> Response:
        responses = self._send_to_both(step)
        self.history.append(_format_step(len(self.history), step, message, responses.real))
        if self._are_equivalent(step, responses) and _has_complete_error_message(message, responses):
            self.tally.compared[f"{message.NAME.removesuffix('Request')} v{step.version}"] += 1
        else:
            allowed_difference = self._require_allowed_difference(message, responses)
            self.tally.excluded[allowed_difference.name] += 1
        self.real.update_view(step, responses.real)
        self.mock.update_view(step, responses.mock)
        return responses.real

    def _send_to_both(self, step: Step) -> Responses:
        """Return the real and the mock response. A read is repeated while they differ, up to PUBLISH_TIMEOUT_S."""
        responses = Responses(real=self.real.send(step), mock=self.mock.send(step))
        deadline = time.monotonic() + PUBLISH_TIMEOUT_S
        while not self._are_equivalent(step, responses) and self.is_read(step) and time.monotonic() < deadline:
            time.sleep(RETRY_INTERVAL_S)
            responses = Responses(real=self.real.send(step), mock=self.mock.send(step))
        return responses

    def _wait_for_self_registrations(self) -> int:
        """Wait until the real node has no registration in flight, and return how many it has sent.

        If its registration is replaced while one is in flight, the node never corrects it.
        """
        sent = acknowledged = 0

        def is_settled() -> bool:
            nonlocal sent, acknowledged
            log = self.real_node.log()
            sent = log.count("sendControllerRegistration: attempting")
            acknowledged = log.count("acknowledged ControllerRegistrationRequest")
            return sent == acknowledged

        wait_until(is_settled, "the real node's registration of itself is acknowledged")
        return acknowledged

    def has_resigned(self) -> bool:
        """Return whether the real controller now leads in a later epoch, and accepts writes again."""
        if self.real.read_leadership().epoch <= self._epoch:
            return False
        response = self.real.send(fixed_step(version=2, message=UpdateFeaturesRequest(validate_only=True)))
        return get_error_code(response) != ErrorCode.NOT_CONTROLLER

    def assert_leader_unchanged(self) -> None:
        """Check that the real leader has not resigned, which would invalidate the comparison."""
        assert self.real.read_leadership().epoch == self._epoch, f"the real leader resigned\n{self._format_history()}"

    def is_read(self, step: Step) -> bool:
        """Return whether the step changes nothing, and can therefore be repeated."""
        return step.message(self.real.view).schema().api_key in self.read_apis

    def _are_equivalent(self, step: Step, responses: Responses) -> bool:
        return self.real.normalize(step, responses.real) == self.mock.normalize(step, responses.mock)

    def _require_allowed_difference(self, message: Message, responses: Responses) -> AllowedDifference:
        """Return the allowed difference that explains the responses, or raise DifferenceError."""
        difference = Difference(
            message, real=responses.real, mock=responses.mock, rejections=self._find_rejections(message)
        )
        for allowed_difference in self.allowed_differences:
            if allowed_difference.matches(difference):
                return allowed_difference
        raise DifferenceError(self._format_difference(responses))

    def _find_rejections(self, message: Message) -> Sequence[Rejection]:
        """Return all of the mock's reasons to reject an UpdateFeatures request."""
        if not isinstance(message, UpdateFeaturesRequest):
            return ()
        updates = [
            Update(update.feature, update.max_version_level, update.upgrade_type) for update in message.feature_updates
        ]
        # A response names only the first reason, so run the validation on the mock's private state, in its thread.
        state = self.mock_node._node.controller.state
        return self.mock_node._portal(lambda: list(find_rejections(build_feature_context(state), updates)))

    def _format_difference(self, responses: Responses) -> str:
        return "\n".join(
            [
                f"{self.scenario}, request {len(self.history) - 1}",
                str(kafkaproto.explain_request(self.real.last_frame)),
                *(f"{side.name}: {response}" for side, response in zip(self.sides, responses, strict=True)),
                self._format_history(),
            ]
        )

    def _format_history(self) -> str:
        return "\n".join(
            ["everything so far:", *self.history, "end of the real node's log:", self.real_node.log_tail()]
        )


def _replaces_own_registration(message: Message) -> bool:
    return isinstance(message, ControllerRegistrationRequest) and message.controller_id == NODE_ID


def _has_complete_error_message(message: Message, responses: Responses) -> bool:
    """Return whether the mock's UpdateFeatures error mentions every feature and number that Kafka's does.

    This is F2 in docs/dev/requirements.md. The error messages of other APIs are not compared.
    """
    if not isinstance(message, UpdateFeaturesRequest):
        return True
    return extract_mentions(responses.real) <= extract_mentions(responses.mock)


def _format_step(number: int, step: Step, message: Message, response: Response) -> str:
    sent = "" if step.sent_as is None else f", sent as v{step.sent_as}"
    request = kafkaproto.to_json(message, step.version)
    return f"{number:5} {message.NAME} v{step.version}{sent}: {request} -> {get_error_code(response)}"


@contextmanager
def running_pair(
    scenario: Scenario,
    directory: Path,
    tally: Tally,
    *,
    session_ms: int = SESSION_TIMEOUT_S * 1000,
    broker_listen: str | None = None,
) -> Iterator[Pair]:
    """Start a real controller and a mock in the scenario's state. ``broker_listen`` gives the mock a broker role."""
    minor_release, _, _patch = scenario.release.rpartition(".")
    with (
        RealController(
            scenario.release,
            NODE_ID,
            scenario.quorum,
            metadata_version=scenario.metadata_version,
            folder=directory,
            properties={"broker.session.timeout.ms": str(session_ms)},
        ) as real_node,
        running(
            release=minor_release,
            behaviour="vanilla",
            node_id=NODE_ID,
            cluster_id=CLUSTER_ID,
            quorum=scenario.quorum,
            metadata_version=scenario.metadata_version,
            broker_session_timeout_ms=session_ms,
            broker_listen=broker_listen,
        ) as mock_node,
    ):
        pair = Pair(scenario, real_node, mock_node, tally)
        try:
            yield pair
        finally:
            for side in pair.sides:
                side.close()
