"""The properties of a controller that the mock has no option for, and that real brokers ignore too."""

_UNCLEAN_LEADER_ELECTION = "unclean.leader.election.enable"

CONTROLLER_PROPERTIES = (
    "alter.config.policy.class.name",
    "controller.performance.always.log.threshold.ms",
    "controller.performance.sample.period.ms",
    "controller.quorum.append.linger.ms",
    "controller.quorum.election.backoff.max.ms",
    "controller.quota.window.num",
    "controller.quota.window.size.seconds",
    "create.topic.policy.class.name",
    "delegation.token.expiry.check.interval.ms",
    "delegation.token.expiry.time.ms",
    "delegation.token.max.lifetime.ms",
    "delete.topic.enable",
    "metadata.max.idle.interval.ms",
    _UNCLEAN_LEADER_ELECTION,
)
"""In Kafka's jars, only the controller's classes act on these."""


def describe_remedy(name: str) -> str:
    """Return how to get the effect of one of these properties."""
    if name == _UNCLEAN_LEADER_ELECTION:
        return "set it on the topic, or as a dynamic cluster default"
    return "the mock cannot set it"
