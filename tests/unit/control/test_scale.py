"""Large responses and the bounded request history."""

from kafkaproto.protocol.addresses import Address
from tests.large_cluster import write_cluster
from tests.unit.control.harness import control_port
from tests.unit.storage.client import Client


def test_a_large_state_is_complete_and_can_be_filtered(port, tmp_path):
    directory = write_cluster(tmp_path, partitions=3000)
    cluster = port.make(from_=str(directory))
    path = f"/clusters/{cluster['id']}/state"
    metadata = port.ask("GET", path).body["metadata"]
    assert len(metadata["PartitionRecord"]) == 3000
    for name, records in metadata.items():
        assert port.ask("GET", f"{path}?types={name}").body["metadata"] == {name: records}


def test_records_start_within_a_batch(port):
    path = f"/clusters/{port.make()['id']}/records"
    records = port.ask("GET", path).body
    for offset in range(len(records)):
        assert port.ask("GET", f"{path}?offset={offset}").body == records[offset:]


def test_offsets_stay_absolute_after_eviction():
    with control_port(max_request_history=3) as port:
        cluster = port.make()
        with Client(Address.parse(cluster["bootstrap_controller"]).port) as client:
            for _ in range(5):
                client.listed()
        assert [request["offset"] for request in port.ask("GET", "/clusters/1/requests").body] == [2, 3, 4]
        assert [request["offset"] for request in port.ask("GET", "/clusters/1/requests?offset=4").body] == [4]
        assert port.ask("GET", "/clusters/1").body["evicted_requests"] == 2
        assert port.ask("GET", "/clusters/1/requests/4").status == 200
        assert "evicted" in port.ask("GET", "/clusters/1/requests/1").body["error"]
