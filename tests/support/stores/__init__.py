"""Stores that keytool and openssl wrote; see ``generate.sh``. Of the client keys, ``ca.pem`` accepts only alice's."""

from pathlib import Path

STORES = Path(__file__).parent


def use_key_store(name: str) -> dict[str, str]:
    return {"ssl.keystore.location": str(STORES / name), "ssl.keystore.password": "changeit"}


def use_trust_store(name: str = "trust.jks") -> dict[str, str]:
    return {"ssl.truststore.location": str(STORES / name), "ssl.truststore.password": "changeit"}
