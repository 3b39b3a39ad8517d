"""The notices by name, in the order of a report: the critical ones, and then the others by release.

A notice without ``affects`` reaches most clusters, so it must fit one line of a report.
"""

from __future__ import annotations

from collections.abc import Mapping

from kafkaproto.common.constants import AUTO_JOIN, CORDONED_LOG_DIRS, TRANSACTIONS_TOPIC
from kafkaproto.kraft.controller_rules.release_changes import JWKS_URL
from kafkaproto.protocol.levels import CORDONED_LOG_DIRS_LEVEL
from kafkaupgrade.checks.notes import authentication, auto_join, conditions, cordons, request_logging
from kafkaupgrade.checks.notes.conditions import NodeConfig, TopicConfig, equals
from kafkaupgrade.checks.notes.notice import Notice, Role
from kafkaupgrade.checks.patch_conditions import QUOTA_CALLBACK

CONFIG_PROVIDERS = "config.providers"
_UNCLEAN_ELECTION = "unclean.leader.election.enable"
_JMX_REPORTER = "org.apache.kafka.common.metrics.JmxReporter"
_PLUGIN_CONFIGS = (
    "authorizer.class.name",
    "principal.builder.class",
    "metric.reporters",
    "kafka.metrics.reporters",
    "create.topic.policy.class.name",
    "alter.config.policy.class.name",
    QUOTA_CALLBACK,
)
_PROVIDER_ALLOWLIST = "org.apache.kafka.automatic.config.providers"

