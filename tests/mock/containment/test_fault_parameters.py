"""Gives boundary values to every parameter in the table of faults, and checks that a second client is served."""

import json
from contextlib import suppress
from random import Random

import pytest
import trio.testing

from kafkaproto import messages
from kafkaproto.common.command_options import OptionError
from mockcontroller import arunning, arunning_cluster
from mockcontroller.embedded.handle import FaultNotTriggeredError
from mockcontroller.options.faults import ACTIONS, MODIFIERS, PARAMETERS
from tests.mock.containment.boundaries import BOUNDARY_VALUES
from tests.mock.containment.clients import CODEC, connect, is_served, list_logged_exceptions, send
from tests.mock.faults.topic_creation import build_creation
from tests.mock.handlers.envelopes import build_envelope
from tests.support.mocks.control_port import control_port
from tests.support.mocks.controller_process import run_mock_controller
from tests.support.seeding import SEED

pytestmark = pytest.mark.extended

NODE_IDS = [3000, 3001]
PLAIN_ACTION = {"error": "POLICY_VIOLATION"}


def list_values(parameter):
    choices = parameter.metavar.split("|")
    values = [*BOUNDARY_VALUES, *NODE_IDS, *choices, "a"]
    if "JSON" in choices:
        for value in [*BOUNDARY_VALUES, b"not JSON"]:
            values += [{"throttleTimeMs": value}, {"topics": value}, {"topics": {"name": value}}]
    return values


def build_fault(name, value):
    """Complete one parameter to a fault that selects CreateTopics."""
    fault = {"api": "CreateTopics"}
    if name not in ACTIONS:
        action = MODIFIERS.get(name, "error")
        fault[action] = PLAIN_ACTION[action]
    return fault | {name: value}


async def send_creation(mock, route, version):
    """Send a request, and leave once the mock has done what it can, since the fault may withhold the response."""
    frame = CODEC.encode_request(build_creation("a"), version)
    if route == "envelope":
        frame = CODEC.encode_request(build_envelope(build_creation("a"), version), version=0)
    async with connect(mock, "broker" if route == "broker" else "controller") as client:
        await client.send(frame)
        await mock.wait_for("CreateTopics")
        await trio.testing.wait_all_tasks_blocked()


def run_cluster():
    return arunning_cluster(nodes="3000=4.4,3001=4.4,3002=4.4", broker_listen="127.0.0.1:0")


async def list_accepted_faults(name):
    accepted = []
    async with run_cluster() as mock:
        for value in list_values(PARAMETERS[name]):
            parameters = build_fault(name, value)
            with suppress(OptionError):
                mock.fault(**parameters).remove()
                accepted.append(parameters)
    return accepted


@pytest.mark.parametrize("name", PARAMETERS)
async def test_value_is_rejected_or_leaves_a_second_client_served(name, caplog):
    random = Random(f"{SEED} {name}")
    faults = await list_accepted_faults(name)
    assert faults, "list_values needs a valid value for this parameter"
    for parameters in faults:
        async with run_cluster() as mock:
            mock.fault(**parameters)
            await send_creation(mock, random.choice(["controller", "broker", "envelope"]), random.randint(2, 7))
            # The fault may have killed the first client's node, as it was asked to.
            async with connect(mock, node_id=3002 if name == "kill" else 3000) as second_client:
                assert await is_served(second_client), parameters
            with suppress(FaultNotTriggeredError):
                mock.check_faults()
        assert list_logged_exceptions(caplog) == [], parameters


@pytest.mark.parametrize(
    ("name", "value"),
    [("throttle_time_ms", 2**31), ("version", 2**15), pytest.param("client_id", "é" * 16_384, id="client_id")],
)
async def test_value_beyond_its_wire_type_is_rejected_by_every_interface(name, value, tmp_path):
    text = f"Metadata hold {name}={value}"
    reason = f"fault: {name}.* at most"
    scenario = tmp_path / "scenario.toml"
    scenario.write_text(f"[options]\nfault = [{json.dumps(text)}]")
    async with arunning() as mock:
        with pytest.raises(OptionError, match=reason):
            mock.fault(text)

    for arguments in (["--fault", text], ["--scenario", str(scenario)]):
        result = run_mock_controller(*arguments)
        assert result.returncode == 2
        assert f"fault: {name}" in result.stderr

    with control_port() as port:
        path = f"/clusters/{port.start_cluster()['id']}/faults"
        status, body = port.request("POST", path, {"api": "Metadata", "hold": True, name: value})
    assert status == 400
    assert f"fault: {name}" in str(body)


@pytest.mark.parametrize(("version", "injected_ms", "reported_ms"), [(1, 2**31 - 1, 2**31 - 1), (0, 2**31, 0)])
async def test_throttle_time_is_limited_only_by_its_field(version, injected_ms, reported_ms):
    async with arunning() as mock, connect(mock) as client:
        fault = mock.fault("ApiVersions", version=version, throttle_time_ms=injected_ms)
        response = await send(client, messages.ApiVersionsRequest(), version)
        assert response.throttle_time_ms == reported_ms
        fault.remove()
        assert await is_served(client)


@pytest.mark.parametrize("action", ["hold", "delay=36000", "throttle_time_ms=36000000"])
async def test_departed_client_of_a_fault_makes_room_for_a_second_client(action):
    async with arunning(max_connections=1) as mock:
        mock.fault(f"CreateTopics {action}")
        await send_creation(mock, "controller", version=7)
        async with connect(mock) as second_client:
            assert await is_served(second_client)
