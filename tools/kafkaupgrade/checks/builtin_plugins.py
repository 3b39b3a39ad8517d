"""The classes of Kafka's own that a node's config can name, and the releases that have them.

``tests/upgrade/interop/test_builtin_plugins.py`` compares the table with the jars from 3.6 on. The removals of 3.0 are
from the jars of 2.8.2 and 3.0.2.

Others put plugins into Kafka's packages too, so a class counts as Kafka's only if it is listed here.
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import NamedTuple

from kafkaproto.protocol.releases import is_since


class Plugin(NamedTuple):
    """A class that exists from ``since`` on and ``before`` a release. ``since`` is ``None`` up to 3.6."""

    since: str | None = None
    before: str | None = None
    successor: str | None = None
    needs_zookeeper: bool = False

    def exists_in(self, release: str) -> bool:
        """Return whether the release has the class."""
        is_added = self.since is None or is_since(release, self.since)
        is_removed = self.before is not None and is_since(release, self.before)
        return is_added and not is_removed


_COMMON = "org.apache.kafka.common"
_SECURITY = f"{_COMMON}.security"
_OAUTH = f"{_SECURITY}.oauthbearer"
_GROUP = "org.apache.kafka.coordinator.group"
_SERVER = "org.apache.kafka.server"
STANDARD_AUTHORIZER = "org.apache.kafka.metadata.authorizer.StandardAuthorizer"
_PRINCIPAL_BUILDER = f"{_SECURITY}.authenticator.DefaultKafkaPrincipalBuilder"
_NO_OP_PERSISTER = f"{_SERVER}.share.persister.NoOpStatePersister"

PLUGINS: Mapping[str, Plugin] = {
    "kafka.metrics.KafkaCSVMetricsReporter": Plugin(),
    "kafka.security.auth.SimpleAclAuthorizer": Plugin(before="3.0", successor=STANDARD_AUTHORIZER),
    "kafka.security.authorizer.AclAuthorizer": Plugin(
        before="4.0", successor=STANDARD_AUTHORIZER, needs_zookeeper=True
    ),
    f"{_COMMON}.config.provider.DirectoryConfigProvider": Plugin(),
    f"{_COMMON}.config.provider.EnvVarConfigProvider": Plugin(),
    f"{_COMMON}.config.provider.FileConfigProvider": Plugin(),
    f"{_COMMON}.metrics.JmxReporter": Plugin(),
    f"{_COMMON}.replica.RackAwareReplicaSelector": Plugin(),
    f"{_SECURITY}.auth.DefaultPrincipalBuilder": Plugin(before="3.0", successor=_PRINCIPAL_BUILDER),
    _PRINCIPAL_BUILDER: Plugin(),
    f"{_SECURITY}.authenticator.DefaultLogin": Plugin(),
    f"{_SECURITY}.authenticator.SaslClientCallbackHandler": Plugin(),
    f"{_SECURITY}.authenticator.SaslServerCallbackHandler": Plugin(),
    f"{_SECURITY}.kerberos.KerberosClientCallbackHandler": Plugin(),
    f"{_SECURITY}.kerberos.KerberosLogin": Plugin(),
    f"{_OAUTH}.BrokerJwtValidator": Plugin(since="4.1"),
    f"{_OAUTH}.ClientCredentialsJwtRetriever": Plugin(since="4.1"),
    f"{_OAUTH}.ClientJwtValidator": Plugin(since="4.1"),
    f"{_OAUTH}.DefaultJwtRetriever": Plugin(since="4.1"),
    f"{_OAUTH}.DefaultJwtValidator": Plugin(since="4.1"),
    f"{_OAUTH}.FileJwtRetriever": Plugin(since="4.1"),
    f"{_OAUTH}.JwtBearerJwtRetriever": Plugin(since="4.1"),
    f"{_OAUTH}.OAuthBearerLoginCallbackHandler": Plugin(),
    f"{_OAUTH}.OAuthBearerLoginModule": Plugin(),
    f"{_OAUTH}.OAuthBearerValidatorCallbackHandler": Plugin(),
    f"{_OAUTH}.internals.OAuthBearerRefreshingLogin": Plugin(),
    f"{_OAUTH}.internals.OAuthBearerSaslClientCallbackHandler": Plugin(),
    f"{_OAUTH}.internals.secured.HttpJwtRetriever": Plugin(since="4.1"),
    f"{_OAUTH}.internals.unsecured.OAuthBearerUnsecuredLoginCallbackHandler": Plugin(),
    f"{_OAUTH}.internals.unsecured.OAuthBearerUnsecuredValidatorCallbackHandler": Plugin(),
    f"{_OAUTH}.secured.OAuthBearerLoginCallbackHandler": Plugin(before="4.0"),
    f"{_OAUTH}.secured.OAuthBearerValidatorCallbackHandler": Plugin(before="4.0"),
    f"{_SECURITY}.plain.PlainLoginModule": Plugin(),
    f"{_SECURITY}.plain.internals.PlainServerCallbackHandler": Plugin(),
    f"{_SECURITY}.scram.ScramLoginModule": Plugin(),
    f"{_SECURITY}.scram.internals.ScramServerCallbackHandler": Plugin(),
    f"{_SECURITY}.ssl.CommonNameLoggingSslEngineFactory": Plugin(since="3.7"),
    f"{_SECURITY}.ssl.DefaultSslEngineFactory": Plugin(),
    f"{_COMMON}.telemetry.internals.ClientTelemetryReporter": Plugin(since="3.7"),
    f"{_GROUP}.assignor.RangeAssignor": Plugin(),
    f"{_GROUP}.assignor.SimpleAssignor": Plugin(since="3.9"),
    f"{_GROUP}.assignor.UniformAssignor": Plugin(since="3.7"),
    f"{_GROUP}.streams.assignor.MockAssignor": Plugin(since="4.1"),
    f"{_GROUP}.streams.assignor.StickyTaskAssignor": Plugin(since="4.1"),
    STANDARD_AUTHORIZER: Plugin(),
    f"{_SERVER}.group.share.NoOpShareStatePersister": Plugin(since="3.9", before="4.0", successor=_NO_OP_PERSISTER),
    f"{_SERVER}.log.remote.metadata.storage.ClassLoaderAwareRemoteLogMetadataManager": Plugin(),
    f"{_SERVER}.log.remote.metadata.storage.TopicBasedRemoteLogMetadataManager": Plugin(),
    f"{_SERVER}.log.remote.storage.ClassLoaderAwareRemoteStorageManager": Plugin(),
    f"{_SERVER}.share.dlq.DefaultShareGroupDLQManager": Plugin(since="4.4"),
    f"{_SERVER}.share.dlq.NoOpShareGroupDLQManager": Plugin(since="4.4"),
    f"{_SERVER}.share.persister.DefaultStatePersister": Plugin(since="4.0"),
    f"{_SERVER}.share.persister.NoOpShareStatePersister": Plugin(since="4.0", before="4.1", successor=_NO_OP_PERSISTER),
    _NO_OP_PERSISTER: Plugin(since="4.1"),
    f"{_SERVER}.streams.InMemoryTopologyDescriptionPlugin": Plugin(since="4.4"),
    "org.apache.kafka.tools.PushHttpMetricsReporter": Plugin(),
}
