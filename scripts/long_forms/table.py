"""The table of long forms. To add one, write its entry; a new parameter also needs a parser in ``parameters.py``."""

from __future__ import annotations

from kafkaproto.schema.directories import BUNDLED_RELEASE
from scripts.long_forms.form import Form
from scripts.long_forms.needs import (
    CGROUP2,
    DEBIAN,
    GO,
    KAFKA,
    LINUX,
    MARIADB,
    NATIVE_CODEC,
    NEW_NODE,
    NODE,
    POSTGRES,
    ROOT_USER,
    require_program,
)

# A test of a long form may take any time, so there is no timeout.
_SEEDED = "KAFKAPROTO_SEED={KAFKAPROTO_SEED} KAFKAPROTO_ROUNDS={ROUNDS} PYTEST_TIMEOUT=0"
_ON_CLUSTERS = _SEEDED + " KAFKAPROTO_CLUSTERS={CLUSTERS} KAFKAPROTO_FIRST_CLUSTER={FIRST}"
_ON_RELEASES = "KAFKAPROTO_RELEASES={RELEASES}"
_SERIAL = "pytest -q -s"
_PARALLEL = "pytest -q -rfEP --numprocesses auto --maxprocesses 4"
_UPGRADES = "tests/property/upgrades"

_ROUNDS = {"ROUNDS": "20"}
_FROM_FIRST_CLUSTER = _ROUNDS | {"FIRST": "0"}
_RELEASES = {"RELEASES": f"{BUNDLED_RELEASE} 4.2.1 4.0.2"}

_ALL_CLIENTS = (*KAFKA, GO, *NODE, require_program("cargo"))

