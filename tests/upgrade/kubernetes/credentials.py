"""The certificates of a cluster, and a kubeconfig for each of its users."""

from __future__ import annotations

import json

import trustme

from .namespaces import API_ADDRESS

NAMESPACE = "kafka"
ADMINISTRATORS = "system:masters"


class Credentials:
    """A certificate authority, whose files are in ``directory``."""

    def __init__(self, directory):
        self._directory = directory
        self._authority = trustme.CA()
        self.authority_file = directory / "authority.pem"
        self._authority.cert_pem.write_to_path(self.authority_file)

    def write_certificate(self, name, group=None):
        """Return a file with a key and its certificate, which is valid both for this user and for the API server."""
        certificate = self._authority.issue_cert(API_ADDRESS, common_name=name, organization_name=group or "users")
        path = self._directory / f"{name}.pem"
        certificate.private_key_and_cert_chain_pem.write_to_path(path)
        return path

    def write_kubeconfig(self, name, group=None):
        """Return a kubeconfig for this user, whose current namespace is NAMESPACE."""
        certificate = str(self.write_certificate(name, group))
        server = {"server": f"https://{API_ADDRESS}:6443", "certificate-authority": str(self.authority_file)}
        config = {
            "apiVersion": "v1",
            "kind": "Config",
            "clusters": [{"name": "test", "cluster": server}],
            "users": [{"name": name, "user": {"client-certificate": certificate, "client-key": certificate}}],
            "contexts": [{"name": "default", "context": {"cluster": "test", "user": name, "namespace": NAMESPACE}}],
            "current-context": "default",
        }
        path = self._directory / f"{name}.kubeconfig"
        path.write_text(json.dumps(config))
        return path
