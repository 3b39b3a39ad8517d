"""The settings that give a real node Kafka's standard authorizer."""

from __future__ import annotations

STANDARD_AUTHORIZER = {
    "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
    "super.users": "User:ANONYMOUS",
}
