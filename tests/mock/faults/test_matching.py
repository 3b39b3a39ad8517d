"""Which requests a fault counts, and how the registry tracks the active faults."""

import pytest

from kafkaproto.common.command_options import OptionError
from kafkaproto.messages import MetadataRequest
from kafkaproto.protocol.api_keys import ApiKey
from mockcontroller.exchange.received import ReceivedRequest
from mockcontroller.faults.fault import Fault
from mockcontroller.faults.patterns import matches
from mockcontroller.faults.registry import FaultRegistry

NODE_ID = 3000


def build_metadata_request(listener="broker"):
    return ReceivedRequest(
        api_key=ApiKey.METADATA,
        api_version=12,
        client_id="test",
        body=MetadataRequest(),
        peer="127.0.0.1:1",
        principal="User:ANONYMOUS",
        node_id=NODE_ID,
        listener=listener,
    )


def build_registry(on_change=lambda: None):
    return FaultRegistry([NODE_ID], changed=on_change, hit=lambda: None)


@pytest.mark.parametrize("pattern", [{"name": "orders"}, ["orders"]])
def test_object_or_array_pattern_does_not_match_null(pattern):
    assert not matches(None, pattern)


def test_fault_is_due_after_the_skipped_requests():
    fault = Fault.parse("Metadata skip=1 hold")
    assert not fault.count(build_metadata_request())
    assert fault.count(build_metadata_request())


def test_lag_does_not_match_at_a_controller_listener():
    assert not Fault.parse("lag").matches(build_metadata_request(listener="controller"))


def test_released_lag_stops_matching():
    fault = Fault.parse("lag")
    assert fault.matches(build_metadata_request())
    fault.release()
    assert not fault.matches(build_metadata_request())


def test_registry_rejects_a_fault_of_an_unknown_node():
    with pytest.raises(OptionError, match="the nodes are 3000"):
        build_registry().add(Fault.parse("node=7 hold"))


def test_registry_reports_each_addition_and_removal():
    sizes = []
    registry = build_registry(on_change=lambda: sizes.append(len(registry)))
    fault = Fault.parse("hold")
    registry.add(fault)
    fault.remove()
    assert sizes == [1, 0]


def test_clear_removes_all_faults():
    registry = build_registry()
    registry.add(Fault.parse("hold"))
    registry.add(Fault.parse("lag"))
    registry.clear()
    assert len(registry) == 0