NOTICES: Mapping[str, Notice] = {
    "unclean-election": Notice(
        "3.9",
        f"Controllers begin to apply {_UNCLEAN_ELECTION}=true, so a replica that is out of sync can "
        "become leader and lose acknowledged records. Unless you want that, set it to false before any restart.",
        source="Measured on 3.7.2 and 3.9",
        role=Role.CONTROLLER,
        affects=[TopicConfig(_UNCLEAN_ELECTION, equals("true")), NodeConfig(_UNCLEAN_ELECTION, equals("true"))],
        is_critical=True,
        is_choice=True,
        # The brokers' restarts follow those of the controllers, and are what may trigger such an election.
        is_lasting=True,
        only_if=lambda scope: scope.situation.crosses("3.9"),
    ),
    # Kafka's notes have this only under 4.4.0.
    "provider-allowlist": Notice(
        "4.2",
        f"From 4.2.2 on, a node can ignore its dynamic configs, such as retention, and so delete data. "
        f"If you set the system property {_PROVIDER_ALLOWLIST}, first list each class of {CONFIG_PROVIDERS} in it.",
        source="apache/kafka pull request 23480; measured on 4.2.2, 4.3.1, 4.3.2 and 4.4.0",
        affects=[NodeConfig(CONFIG_PROVIDERS)],
        is_critical=True,
        in_all_patches="4.4",
    ),
    "auto-join": Notice(
        "4.2",
        f"With {AUTO_JOIN}=true, a controller that does not vote becomes a voter of a "
        "dynamic quorum by itself. The plan does not count it in the majority. To keep it out, restart it with false.",
        source="KIP-853",
        role=Role.CONTROLLER,
        only_if=auto_join.may_end_dynamic,
        affects=[auto_join.find_joining_controllers],
        is_choice=True,
        is_critical=True,
        is_lasting=True,
    ),
    "jndi-login-module": Notice(
        "3.4",
        "By default, a node does not start with JndiLoginModule in its JAAS configuration.",
        only_if=authentication.may_use_sasl,
    ),
    "multiple-log-directories": Notice(
        "3.7",
        "A broker with several log.dirs logs an error until metadata.version is 3.7-IV2. Until then, the partitions "
        "of a failed directory get no new leader.",
        source="KAFKA-16606",
        role=Role.BROKER,
        affects=[NodeConfig("log.dirs", conditions.has_several_entries)],
    ),
    "noexec-tmp": Notice(
        "3.7",
        "If /tmp is noexec, point -DZstdTempFolder and -Dorg.xerial.snappy.tempdir elsewhere.",
        only_if=conditions.is_self_managed,
        in_all_patches="3.8",
    ),
    "provider-allowlist-at-start": Notice(
        "3.8",
        f"A node does not start if the system property {_PROVIDER_ALLOWLIST} is set and omits one of its "
        f"{CONFIG_PROVIDERS}.",
        source="Measured on 3.8.1",
        affects=[NodeConfig(CONFIG_PROVIDERS)],
        until="3.9",
    ),
    "ldap-login-module": Notice(
        "3.9",
        "From 3.9.1 on, LdapLoginModule in its JAAS configuration stops a node by default.",
        source="JaasUtils of 3.9.0 and 3.9.1",
        only_if=authentication.may_use_sasl,
        in_all_patches="4.0",
    ),
    "transaction-log-rollback": Notice(
        "3.9",
        "Once 3.9.2 or later has run, a rollback below 3.9.2 can hang a transaction coordinator.",
        source="KAFKA-17076, KAFKA-17941",
        role=Role.BROKER,
        only_if=conditions.has_topic(TRANSACTIONS_TOPIC),
        in_all_patches="4.0",
    ),
    "java": Notice(
        "4.0", "Nodes and Kafka's tools need Java 17.", source="KIP-1013", only_if=conditions.is_self_managed
    ),
    "log4j": Notice("4.0", "Convert the logging configuration to Log4j 2. KafkaLog4jAppender is removed."),
    "old-clients": Notice(
        "4.0",
        "Some clients fail, even recent ones. `kafka-upgrade clients` finds them in request logs.",
        source="KIP-896",
        role=Role.BROKER,
        only_if=request_logging.lacks_evidence,
    ),
    "request-log-size": Notice(
        "4.0",
        "Even at INFO, a request log can fill the disk. Begin with minutes, and watch the disk.",
        source="measured on 3.9.2",
        role=Role.BROKER,
        only_if=request_logging.lacks_evidence,
    ),
    "old-client-log": Notice(
        "4.0",
        "Request logs and captures hold credentials.",
        source="apache/kafka pull request 18333",
        role=Role.BROKER,
        only_if=request_logging.lacks_evidence,
        advice=request_logging.advise,
    ),
    "future-timestamps": Notice(
        "4.0",
        "Timestamps over 1 hour ahead are rejected, unless you raise message.timestamp.after.max.ms.",
        source="KIP-1030",
        role=Role.BROKER,
        only_if=conditions.may_use_default("log.message.timestamp.after.max.ms"),
    ),
    "config-directory": Notice(
        "4.0",
        "The files in config/kraft move to config. Check the paths in your start scripts.",
        only_if=conditions.is_self_managed,
    ),
    "tool-options": Notice(
        "4.0", "Kafka's tools drop old options, such as --whitelist and --authorizer. Check your scripts."
    ),
    "io-metrics": Notice(
        "4.0", "Metrics iotime-total and io-waittime-total become io-time-ns-total, io-wait-time-ns-total."
    ),
    "oauth-urls": Notice(
        "4.0",
        "List the OAuth JWKS and token endpoint URLs in the system property "
        "org.apache.kafka.sasl.oauthbearer.allowed.urls, or the node does not start.",
        affects=[NodeConfig(JWKS_URL), NodeConfig("sasl.oauthbearer.token.endpoint.url")],
    ),
    "jmx-reporter": Notice(
        "4.0",
        f"To keep all JMX metrics, add {_JMX_REPORTER} to metric.reporters.",
        affects=[NodeConfig("metric.reporters", conditions.lacks_entry(_JMX_REPORTER))],
    ),
    "scala": Notice(
        "4.0",
        "Plugins built for Scala 2.12 need a build for 2.13.",
        source="KIP-751",
        only_if=conditions.is_self_managed,
        affects=[NodeConfig(name, conditions.has_custom_class) for name in _PLUGIN_CONFIGS],
    ),
    "remote-log-threads": Notice(
        "4.0",
        "The default of remote.log.manager.thread.pool.size drops from 10 to 2.",
        source="KIP-1030",
        role=Role.BROKER,
        only_if=conditions.may_use_default("remote.log.manager.thread.pool.size"),
        affects=[NodeConfig("remote.log.storage.system.enable", equals("true"))],
    ),
    "cleaner-logger": Notice(
        "4.1",
        "Rename logger kafka.log.LogCleaner to org.apache.kafka.storage.internals.log.LogCleaner.",
        role=Role.BROKER,
    ),
    "auto-join-after-removal": Notice(
        "4.2",
        f"With {AUTO_JOIN}=true, a removed voter joins again if it starts. Keep it stopped.",
        source="KIP-853",
        role=Role.CONTROLLER,
        only_if=auto_join.may_end_dynamic,
        affects=[auto_join.find_returning_voters],
        is_lasting=True,
    ),
    "oauth-validator": Notice(
        "4.2",
        f"From 4.2.2 and 4.3.1 on, a node with {authentication.OAUTH_VALIDATOR} does not start without "
        f"{JWKS_URL} or a custom JWT validator.",
        source="The classes of 4.2.1 to 4.4.0",
        affects=[authentication.find_validators_without_keys],
        in_all_patches="4.4",
    ),
    "provider-symlinks": Notice(
        "4.3",
        "From 4.3.2 on, a config provider ignores a file that is a symlink to a place outside its allowed.paths. "
        "Add the targets of such links.",
        source="The classes of 4.3.1 to 4.4.0",
        affects=[conditions.find_restricted_providers],
        in_all_patches="4.4",
    ),
    "dormant-cordon": Notice(
        "4.3",
        f"Finalizing activates {CORDONED_LOG_DIRS}, which has no effect so far. Those directories then take no "
        "new replicas.",
        source="KIP-1066; measured on 4.4.0",
        role=Role.BROKER,
        affects=[cordons.find_cordoning_brokers],
        level=CORDONED_LOG_DIRS_LEVEL,
        find_obstacle=cordons.find_lack_of_directories,
    ),
    "remote-metadata-min-isr": Notice(
        "4.3",
        "Check min.insync.replicas of __remote_log_metadata: only a new topic gets the default of 2.",
        source="KIP-1235",
        role=Role.BROKER,
        only_if=conditions.has_topic("__remote_log_metadata"),
    ),
    "telemetry-size-4.3": Notice(
        "4.3",
        "From 4.3.1 on, a client may stop sending metrics for good once they exceed telemetry.max.bytes after "
        "decompression. Raise it if necessary.",
        source="KAFKA-21076",
        role=Role.BROKER,
        affects=[conditions.find_metrics_subscriptions],
        until="4.4",
    ),
    "telemetry-size": Notice(
        "4.4",
        "telemetry.max.bytes also limits client metrics after decompression. Raise it on TELEMETRY_TOO_LARGE.",
        source="KAFKA-21076",
        role=Role.BROKER,
        affects=[conditions.find_metrics_subscriptions],
    ),
    "storage-format": Notice(
        "4.4",
        "Never format a node's directory with a kafka-storage that is newer than the node.",
        source="KIP-1170",
        only_if=conditions.is_self_managed,
    ),
    "misrouted-clients": Notice(
        "4.4",
        "Brokers reject connections of 4.4 clients that a proxy or DNS routes to another broker.",
        source="KIP-1242",
        role=Role.BROKER,
        only_if=conditions.may_have_several_brokers,
    ),
    "assignor-names": Notice(
        "4.4",
        "A broker does not start if two of its group.consumer.assignors have the same name.",
        source="KAFKA-20843",
        role=Role.BROKER,
        affects=[NodeConfig("group.consumer.assignors", conditions.may_repeat_assignor)],
    ),
    "pem-store-type": Notice(
        "4.4",
        "PEM stores use the JVM's keystore.type. Test TLS unless it is PKCS12.",
        affects=[NodeConfig("ssl.keystore.type", equals("PEM")), NodeConfig("ssl.truststore.type", equals("PEM"))],
    ),
    "local-retention": Notice(
        "4.4",
        "local.retention.ms also removes the local copy of uploaded segments with future timestamps.",
        source="KAFKA-20609",
        role=Role.BROKER,
        affects=[TopicConfig("remote.storage.enable", equals("true"))],
    ),
}


def list_topic_configs() -> set[str]:
    """Return the names of the topic configs that the notices read."""
    all_conditions = [condition for notice in NOTICES.values() for condition in notice.affects]
    return {condition.name for condition in all_conditions if isinstance(condition, TopicConfig)}
