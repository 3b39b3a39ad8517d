"""Registers a fenced broker at a mock."""

import uuid

from kafkaproto.client.blocking import AdminClient
from kafkaproto.messages import BrokerRegistrationRequest, BrokerRegistrationResponse
from kafkaproto.messages.broker_registration_request import Feature, Listener
from kafkaproto.protocol.releases import registered_features


def register_broker(mock, broker_id):
    request = BrokerRegistrationRequest(
        broker_id=broker_id,
        cluster_id=mock.cluster_id,
        incarnation_id=uuid.UUID(int=777),
        log_dirs=[uuid.UUID(int=778)],
        listeners=[Listener(name="PLAINTEXT", host="127.0.0.1", port=1)],
        features=[
            Feature(name=name, min_supported_version=low, max_supported_version=high)
            for name, (low, high) in registered_features("4.4").items()
        ],
    )
    with AdminClient(bootstrap_controllers=mock.bootstrap) as admin:
        admin.request(request, BrokerRegistrationResponse)
