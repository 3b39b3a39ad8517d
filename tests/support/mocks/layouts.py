"""The usual layout of a cluster: three controllers and three brokers."""

CONTROLLER_IDS = [1, 2, 3]
BROKER_IDS = [11, 12, 13]


def separate_roles(release: str = "4.4") -> str:
    """Return the value of ``--nodes`` for that layout."""
    controllers = [f"{node_id}={release}/roles=controller" for node_id in CONTROLLER_IDS]
    brokers = [f"{node_id}={release}/roles=broker" for node_id in BROKER_IDS]
    return ",".join([*controllers, *brokers])
