"""How every-fault reports a config whose value differs from that of the run without faults."""

from kafkaproto.common.constants import ConfigResourceType
from mockcontroller import every_fault
from tests.everyfault.broker_clients import BROKER_OPTIONS, get_server, read_metadata
from tests.support.mocks.requests import send


def test_a_differing_string_is_named_but_not_shown():
    def configure(mock):
        read_metadata(mock)
        # The value depends on the leader, so an election changes it.
        configs = [{"name": "retention.ms", "value": f"777{mock.active_id}"}]
        resources = [{"resource_type": ConfigResourceType.TOPIC, "resource_name": "t", "configs": configs}]
        send(get_server(mock), "IncrementalAlterConfigs", version=1, resources=resources)

    (result,) = every_fault(configure, faults="elect@Metadata", topic=["t"], **BROKER_OPTIONS).results
    (difference,) = result.difference
    assert difference == (
        f'different: ConfigRecord resourceType={ConfigResourceType.TOPIC.value} resourceName="t" '
        'name="retention.ms": value differs'
    )
