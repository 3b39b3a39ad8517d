"""Tests the values that are read from krb5.conf."""

import pytest

from kafkaproto.security.krb5_config import Krb5Config


@pytest.fixture
def config(tmp_path):
    (tmp_path / "a.conf.bak").write_text("[libdefaults]\ndefault_realm = BACKUP")
    (tmp_path / "domains").write_text(
        "[domain_realm]\n.example.com = WIDE\n.b.example.com = NEAR\na.b.example.com = HOST"
    )
    (tmp_path / "krb5.conf").write_text(f"""
includedir {tmp_path}
[libdefaults]
    # default_realm = COMMENT
    default_realm = MAIN
[realms]
    MAIN = {{
        kdc = one:88
        kdc = two
    }}
    WIDE = {{
        kdc = three
    }}
""")
    return Krb5Config.read(str(tmp_path / "krb5.conf"))


@pytest.mark.parametrize(
    ("host", "realm"),
    [("a.b.example.com", "HOST"), ("c.b.example.com", "NEAR"), ("c.example.com", "WIDE"), ("c", "MAIN")],
)
def test_closest_domain_decides_the_realm(config, host, realm):
    assert config.find_realm(host) == realm


@pytest.mark.parametrize(
    ("realm", "ending"), [("", "one:88, two for MAIN"), ("WIDE", "three for WIDE"), ("X", "no KDC for X")]
)
def test_description_has_the_kdcs_of_one_realm(config, realm, ending):
    assert config.describe_kdcs(realm).endswith(f"krb5.conf has {ending}")
