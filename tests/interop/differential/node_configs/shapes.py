"""Valid node configs, as Strimzi, Bitnami and the Apache and Confluent images write them.

Every release from 3.9 on accepts all of them, while 3.7 and 3.8 accept only some.
"""

BROKER = "broker"
CONTROLLER = "controller"
COMBINED = "broker,controller"
_PROVIDER_PACKAGE = "org.apache.kafka.common.config.provider."


def draw_config(rng):
    """Draw a node's roles, id and kind of deployment, and return its configs. Nodes 0 to 2 are the voters."""
    roles = rng.choice([BROKER, CONTROLLER, COMBINED])
    node_id = rng.randint(3, 9) if roles == BROKER else rng.randint(0, 2)
    build_configs = rng.choice([_build_strimzi, _build_bitnami, _build_apache_image, _build_confluent_image])
    return {"process.roles": roles, "node.id": str(node_id), **build_configs(rng, roles, node_id)}


def _join_for_roles(roles, *, broker=(), controller=()):
    """Join the listeners that apply to a node with these roles."""
    listeners = []
    if CONTROLLER in roles:
        listeners += controller
    if BROKER in roles:
        listeners += broker
    return ",".join(listeners)


def _draw_quorum_config(rng, host_template, port, *, may_be_dynamic=True):
    addresses = [f"{host_template.format(voter_id)}:{port}" for voter_id in range(3)]
    if may_be_dynamic and rng.random() < 0.25:
        return {"controller.quorum.bootstrap.servers": ",".join(addresses)}
    voters = [f"{voter_id}@{address}" for voter_id, address in enumerate(addresses)]
    return {"controller.quorum.voters": ",".join(voters)}


def _build_strimzi(rng, roles, node_id):
    host_template = "my-cluster-pool-{}.my-cluster-kafka-brokers.kafka.svc"
    node_host = host_template.format(node_id)
    ports = {"REPLICATION-9091": 9091, "PLAIN-9092": 9092, "TLS-9093": 9093}
    configs = {
        "broker.id": str(node_id),
        "controller.listener.names": "CONTROLPLANE-9090",
        **_draw_quorum_config(rng, host_template, port=9090, may_be_dynamic=False),
        "listeners": _join_for_roles(
            roles,
            controller=["CONTROLPLANE-9090://0.0.0.0:9090"],
            broker=[f"{name}://0.0.0.0:{port}" for name, port in ports.items()],
        ),
        "listener.security.protocol.map": (
            "CONTROLPLANE-9090:SSL,REPLICATION-9091:SSL,PLAIN-9092:PLAINTEXT,TLS-9093:SSL"
        ),
        "log.dirs": f"/var/lib/kafka/data-0/kafka-log{node_id},/var/lib/kafka/data-1/kafka-log{node_id}",
        "metadata.log.dir": f"/var/lib/kafka/data-0/kafka-log{node_id}",
        "listener.name.controlplane-9090.ssl.client.auth": "required",
        "listener.name.controlplane-9090.ssl.keystore.type": "PKCS12",
        "listener.name.controlplane-9090.ssl.keystore.password": "secret",
        "sasl.enabled.mechanisms": "",
        "ssl.endpoint.identification.algorithm": "HTTPS",
        "config.providers": "strimzienv,strimzifile",
        "config.providers.strimzienv.class": f"{_PROVIDER_PACKAGE}EnvVarConfigProvider",
        "config.providers.strimzifile.class": f"{_PROVIDER_PACKAGE}FileConfigProvider",
        "default.replication.factor": "3",
        "min.insync.replicas": "2",
    }
    advertised = [f"{name}://{node_host}:{port}" for name, port in ports.items()]
    # Strimzi advertises the controller listener from Kafka 3.9 on.
    controller_endpoint = [f"CONTROLPLANE-9090://{node_host}:9090"] if rng.random() < 0.5 else []
    if text := _join_for_roles(roles, controller=controller_endpoint, broker=advertised):
        configs["advertised.listeners"] = text
    if BROKER in roles:
        configs["inter.broker.listener.name"] = "REPLICATION-9091"
    return configs


def _build_bitnami(rng, roles, node_id):
    host_template = "kafka-controller-{}.kafka-controller-headless.default.svc.cluster.local"
    configs = {
        "controller.listener.names": "CONTROLLER",
        **_draw_quorum_config(rng, host_template, port=9093),
        "listeners": _join_for_roles(
            roles, controller=["CONTROLLER://:9093"], broker=["CLIENT://:9092", "INTERNAL://:9094"]
        ),
        "listener.security.protocol.map": "CLIENT:SASL_PLAINTEXT,INTERNAL:SASL_PLAINTEXT,CONTROLLER:SASL_PLAINTEXT",
        "inter.broker.listener.name": "INTERNAL",
        "sasl.enabled.mechanisms": "PLAIN,SCRAM-SHA-256,SCRAM-SHA-512",
        "sasl.mechanism.inter.broker.protocol": "PLAIN",
        "sasl.mechanism.controller.protocol": "PLAIN",
        "listener.name.controller.sasl.enabled.mechanisms": "PLAIN",
        "listener.name.controller.plain.sasl.jaas.config": "org.example.LoginModule required;",
        "log.dir": "/bitnami/kafka/data",
        "log.segment.bytes": "1073741824",
        "log.retention.hours": "168",
        "num.io.threads": "8",
    }
    if BROKER in roles:
        node_host = host_template.format(node_id)
        configs["advertised.listeners"] = f"CLIENT://{node_host}:9092,INTERNAL://{node_host}:9094"
    return configs


def _build_apache_image(rng, roles, node_id):
    configs = {
        "controller.listener.names": "CONTROLLER",
        **_draw_quorum_config(rng, "kafka-{}", port=9093),
        "listeners": _join_for_roles(roles, controller=["CONTROLLER://:9093"], broker=["PLAINTEXT://:9092"]),
        "log.dirs": "/tmp/kraft-combined-logs",
        "offsets.topic.replication.factor": "1",
        "group.initial.rebalance.delay.ms": "0",
    }
    if rng.random() < 0.6:
        configs["listener.security.protocol.map"] = "CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT"
        configs["inter.broker.listener.name"] = "PLAINTEXT"
    if BROKER in roles and rng.random() < 0.7:
        configs["advertised.listeners"] = f"PLAINTEXT://kafka-{node_id}:9092"
    return configs


def _build_confluent_image(rng, roles, node_id):
    node_host = f"broker-{node_id}"
    clients = [f"PLAINTEXT://{node_host}:29092", "PLAINTEXT_HOST://0.0.0.0:9092"]
    configs = {
        "controller.listener.names": "CONTROLLER",
        **_draw_quorum_config(rng, "broker-{}", port=29093),
        "listeners": _join_for_roles(roles, controller=[f"CONTROLLER://{node_host}:29093"], broker=clients),
        "listener.security.protocol.map": "CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT,PLAINTEXT_HOST:PLAINTEXT",
        "log.dirs": "/var/lib/kafka/data",
        "transaction.state.log.min.isr": "1",
    }
    if BROKER in roles:
        configs["advertised.listeners"] = f"PLAINTEXT://{node_host}:29092,PLAINTEXT_HOST://localhost:9092"
        configs["inter.broker.listener.name"] = "PLAINTEXT"
    return configs
