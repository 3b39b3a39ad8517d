"""An admin client that reads its own write through a broker."""

from kafkaproto.client.blocking import AdminClient

BROKERS = {"broker_listen": "127.0.0.1:0"}


def set_quota(mock, *, is_patient=False):
    with AdminClient(bootstrap_servers=mock.bootstrap_server) as admin:
        admin.alter_client_quotas({"user": "alice"}, {"producer_byte_rate": 1})
        while not admin.describe_client_quotas({"user": "alice"}):
            assert is_patient
