"""The configuration files of containerd, the kubelet and CoreDNS, for a node in a user namespace."""

from __future__ import annotations

import json

from .images import SANDBOX_IMAGE
from .namespaces import APPLICATION_NETWORK, DNS_ADDRESS, PACKAGES, POD_NETWORK


def format_containerd(network_directory):
    """The node may not write cgroups or lower an OOM score. The native snapshotter needs nothing of the kernel."""
    return f"""\
version = 2

[plugins."io.containerd.internal.v1.opt"]
path = "/var/lib/containerd-opt"

[plugins."io.containerd.grpc.v1.cri"]
sandbox_image = "{SANDBOX_IMAGE}"
restrict_oom_score_adj = true
disable_apparmor = true
disable_cgroup = true
containerd.snapshotter = "native"
cni.conf_dir = "{network_directory}"
cni.bin_dir = "{PACKAGES}/debian/usr/lib/cni"
"""


def format_pod_network():
    """Each new pod gets another address, and no default route."""
    addresses = {"type": "host-local", "subnet": POD_NETWORK, "routes": [{"dst": APPLICATION_NETWORK}]}
    bridge = {"type": "bridge", "bridge": "pods", "isGateway": True, "ipam": addresses}
    return json.dumps({"cniVersion": "0.4.0", "name": "pods", "plugins": [bridge]})


def format_kubelet(authority_file):
    settings = {
        "apiVersion": "kubelet.config.k8s.io/v1beta1",
        "kind": "KubeletConfiguration",
        "address": DNS_ADDRESS,
        "authentication": {"x509": {"clientCAFile": str(authority_file)}},
        "clusterDNS": [DNS_ADDRESS],
        "clusterDomain": "cluster.local",
        "resolvConf": "",
        "volumePluginDir": "/var/lib/kubelet-plugins",
        # The node has no permission for the machine's cgroups and kernel parameters, and needs no firewall.
        "featureGates": {"KubeletInUserNamespace": True},
        "cgroupsPerQOS": False,
        "enforceNodeAllocatable": [],
        "makeIPTablesUtilChains": False,
        # The machine's swap and free space are not the test's subject, and a collected image could not be pulled.
        "failSwapOn": False,
        "localStorageCapacityIsolation": False,
        "evictionHard": {"memory.available": "0%"},
        "imageGCHighThresholdPercent": 100,
    }
    return json.dumps(settings)


def format_coredns(kubeconfig):
    """It knows only the cluster's names, and forwards no query."""
    return f"""\
. {{
    bind {DNS_ADDRESS}
    errors
    kubernetes cluster.local in-addr.arpa {{
        kubeconfig {kubeconfig} default
    }}
}}
"""
