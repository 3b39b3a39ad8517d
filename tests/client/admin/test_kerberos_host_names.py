"""The host name in a service principal follows Java's rules."""

import pytest

from kafkaproto.client.kerberos import KerberosCredentials
from kafkaproto.security.krb5_config import Krb5Config


@pytest.mark.parametrize(
    ("host", "chosen"),
    [("node", "node.example.com"), ("192.0.2.1", "node.example.com"), ("Alias.example.com.", "alias.example.com")],
)
async def test_dns_completes_a_name_but_never_replaces_it(monkeypatch, host, chosen):
    async def find_canonical_names(host, deadline):
        return ["Node.example.com"]

    monkeypatch.setattr("kafkaproto.client.kerberos.find_canonical_names", find_canonical_names)
    credentials = KerberosCredentials("kafka", client_realm="", tickets=None, config=Krb5Config.read(""), host=host)

    assert await credentials._choose_host_name() == chosen
