"""Write data directories with the importable checkout, each beside the records that it must open with."""

import json
import socket
import sys
import tarfile
import tempfile
import uuid
from pathlib import Path

import kafkaproto
from kafkaproto import messages
from kafkaproto.messages import broker_registration_request, create_acls_request, create_topics_request
from mockcontroller import running

# Not imported, because this module also runs in checkouts of early releases.
TOPIC_RESOURCE = 2
READ_OPERATION = 3
ALLOW_PERMISSION = 3
LENGTH_BYTES = 4

SHARED_OPTIONS = {"register": ["9990=4.0"], "authorizer": "standard", "super_users": "User:ANONYMOUS"}
VARIANTS = {
    "marker": {"release": "4.2"},
    "deleted": {"behaviour": "vanilla"},
    "static": {"quorum": "static", "static_configs": True},
    "snapshots": {"metadata_log_max_record_bytes_between_snapshots": 1024},
}


def dump_records(mock):
    """Return the committed image, without the mock's own registration, which each start replaces."""
    # This path to the image is private, but works in every recorded release.
    records = mock._node.controller.state.committed.records()
    return [repr(record) for record in records if getattr(record, "controller_id", None) != mock.node_id]


def send(mock, request, *, version):
    """Send a request on a new connection, and return the body of its response."""
    with socket.create_connection((mock.host, mock.port)) as connection, connection.makefile("rb") as stream:
        connection.sendall(kafkaproto.encode_request(request, version))
        length = stream.read(LENGTH_BYTES)
        frame = length + stream.read(int.from_bytes(length))
    return kafkaproto.decode_response(frame, request.schema().api_key, version).body


def add_broker(mock):
    """Register broker 1 with the mock's own features, and unfence it."""
    versions = send(mock, messages.ApiVersionsRequest(client_software_name="a", client_software_version="1"), version=4)
    features = [
        broker_registration_request.Feature(name=feature.name, max_supported_version=feature.max_version)
        for feature in versions.supported_features
    ]
    registration = messages.BrokerRegistrationRequest(
        broker_id=1, cluster_id=mock.cluster_id, features=features, log_dirs=[uuid.uuid4()]
    )
    epoch = send(mock, registration, version=4).broker_epoch
    heartbeat = messages.BrokerHeartbeatRequest(broker_id=1, broker_epoch=epoch, current_metadata_offset=epoch)
    send(mock, heartbeat, version=1)


def create_topic_with_acl(mock, name):
    configs = [create_topics_request.CreatableTopicConfig(name="retention.ms", value="1000")]
    topic = create_topics_request.CreatableTopic(name=name, num_partitions=2, replication_factor=1, configs=configs)
    send(mock, messages.CreateTopicsRequest(topics=[topic]), version=7)
    acl = create_acls_request.AclCreation(
        resource_type=TOPIC_RESOURCE,
        resource_name=name,
        principal="User:a",
        host="*",
        operation=READ_OPERATION,
        permission_type=ALLOW_PERMISSION,
    )
    send(mock, messages.CreateAclsRequest(creations=[acl]), version=3)


def populate(mock):
    """Register a broker, create ten topics with an ACL each, and unregister the stale controller."""
    add_broker(mock)
    for name in "abcdefghij":
        create_topic_with_acl(mock, name)
    send(mock, messages.UnregisterControllerRequest(controller_id=9990), version=0)


if __name__ == "__main__":
    with tempfile.TemporaryDirectory() as root, tarfile.open(sys.argv[1], "w:gz") as archive:
        for variant, options in VARIANTS.items():
            with running(data_dir=Path(root, variant), **SHARED_OPTIONS, **options) as mock:
                populate(mock)
                Path(root, f"{variant}.json").write_text(json.dumps(dump_records(mock)))
        archive.add(root, ".")
