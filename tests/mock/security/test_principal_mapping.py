"""Tests mapping certificates to principals (L2). The expected values come from Java and Kafka 4.4.0's classes.

Ids such as L2 refer to docs/dev/requirements.md.
"""

from __future__ import annotations

import pytest
from cryptography import x509
from cryptography.x509 import NameAttribute, ObjectIdentifier, RelativeDistinguishedName
from cryptography.x509.oid import NameOID

from kafkaproto.config import ConfigError
from mockcontroller.security.principal_mapping import NoRuleError, PrincipalRules, name_text

CN = NameOID.COMMON_NAME
ORG = NameOID.ORGANIZATION_NAME
OU = NameOID.ORGANIZATIONAL_UNIT_NAME
SIX_PARTS = "^CN=(.*?),OU=(.*?),O=(.*?),L=(.*?),ST=(.*?),C=(.*?)$"


@pytest.mark.parametrize(
    ("parts", "text"),
    [
        ([(CN, "alice")], "CN=alice"),
        (
            [
                (NameOID.COUNTRY_NAME, "DE"),
                (NameOID.STATE_OR_PROVINCE_NAME, "Bayern"),
                (NameOID.LOCALITY_NAME, "München"),
                (ORG, "Example, Inc."),
                (OU, "R+D"),
                (CN, "kafka-admin"),
            ],
            r"CN=kafka-admin,OU=R\+D,O=Example\, Inc.,L=München,ST=Bayern,C=DE",
        ),
        # Outer spaces and special characters are escaped.
        ([(CN, " lead"), (ORG, "trail ")], r"O=trail\ ,CN=\ lead"),
        ([(CN, "#hash"), (ORG, 'a"b\\c<d>e;f=g')], r"O=a\"b\\c\<d\>e\;f\=g,CN=\#hash"),
        ([(CN, "a#b?c/d*e:f\0g")], r"CN=a\#b?c/d*e:f\00g"),
        # An attribute without a keyword is written as its OID, with its DER value in hex.
        ([(NameOID.EMAIL_ADDRESS, "a@b.c"), (CN, "mail")], "CN=mail,1.2.840.113549.1.9.1=#16056140622e63"),
        ([(NameOID.SERIAL_NUMBER, "42")], "2.5.4.5=#13023432"),
        ([(ObjectIdentifier("1.2.3.4"), "custom")], "1.2.3.4=#0c06637573746f6d"),
        ([(ObjectIdentifier("1.2.3.4"), "x" * 200)], "1.2.3.4=#0c81c8" + "78" * 200),
        ([(NameOID.DOMAIN_COMPONENT, "com"), (NameOID.USER_ID, "u1")], "UID=u1,DC=com"),
        ([], ""),
    ],
)  # fmt: skip
def test_name_is_written_as_java_does(parts: list[tuple[ObjectIdentifier, str]], text: str) -> None:
    assert name_text(x509.Name([NameAttribute(*part) for part in parts])) == text


def test_attributes_of_one_part_are_joined_by_a_plus() -> None:
    multi_valued = RelativeDistinguishedName([NameAttribute(CN, "multi"), NameAttribute(NameOID.USER_ID, "u")])
    organization = RelativeDistinguishedName([NameAttribute(ORG, "O")])
    assert name_text(x509.Name([multi_valued, organization])) == "O=O,CN=multi+UID=u"


@pytest.mark.parametrize(
    ("rules", "subject", "name"),
    [
        # DEFAULT keeps the subject. Spaces and empty rules are ignored.
        ("DEFAULT", "CN=alice,OU=x", "CN=alice,OU=x"),
        (" DEFAULT ,", "CN=a", "CN=a"),
        (",DEFAULT", "CN=a", "CN=a"),
        # The first matching rule applies. The suffixes L and U change the case.
        ("RULE:^CN=(.*?),OU=ServiceUsers.*$/$1/", "CN=alice,OU=ServiceUsers,O=Org", "alice"),
        ("RULE:^CN=(.*?),OU=ServiceUsers.*$/$1/, DEFAULT", "CN=alice,OU=x", "CN=alice,OU=x"),
        (f"RULE:{SIX_PARTS}/$1@$2/L, DEFAULT", "CN=Alice,OU=Admin,O=O,L=L,ST=S,C=C", "alice@admin"),
        (f"RULE:{SIX_PARTS}/$1@$2/L, RULE:^.*[Cc][Nn]=([a-zA-Z0-9.]*).*$/$1/L", "cn=Bob,OU=x", "bob"),
        ("RULE:^CN=(.*)$/$1/U", "CN=alice", "ALICE"),
        # A reference to a missing group stays literal.
        ("RULE:^CN=(.*)$/$2x/", "CN=alice", "$2x"),
        # Escapes and commas within a rule.
        (r"RULE:^CN=(.*)$/a\/b$1/", "CN=alice", "a/balice"),
        (r"RULE:^CN=(.*)\/x$/$1/", "CN=a/x", "a"),
        (r"RULE:^CN=(.*)$/\$1/", "CN=a", "$1"),
        (r"RULE:CN=(.*)/$1\\/", "CN=A", "A\\"),
        ("RULE:^CN=(.*)$/a b,c/", "CN=a", "a b,c"),
        ("RULE:a,b/x/", "a,b", "x"),
        # An empty replacement, and the whole match.
        ("RULE:^CN=(.*)$//", "CN=a", ""),
        ("RULE:^CN=(.*)$/$0/", "CN=a", "CN=a"),
        # The empty match at the end is replaced too.
        ("RULE:a*/x/", "aaa", "xx"),
        # A reference has two digits only if that group exists.
        ("RULE:(.*)/$12/", "ab", "ab22"),
        ("RULE:(.)(.)(.)(.)(.)(.)(.)(.)(.)(.)/$10$1/", "abcdefghij", "ja"),
        # An empty rule between two others.
        ("RULE:CN=(.*)/$1/L,,DEFAULT", "CN=A", "a"),
    ],
)
def test_rules_map_a_subject_as_in_kafka(rules: str, subject: str, name: str) -> None:
    assert PrincipalRules(rules).apply(subject) == name


@pytest.mark.parametrize("rules", ["", "RULE:^CN=([^,]*)/$1/", "RULE://"])
def test_subject_without_a_matching_rule_is_rejected(rules: str) -> None:
    with pytest.raises(NoRuleError, match=r"^no rule of ssl.principal.mapping.rules applies to CN=alice,OU=x$"):
        PrincipalRules(rules).apply("CN=alice,OU=x")


@pytest.mark.parametrize(
    "rules",
    [
        "garbage", "default", "rule:^CN=(.*)$/$1/", "RULE:^CN=(.*)$/$1", "RULE:^CN=(.*)$/$1/LU", "RULE:^CN=(.*)$/$1/l",
        "RULE:CN=(.*)/$1/ L", "RULE:CN=(.*)/$1/L DEFAULT", "RULE:x/y/RULE:x/y/", "DEFAULT RULE:x/y/",
        "RULE:^CN=(.*)$/$1$/", "RULE:(.*)/x$y/", "RULE:^CN=([a/$1/",
    ],
)  # fmt: skip
def test_rules_that_kafka_rejects_are_rejected(rules: str) -> None:
    with pytest.raises(ConfigError, match=r"^ssl\.principal\.mapping\.rules: "):
        PrincipalRules(rules)
