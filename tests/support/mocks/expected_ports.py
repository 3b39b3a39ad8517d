"""Makes random changes to controller registrations, and tracks which of them must survive a crash.

Each registration has a random port, so a controller's port shows which change was the last to be stored. A port of None
means that the controller is not registered.
"""

from __future__ import annotations

import random
from dataclasses import dataclass, field

from kafkaproto.protocol.error_codes import ErrorCode
from tests.support.mocks.blocking_client import Client

MOCK_NODE_ID = 3000
"""The default id of a mock, which registers itself."""
_UNREGISTER_PROBABILITY = 0.3


@dataclass
class ExpectedPort:
    """The ports that a controller may have: the last acknowledged one, or any that was requested since."""

    acknowledged: int | None = None
    pending: list[int | None] = field(default_factory=list)

    @property
    def possible(self) -> list[int | None]:
        return [self.acknowledged, *self.pending]

    def settle(self, port: int | None) -> None:
        """Expect exactly this port from now on."""
        self.acknowledged = port
        self.pending = []

    def copy(self) -> ExpectedPort:
        """Return a consistent copy, even while another thread makes changes."""
        # Copying the instance's dict reads both fields in one atomic step.
        fields = vars(self).copy()
        return ExpectedPort(fields["acknowledged"], list(fields["pending"]))


def copy_expected(expected: dict[int, ExpectedPort]) -> dict[int, ExpectedPort]:
    return {controller_id: state.copy() for controller_id, state in expected.items()}


def make_random_change(client: Client, expected: dict[int, ExpectedPort], rng: random.Random) -> int:
    """Register or unregister one of these controllers, record that in ``expected``, and return the error code."""
    controller_id, state = rng.choice(list(expected.items()))
    port = _draw_next_port(state, rng)
    state.pending.append(port)
    error_code = client.unregister_controller(controller_id) if port is None else client.register(controller_id, port)
    if error_code == ErrorCode.NONE:
        state.settle(port)
    return error_code


def _draw_next_port(state: ExpectedPort, rng: random.Random) -> int | None:
    is_registered = state.acknowledged is not None
    if is_registered and rng.random() < _UNREGISTER_PROBABILITY:
        return None
    return rng.randrange(1, 2**16)


def verify_ports(ports: dict[int, int], expected: dict[int, ExpectedPort]) -> None:
    """Check that each controller has a possible port, and that only the mock is registered besides them."""
    for controller_id, state in expected.items():
        port = ports.get(controller_id)
        assert port in state.possible, f"controller {controller_id} has {port}, which is none of {state.possible}"
    assert set(ports) - set(expected) == {MOCK_NODE_ID}


def verify_and_settle(ports: dict[int, int], expected: dict[int, ExpectedPort]) -> None:
    """Verify the ports after a restart, and expect exactly those from now on."""
    verify_ports(ports, expected)
    for controller_id, state in expected.items():
        state.settle(ports.get(controller_id))
