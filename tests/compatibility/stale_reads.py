"""The JSON of ``every-fault`` for a client that reads its own write only once."""

from typing import Any

from kafkaproto.client.blocking import AdminClient
from mockcontroller import every_fault
from tests.compatibility.recordings import mask


def set_and_read_quota(mock) -> None:
    with AdminClient(bootstrap_servers=mock.bootstrap_server) as admin:
        admin.alter_client_quotas({"user": "alice"}, {"producer_byte_rate": 1})
        assert admin.describe_client_quotas({"user": "alice"})


def record_stale_reads() -> dict[str, Any]:
    """Return the advisories of the default cases, and the report if the fault is requested."""
    default = every_fault(set_and_read_quota, broker_listen="127.0.0.1:0").as_json()
    requested = every_fault(set_and_read_quota, faults="stale-read=60", broker_listen="127.0.0.1:0").as_json()
    return {
        "default": {"wrong": default["wrong"], "advisories": default["advisories"]},
        "requested": mask(requested, ["warnings"]),
    }
