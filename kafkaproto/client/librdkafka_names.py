"""Java's equivalents of the security settings of librdkafka, whose files, such as kcat's, look like Java's."""

from __future__ import annotations

from collections.abc import Iterable

_JAVA_NAMES = {
    "sasl.mechanisms": "sasl.mechanism",
    "sasl.username": "username= in sasl.jaas.config",
    "sasl.password": "password= in sasl.jaas.config",
    "sasl.kerberos.principal": "principal= in sasl.jaas.config",
    "sasl.kerberos.keytab": "keyTab= in sasl.jaas.config",
    "sasl.oauthbearer.method": "sasl.login.callback.handler.class",
    "sasl.oauthbearer.grant.type": "sasl.oauthbearer.jwt.retriever.class",
    "sasl.oauthbearer.client.id": "sasl.oauthbearer.client.credentials.client.id",
    "sasl.oauthbearer.client.secret": "sasl.oauthbearer.client.credentials.client.secret",
    "sasl.oauthbearer.config": "sasl.jaas.config",
    "sasl.oauthbearer.extensions": "extension_NAME= in sasl.jaas.config",
    "sasl.oauthbearer.assertion.private.key.pem": "sasl.oauthbearer.assertion.private.key.file",
    "sasl.oauthbearer.assertion.jwt.template.file": "sasl.oauthbearer.assertion.template.file",
    "https.ca.location": "ssl.truststore.location= in sasl.jaas.config",
    "ssl.ca.location": "ssl.truststore.location with ssl.truststore.type=PEM",
    "ssl.ca.pem": "ssl.truststore.certificates",
    "ssl.certificate.location": "ssl.keystore.location with ssl.keystore.type=PEM",
    "ssl.certificate.pem": "ssl.keystore.certificate.chain",
    "ssl.key.location": "ssl.keystore.location with the key and its certificate",
    "ssl.key.pem": "ssl.keystore.key",
}


def add_java_names(message: str, setting_names: Iterable[str]) -> str:
    """Return the message, followed by Java's name for each of librdkafka's among the settings."""
    replacements = [f"{_JAVA_NAMES[name]} for {name}" for name in setting_names if name in _JAVA_NAMES]
    if not replacements:
        return message
    return f"{message}; instead of librdkafka's names, use Java's: {', '.join(replacements)}"
