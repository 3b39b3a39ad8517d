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

# Not imported, because this module also runs in checkouts of early releases.
TOPIC_RESOURCE = 2
READ_OPERATION = 3
ALLOW_PERMISSION = 3

VARIANTS = {
    "marker": {"release": "4.2"},
    "deleted": {"behaviour": "vanilla"},
    "static": {"quorum": "static", "static_configs": True},
    "snapshots": {"metadata_log_max_record_bytes_between_snapshots": 1024},
}


def dump_records(mock):
    """Return the committed image, without the mock's own registration, which each start replaces."""
    records = mock._node.controller.state.committed.records()
    return [repr(record) for record in records if getattr(record, "controller_id", None) != mock.node_id]


def populate(mock):
    """Register a broker, create ten topics with an ACL each, and unregister the stale controller."""
    with socket.create_connection((mock.host, mock.port)) as connection, connection.makefile("rb") as stream:

        def send(request, version):
            connection.sendall(kafkaproto.encode_request(request, version))
            size = stream.read(4)
            frame = size + stream.read(int.from_bytes(size))
            return kafkaproto.decode_response(frame, request.schema().api_key, version).body

        versions = send(messages.ApiVersionsRequest(client_software_name="a", client_software_version="1"), version=4)
        features = [
            broker_registration_request.Feature(name=feature.name, max_supported_version=feature.max_version)
            for feature in versions.supported_features
        ]
        registration = messages.BrokerRegistrationRequest(
            broker_id=1, cluster_id=mock.cluster_id, features=features, log_dirs=[uuid.uuid4()]
        )
        epoch = send(registration, version=4).broker_epoch
        send(messages.BrokerHeartbeatRequest(broker_id=1, broker_epoch=epoch, current_metadata_offset=epoch), version=1)
        for name in "abcdefghij":
            configs = [create_topics_request.CreatableTopicConfig(name="retention.ms", value="1000")]
            topic = create_topics_request.CreatableTopic(
                name=name, num_partitions=2, replication_factor=1, configs=configs
            )
            send(messages.CreateTopicsRequest(topics=[topic]), version=7)
            acl = create_acls_request.AclCreation(
                resource_type=TOPIC_RESOURCE,
                resource_name=name,
                principal="User:a",
                host="*",
                operation=READ_OPERATION,
                permission_type=ALLOW_PERMISSION,
            )
            send(messages.CreateAclsRequest(creations=[acl]), version=3)
        send(messages.UnregisterControllerRequest(controller_id=9990), version=0)


if __name__ == "__main__":
    try:
        from mockcontroller import running
    except ImportError:
        from mockcontroller.embedding import running

    with tempfile.TemporaryDirectory() as root, tarfile.open(sys.argv[1], "w:gz") as archive:
        for variant, options in VARIANTS.items():
            shared = {"register": ["9990=4.0"], "authorizer": "standard", "super_users": "User:ANONYMOUS"}
            with running(data_dir=Path(root, variant), **shared, **options) as mock:
                populate(mock)
                Path(root, f"{variant}.json").write_text(json.dumps(dump_records(mock)))
        archive.add(root, ".")
