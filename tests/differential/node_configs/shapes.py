"""Whole node configs that every release from 3.7 or 3.9 on accepts, in the shapes that common deployments have."""

BROKER = "broker"
CONTROLLER = "controller"
COMBINED = "broker,controller"
_PROVIDER = "org.apache.kafka.common.config.provider."


def draw_config(source):
    roles = source.choice([BROKER, CONTROLLER, COMBINED])
    node_id = source.randint(3, 9) if roles == BROKER else source.randint(0, 2)
    shape = source.choice([_build_strimzi, _build_bitnami, _build_apache_image, _build_confluent_image])
    return {"process.roles": roles, "node.id": str(node_id), **shape(source, roles, node_id)}


def _select(roles, *, broker=(), controller=()):
    return ",".join([*(controller if CONTROLLER in roles else ()), *(broker if BROKER in roles else ())])


def _name_quorum(source, host, port, *, may_be_dynamic=True):
    if may_be_dynamic and source.random() < 0.25:
        return {"controller.quorum.bootstrap.servers": ",".join(f"{host.format(each)}:{port}" for each in range(3))}
    return {"controller.quorum.voters": ",".join(f"{each}@{host.format(each)}:{port}" for each in range(3))}


def _build_strimzi(source, roles, node_id):
    host = "my-cluster-pool-{}.my-cluster-kafka-brokers.kafka.svc"
    own = host.format(node_id)
    ports = {"REPLICATION-9091": 9091, "PLAIN-9092": 9092, "TLS-9093": 9093}
    configs = {
        "broker.id": str(node_id),
        "controller.listener.names": "CONTROLPLANE-9090",
        **_name_quorum(source, host, 9090, may_be_dynamic=False),
        "listeners": _select(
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
        "config.providers.strimzienv.class": f"{_PROVIDER}EnvVarConfigProvider",
        "config.providers.strimzifile.class": f"{_PROVIDER}FileConfigProvider",
        "default.replication.factor": "3",
        "min.insync.replicas": "2",
    }
    advertised = [f"{name}://{own}:{port}" for name, port in ports.items()]
    # Strimzi advertises the controller listener from Kafka 3.9 on.
    own_endpoint = [f"CONTROLPLANE-9090://{own}:9090"] if source.random() < 0.5 else []
    if text := _select(roles, controller=own_endpoint, broker=advertised):
        configs["advertised.listeners"] = text
    if BROKER in roles:
        configs["inter.broker.listener.name"] = "REPLICATION-9091"
    return configs


def _build_bitnami(source, roles, node_id):
    host = "kafka-controller-{}.kafka-controller-headless.default.svc.cluster.local"
    configs = {
        "controller.listener.names": "CONTROLLER",
        **_name_quorum(source, host, 9093),
        "listeners": _select(roles, controller=["CONTROLLER://:9093"], broker=["CLIENT://:9092", "INTERNAL://:9094"]),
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
        own = host.format(node_id)
        configs["advertised.listeners"] = f"CLIENT://{own}:9092,INTERNAL://{own}:9094"
    return configs


def _build_apache_image(source, roles, node_id):
    configs = {
        "controller.listener.names": "CONTROLLER",
        **_name_quorum(source, "kafka-{}", 9093),
        "listeners": _select(roles, controller=["CONTROLLER://:9093"], broker=["PLAINTEXT://:9092"]),
        "log.dirs": "/tmp/kraft-combined-logs",
        "offsets.topic.replication.factor": "1",
        "group.initial.rebalance.delay.ms": "0",
    }
    if source.random() < 0.6:
        configs["listener.security.protocol.map"] = "CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT"
        configs["inter.broker.listener.name"] = "PLAINTEXT"
    if BROKER in roles and source.random() < 0.7:
        configs["advertised.listeners"] = f"PLAINTEXT://kafka-{node_id}:9092"
    return configs


def _build_confluent_image(source, roles, node_id):
    own = f"broker-{node_id}"
    clients = [f"PLAINTEXT://{own}:29092", "PLAINTEXT_HOST://0.0.0.0:9092"]
    configs = {
        "controller.listener.names": "CONTROLLER",
        **_name_quorum(source, "broker-{}", 29093),
        "listeners": _select(roles, controller=[f"CONTROLLER://{own}:29093"], broker=clients),
        "listener.security.protocol.map": "CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT,PLAINTEXT_HOST:PLAINTEXT",
        "log.dirs": "/var/lib/kafka/data",
        "transaction.state.log.min.isr": "1",
    }
    if BROKER in roles:
        configs["advertised.listeners"] = f"PLAINTEXT://{own}:29092,PLAINTEXT_HOST://localhost:9092"
        configs["inter.broker.listener.name"] = "PLAINTEXT"
    return configs