FORMS = (
    Form(
        name="fuzz",
        area="codec",
        summary="random and damaged input for the codec, many times as much as in the tests",
        command=f"{_SEEDED} pytest -q -rA tests/property --ignore {_UPGRADES} --ignore tests/property/delivery",
        defaults=_ROUNDS,
        needs=(NATIVE_CODEC,),
    ),
    Form(
        name="sanitize",
        area="codec",
        summary="make sanitize, with a record of its result; TESTS takes paths or options",
        command="make sanitize TESTS={TESTS}",
        needs=(LINUX, require_program("gcc")),
    ),
    Form(
        name="wireshark-test",
        area="codec",
        summary="more than 10,000 random messages in tshark, compared with the codec",
        command=f"{_SEEDED} pytest -q -rA tests/interop/test_wireshark.py",
        defaults=_ROUNDS,
        needs=(require_program("tshark"),),
    ),
    Form(
        name="capture-test",
        area="codec",
        summary="explain captures of 600 MB under a memory limit",
        command="KAFKAPROTO_ROUNDS=2 PYTEST_TIMEOUT=0 pytest -q tests/soak/test_large_captures.py",
        needs=(LINUX,),
    ),
    Form(
        name="differential",
        area="mock",
        summary="the same random input to real Kafka and to us, far more than in the tests",
        command=f"{_SEEDED} {_SERIAL} tests/differential",
        defaults=_ROUNDS,
        needs=KAFKA,
    ),
    Form(
        name="histories",
        area="mock",
        summary="random histories of nodes, brokers and partitions, far more than in the tests",
        command=f"{_SEEDED} {_SERIAL} tests/unit/controller/test_random_histories.py"
        " tests/unit/handlers/test_partition_histories.py",
        defaults=_ROUNDS,
    ),
    Form(
        name="handshake-test",
        area="mock",
        summary="TLS handshakes that stall, abort or are invalid, alongside valid clients",
        command="python -m tests.soak.handshakes --count {COUNT} --seed={KAFKAPROTO_SEED}",
        defaults={"COUNT": "10000"},
        is_timed=True,
    ),
    Form(
        name="kill-test",
        area="mock",
        summary="kill -9 a mock with a data directory in the middle of writes",
        command="python -m tests.soak.kill --rounds {KILLS} --seed={KAFKAPROTO_SEED}",
        defaults={"KILLS": "100"},
    ),
    Form(
        name="power-test",
        area="mock",
        summary="cut the power of a mock with a data directory at each change of a file",
        command="python -m tests.soak.power --rounds {ROUNDS} --seed={KAFKAPROTO_SEED}",
        defaults=_ROUNDS,
        needs=(LINUX,),
    ),
    Form(
        name="disk-test",
        area="mock",
        summary="a mock with a data directory on a disk that fails or is full now and then",
        command="python -m tests.soak.failing --rounds {ROUNDS} --seed={KAFKAPROTO_SEED}",
        defaults=_ROUNDS,
        needs=(LINUX,),
    ),
    Form(
        name="follow-test",
        area="mock",
        summary="a real broker follows the changes of the mock's leader",
        command="python -m tests.soak.following --rounds {ROUNDS} --seed={KAFKAPROTO_SEED}",
        defaults=_ROUNDS,
        needs=KAFKA,
        is_timed=True,
    ),
    Form(
        name="nodes-test",
        area="mock",
        summary="real nodes of each release at the mock and at a real controller; NODES takes options, as --rounds 3",
        command="python -m tests.soak.nodes {NODES}",
        needs=(LINUX, *KAFKA),
        is_timed=True,
    ),
    Form(
        name="plan-test",
        area="upgrade-properties",
        summary="execute upgrade plans on random mock clusters",
        command=f"{_ON_CLUSTERS} {_SERIAL} {_UPGRADES}/test_planner.py {_UPGRADES}/test_restart_order.py",
        defaults=_FROM_FIRST_CLUSTER | {"CLUSTERS": "2000"},
        duration="half an hour, or 73 minutes on busy cores",
    ),
    Form(
        name="replan-test",
        area="upgrade-properties",
        summary="plan again after each step, with each kind of access",
        command=f"{_ON_CLUSTERS} {_SERIAL} {_UPGRADES}/test_convergence.py",
        defaults=_FROM_FIRST_CLUSTER | {"CLUSTERS": "200"},
    ),
    Form(
        name="gate-test",
        area="upgrade-properties",
        summary="apply plans to mock clusters that are damaged, or in which a node fails",
        command=f"{_ON_CLUSTERS} {_PARALLEL} {_UPGRADES}/test_gates.py {_UPGRADES}/test_repairs.py",
        defaults=_FROM_FIRST_CLUSTER | {"CLUSTERS": "200"},
    ),
    Form(
        name="resume-test",
        area="upgrade-properties",
        summary="kill apply at each of its steps on mock clusters, and resume it",
        command=f"{_ON_CLUSTERS} {_PARALLEL} {_UPGRADES}/test_resumption.py {_UPGRADES}/test_transitions.py",
        defaults=_FROM_FIRST_CLUSTER | {"CLUSTERS": "5"},
    ),
    Form(
        name="batch-test",
        area="upgrade-properties",
        summary="roll mock clusters in batches, with wrong racks, moving replicas, failures and kills",
        command=f"{_ON_CLUSTERS} {_PARALLEL} {_UPGRADES}/test_batches.py",
        defaults=_FROM_FIRST_CLUSTER | {"CLUSTERS": "50"},
    ),
    Form(
        name="account-test",
        area="upgrade-properties",
        summary="judge apply from outside, with lost hosts, crashes, hanging requests and kills",
        command=f"{_ON_CLUSTERS} {_PARALLEL} {_UPGRADES}/test_accounts.py",
        defaults=_FROM_FIRST_CLUSTER | {"CLUSTERS": "200"},
    ),
    Form(
        name="upgrade-test",
        area="real-upgrades",
        summary="upgrade real clusters by the plan of kafka-upgrade; CASES takes names, patterns, --resume or --jobs 2",
        command="python -m tests.upgrade --seed={KAFKAPROTO_SEED} {CASES}",
        seed_options=("--seed", "--resume"),
        needs=(*KAFKA, GO, require_program("dumpcap")),
        duration='an hour with CASES="--jobs 3"',
    ),
    Form(
        name="hosts-test",
        area="real-upgrades",
        summary="follow the systemd and Ansible guides on hosts with real systemd and sshd; CASES takes names",
        command="python -m tests.hosts {CASES}",
        needs=(DEBIAN, ROOT_USER, CGROUP2),
        duration="25 minutes on busy cores",
    ),
    Form(
        name="kubernetes-test",
        area="real-upgrades",
        summary="follow the guide for StatefulSets on real Kubernetes; CASES takes names",
        command="python -m tests.kubernetes {CASES}",
        needs=(DEBIAN, ROOT_USER, *KAFKA, require_program("micromamba")),
        duration="half an hour",
    ),
    Form(
        name="live-test",
        area="real-upgrades",
        summary="read running clusters of real Kafka over the wire, and rehearse with copies of them",
        command=f"{_ON_RELEASES} pytest -q tests/interop/test_live_clusters.py tests/interop/test_rehearsals.py",
        defaults=_RELEASES,
        needs=KAFKA,
    ),
    Form(
        name="tools-test",
        area="clients",
        summary="our tools under every fault, and on real clusters of each release",
        command=f"{_SEEDED} {_ON_RELEASES} pytest -q tests/soak/test_tool_faults.py tests/interop/test_storage_tool.py"
        " tests/interop/test_reregister.py tests/interop/test_tool_output_for_configs.py",
        defaults=_ROUNDS | _RELEASES,
        needs=KAFKA,
    ),
    Form(
        name="clients-test",
        area="clients",
        summary="clients in five languages at the mock",
        command="python -m tests.clients",
        needs=_ALL_CLIENTS,
        page="docs/reference/clients.md",
    ),
    Form(
        name="suites-test",
        area="clients",
        summary="the integration suites of kafka-python and franz-go, with --real-brokers, its proxy and real Kafka",
        command="python -u -m tests.clients.suites",
        needs=(*KAFKA, GO),
    ),
    Form(
        name="failure-points",
        area="every-fault",
        summary="how clients handle every fault",
        command="python -m tests.clients.failure_points",
        needs=_ALL_CLIENTS,
        duration="20 minutes",
        page="docs/reference/client-fault-results.md",
    ),
    Form(
        name="delivery-test",
        area="every-fault",
        summary="the verdicts on 16 producers and relays",
        command="python -m tests.clients.delivery",
        needs=(*KAFKA, GO),
        duration="45 minutes",
        is_timed=True,
        page="docs/reference/delivery.md",
    ),
    Form(
        name="fates-test",
        area="every-fault",
        summary="the verdicts on 10,000 simulated services whose losses are known",
        command=f"{_SEEDED} {_SERIAL} tests/property/delivery",
        defaults={"ROUNDS": "40"},
        duration="4 minutes",
    ),
    Form(
        name="relay-test",
        area="every-fault",
        summary="all default cases on a correct relay, also on a busy machine, and on the defect of each situation",
        command="python -m tests.clients.correct_relay",
        needs=KAFKA,
    ),
    Form(
        name="client-defects-test",
        area="every-fault",
        summary="every-fault finds the released defects of three clients",
        command="python -m tests.clients.client_defects",
        needs=(*KAFKA, GO, NEW_NODE),
    ),
    Form(
        name="services-test",
        area="every-fault",
        summary="the verdicts on services; SERVICES takes options, as --runs 3 --slow",
        command="python -m tests.clients.services {SERVICES}",
        needs=(*KAFKA, GO, *NODE, require_program("sqlite3")),
        is_timed=True,
        page="docs/reference/services.md",
    ),
    Form(
        name="dependencies-test",
        area="every-fault",
        summary="the verdicts on services with a database, an API or callers; DEPENDENCIES takes options",
        command="python -m tests.clients.dependencies {DEPENDENCIES}",
        needs=(*KAFKA, GO, POSTGRES, MARIADB, require_program("curl")),
        is_timed=True,
    ),
    Form(
        name="public-bugs-test",
        area="every-fault",
        summary="how many of ten public bugs the default cases find",
        command="python -m tests.clients.public_bugs",
        needs=(*KAFKA, GO, *NODE, MARIADB),
        is_timed=True,
        page="docs/reference/public-bugs.md",
    ),
    Form(
        name="lowest-test",
        area="project",
        summary="the quick tests on the lowest declared versions of the dependencies; TESTS takes paths or options",
        command="make lowest-test TESTS={TESTS}",
        needs=KAFKA,
    ),
    Form(
        name="bench",
        area="project",
        summary="make bench, with a record of its result; BENCH takes options, and FIGURES a file",
        command="make bench BENCH={BENCH} FIGURES={FIGURES}",
        # Without one of these, it would leave out rows and still pass.
        needs=(*KAFKA, GO, require_program("cc"), require_program("tshark")),
        is_timed=True,
    ),
)
