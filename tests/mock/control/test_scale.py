"""Tests the filters, offsets and history limit that keep the control port usable on a large or busy cluster."""

from kafkaproto.protocol.addresses import Address
from tests.support.large_cluster import write_cluster
from tests.support.mocks.blocking_client import Client
from tests.support.mocks.control_port import control_port


def test_a_large_state_is_complete_and_can_be_filtered(token_port, tmp_path):
    directory = write_cluster(tmp_path, partitions=3000)
    cluster = token_port.start_cluster(from_=str(directory))
    path = f"/clusters/{cluster['id']}/state"
    metadata = token_port.request("GET", path).body["metadata"]
    assert len(metadata["PartitionRecord"]) == 3000
    for name, records in metadata.items():
        assert token_port.request("GET", f"{path}?types={name}").body["metadata"] == {name: records}


def test_record_listing_can_start_at_any_offset_even_within_a_batch(port):
    path = f"/clusters/{port.start_cluster()['id']}/records"
    records = port.request("GET", path).body
    for offset in range(len(records)):
        assert port.request("GET", f"{path}?offset={offset}").body == records[offset:]


def test_requests_keep_their_offsets_after_older_ones_are_evicted():
    with control_port(max_request_history=3) as port:
        cluster = port.start_cluster()
        with Client(Address.parse(cluster["bootstrap_controller"]).port) as client:
            for _ in range(5):
                client.list_controller_ports()

        path = f"/clusters/{cluster['id']}"
        assert [request["offset"] for request in port.request("GET", f"{path}/requests").body] == [2, 3, 4]
        assert [request["offset"] for request in port.request("GET", f"{path}/requests?offset=4").body] == [4]
        assert port.request("GET", path).body["evicted_requests"] == 2
        assert port.request("GET", f"{path}/requests/4").status == 200
        assert "evicted" in port.request("GET", f"{path}/requests/1").body["error"]
