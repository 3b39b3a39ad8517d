"""The guide's scripts with charts that differ from its example. BusyBox stands in for Kafka."""

from __future__ import annotations

import re
from pathlib import Path

from .cluster import Kubernetes
from .guide import PAGE, Guide, list_steps

_CHARTS = Path(__file__).with_name("charts")
_SET_IMAGE = "sh set-image.sh 2"


def split_roles(log_directory):
    """Brokers and controllers share an image tag, and each have their own value for the update strategy."""
    kubernetes, guide = _install(log_directory, "split-roles")
    both = "the chart renders no OnDelete for kafka-broker, kafka-controller."
    _require_refusal(kubernetes, guide, _get_first_command(), both)
    _require_refusal(kubernetes, guide, _SET_IMAGE, both)
    only_brokers = "python3 helm-upgrade.py --set broker.updateStrategy.type=OnDelete,image.tag=2"
    _require_refusal(kubernetes, guide, only_brokers, "the chart renders no OnDelete for kafka-controller.")
    _require_refusal(kubernetes, guide, "python3 helm-upgrade.py --set 'password=*changeit'", "the dry run failed.")

    options = re.search(r"`(--set controller\..*?)`", PAGE)[1]
    for command in (f"python3 helm-upgrade.py {options}", _SET_IMAGE):
        _require_upgrade(kubernetes, guide, command, "kafka-broker, kafka-controller")
    assert _read_image(kubernetes, "kafka-controller") == "localhost/sandbox:2"
    print("The chart was refused until both StatefulSets had OnDelete.")


def fixed_strategy(log_directory):
    """The chart always renders RollingUpdate, and sets no grace period for a pod that needs 40 seconds."""
    kubernetes, guide = _install(log_directory, "fixed-strategy")
    reason = "the chart renders no OnDelete for kafka."
    _require_refusal(kubernetes, guide, _get_first_command(), reason)
    kubernetes.kubectl("patch", "statefulset/kafka", "--patch", '{"spec": {"updateStrategy": {"type": "OnDelete"}}}')
    _require_refusal(kubernetes, guide, _SET_IMAGE, reason)

    guide.follow("Grant the permissions")
    assert "clean shutdown" not in _wait_for_log(kubernetes)
    assert guide.run("echo '{}' | sh restart-pod.sh kafka-0 keep").returncode == 0
    assert "clean shutdown" in _wait_for_log(kubernetes)

    template = guide.chart / "templates/statefulset.yaml"
    strategy = re.search(r"`(updateStrategy: .*?)`", PAGE)[1]
    template.write_text(re.sub(r"updateStrategy: .*", strategy, template.read_text()))
    for command in (_get_first_command(), _SET_IMAGE):
        _require_upgrade(kubernetes, guide, command, "kafka")
    assert _read_image(kubernetes, "kafka") == "localhost/sandbox:2"
    print("The chart was refused until its template was edited, and its pod shut down cleanly.")


def _install(log_directory, chart_name):
    kubernetes = Kubernetes(log_directory)
    kubernetes.start()
    chart = _CHARTS / chart_name
    result = kubernetes.run("helm", "install", "kafka", chart, "--set", "password=changeit", "--wait")
    assert result.returncode == 0, result.stderr
    return kubernetes, Guide(kubernetes, chart)


def _get_first_command():
    return list_steps("Stop automatic restarts")[0].command


def _require_refusal(kubernetes, guide, command, reason):
    """Require that the command changes no StatefulSet, and prints only its reason."""
    generations = _read_generations(kubernetes)
    result = guide.run(command)
    assert result.returncode == 1
    (line,) = result.stdout.splitlines()
    assert line.startswith(f"Refused: {reason}")
    assert _read_generations(kubernetes) == generations


def _require_upgrade(kubernetes, guide, command, names):
    """Require that the command succeeds, and that Kubernetes then deletes no pod."""
    pod_fields = "metadata['uid','deletionTimestamp']"
    pods = _read_fields(kubernetes, "pods", pod_fields)
    assert pods
    result = guide.run(command)
    assert (result.returncode, result.stdout) == (0, f"Upgraded, with OnDelete for {names}.\n")
    kubernetes.wait_until(
        lambda: _read_fields(kubernetes, "statefulsets", "status.observedGeneration") == _read_generations(kubernetes),
        "Kubernetes has acted on the change",
    )
    assert _read_fields(kubernetes, "pods", pod_fields) == pods


def _read_generations(kubernetes):
    return _read_fields(kubernetes, "statefulsets", "metadata.generation")


def _read_fields(kubernetes, kind, path):
    return kubernetes.kubectl("get", kind, f"--output=jsonpath={{.items[*].{path}}}")


def _read_image(kubernetes, name):
    return kubernetes.kubectl("get", "statefulset", name, "--output=jsonpath={.spec.template.spec.containers[0].image}")


def _wait_for_log(kubernetes):
    kubernetes.wait_until(lambda: "started" in kubernetes.run("kubectl", "logs", "kafka-0").stdout, "the pod starts")
    return kubernetes.kubectl("logs", "kafka-0")
