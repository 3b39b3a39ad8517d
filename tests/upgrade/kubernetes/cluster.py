"""A Kubernetes cluster of one node. Its processes end with the scenario's namespaces."""

from __future__ import annotations

import json
import subprocess

from tests.upgrade.real_clusters.polling import poll

from . import node_configs
from .credentials import ADMINISTRATORS, NAMESPACE, Credentials
from .images import write_images
from .namespaces import API_ADDRESS, DNS_ADDRESS, NODE_NAME, PATH, SCRATCH, create_node, create_workstation

TIMEOUT_S = 300
_ETCD_URL = "http://127.0.0.1:2379"
_VOLUME_COUNT = 6
"""One for each pod, and one to replace each of those."""


class Kubernetes:
    """Starts the cluster, and acts as its administrator. Each component logs into ``log_directory``."""

    def __init__(self, log_directory):
        self.log_directory = log_directory
        self._components = {}
        self._node = create_node()
        self.workstation = create_workstation(self._node)
        self.credentials = Credentials(SCRATCH)
        self.kubeconfig = self.credentials.write_kubeconfig("administrator", ADMINISTRATORS)

    def start(self):
        self._start_api_server()
        self._start_runtime()
        self.wait_until(lambda: self._succeeds("get", "--raw", "/readyz"), "the API server is ready")
        self._start_api_clients()
        self.kubectl("create", "namespace", NAMESPACE)
        self._create_volumes()
        is_ready = ["wait", "--for=condition=Ready", "--timeout=5s", f"node/{NODE_NAME}"]
        self.wait_until(lambda: self._succeeds(*is_ready), "the node is ready")

    def run(self, *command, stdin=None):
        """Run kubectl or helm, and return the completed process."""
        environment = {"PATH": PATH, "HOME": str(SCRATCH / "administrator"), "KUBECONFIG": str(self.kubeconfig)}
        return subprocess.run(
            command, input=stdin, env=environment, capture_output=True, text=True, timeout=TIMEOUT_S, check=False
        )

    def kubectl(self, *arguments, stdin=None):
        """Return the output of a call that must succeed."""
        result = self.run("kubectl", *arguments, stdin=stdin)
        assert result.returncode == 0, f"kubectl {' '.join(arguments)}: {result.stderr}"
        return result.stdout

    def wait_until(self, condition, description):
        """Return the condition's first true result. Fail after TIMEOUT_S, or as soon as a component has exited."""

        def check():
            for name, process in self._components.items():
                assert process.poll() is None, f"{name} has exited; see {self.log_directory / name}.log"
            return condition()

        result = poll(check, TIMEOUT_S)
        assert result, f"timed out: {description}"
        return result

    def _succeeds(self, *arguments):
        return self.run("kubectl", *arguments).returncode == 0

    def _launch(self, name, *arguments):
        with (self.log_directory / f"{name}.log").open("w") as log:
            command = self._node.wrap(name, *arguments)
            self._components[name] = subprocess.Popen(command, env={"PATH": PATH}, stdout=log, stderr=log)

    def _start_api_server(self):
        self._launch(
            "etcd",
            "--data-dir=/var/lib/etcd",
            f"--listen-client-urls={_ETCD_URL}",
            f"--advertise-client-urls={_ETCD_URL}",
        )
        certificate = self.credentials.write_certificate("api-server", ADMINISTRATORS)
        self._launch(
            "kube-apiserver",
            f"--etcd-servers={_ETCD_URL}",
            f"--bind-address={API_ADDRESS}",
            f"--advertise-address={API_ADDRESS}",
            "--authorization-mode=RBAC",
            f"--client-ca-file={self.credentials.authority_file}",
            f"--tls-cert-file={certificate}",
            f"--tls-private-key-file={certificate}",
            f"--kubelet-client-certificate={certificate}",
            f"--kubelet-client-key={certificate}",
            "--kubelet-preferred-address-types=InternalIP",
            f"--service-account-key-file={certificate}",
            f"--service-account-signing-key-file={certificate}",
            "--service-account-issuer=kubernetes-test",
            "--service-cluster-ip-range=10.201.3.0/24",
        )

    def _start_runtime(self):
        network = _write("network/pods.conflist", node_configs.format_pod_network())
        self._launch(
            "containerd", "--config", _write("containerd.toml", node_configs.format_containerd(network.parent))
        )
        archive = SCRATCH / "images.tar"
        write_images(archive)
        ctr = ["ctr", f"--connect-timeout={TIMEOUT_S}s", "--namespace=k8s.io"]
        self._node.run(*ctr, "images", "import", "--snapshotter=native", archive)
        archive.unlink()

    def _start_api_clients(self):
        kubeconfig = f"--kubeconfig={self.kubeconfig}"
        for name in ("kube-controller-manager", "kube-scheduler"):
            self._launch(name, kubeconfig, "--leader-elect=false", "--secure-port=0")
        kubelet_config = _write("kubelet.json", node_configs.format_kubelet(self.credentials.authority_file))
        self._launch("kubelet", kubeconfig, f"--config={kubelet_config}", f"--node-ip={DNS_ADDRESS}")
        self._launch("coredns", "-conf", _write("Corefile", node_configs.format_coredns(self.kubeconfig)))

    def _create_volumes(self):
        for number in range(_VOLUME_COUNT):
            path = f"/var/lib/volumes/{number}"
            self._node.run("mkdir", "--parents", "--mode=777", path)
            spec = {"capacity": {"storage": "1Gi"}, "accessModes": ["ReadWriteOnce"], "hostPath": {"path": path}}
            volume = {"apiVersion": "v1", "kind": "PersistentVolume", "metadata": {"name": f"v{number}"}, "spec": spec}
            self.kubectl("create", "--filename=-", stdin=json.dumps(volume))


def _write(name, text):
    path = SCRATCH / name
    path.parent.mkdir(exist_ok=True)
    path.write_text(text)
    return path
