"""The client settings of the guide connecting.md authenticate as they stand."""

import shutil

from tests.unit.tools.command_lines import run_line

from .console import ROOT
from .pages import find_files


def test_guides_quoted_password_authenticates(make_mock_controller, monkeypatch, tmp_path):
    guide = (ROOT / "docs/guides/upgrades/connecting.md").read_text("utf-8")
    mock = make_mock_controller(tls="auto", sasl_user="operator=changeit")
    monkeypatch.chdir(tmp_path)
    shutil.copy(mock.ca_file, "ca.pem")
    (tmp_path / "admin.properties").write_text(find_files(guide)["admin.properties"])

    result = run_line(f"kafka-upgrade check --bootstrap-controller {mock.bootstrap} --command-config admin.properties")

    assert result.code == 0, result.out + result.err
    assert f"Cluster ID: {mock.cluster_id}" in result.out
