"""The client settings of the guide connecting.md authenticate as they stand, and its ACLs come with their warning."""

import re
import shutil
import subprocess
from pathlib import Path

import pytest

from tests.support.commands.command_lines import run_line
from tests.support.docs.pages import find_files, read_manual
from tests.support.paths import ROOT

pytestmark = pytest.mark.debian


def test_guides_quoted_password_authenticates(make_mock_controller, monkeypatch, tmp_path):
    guide = (ROOT / "docs/guides/upgrades/connecting.md").read_text("utf-8")
    mock = make_mock_controller(tls="auto", sasl_user="operator=changeit")
    monkeypatch.chdir(tmp_path)
    shutil.copy(mock.ca_file, "ca.pem")
    (tmp_path / "admin.properties").write_text(find_files(guide)["admin.properties"])

    result = run_line(f"kafka-upgrade check --bootstrap-controller {mock.bootstrap} --command-config admin.properties")

    assert result.code == 0, result.out + result.err
    assert f"Cluster ID: {mock.cluster_id}" in result.out


def test_each_page_that_adds_an_acl_warns_first_and_never_grants_everyone() -> None:
    addition = re.compile(r"--allow-principal|\.create_acls\(")
    pages = {name: page for name, page in read_manual().items() if addition.search(page)}

    assert pages
    for name, page in pages.items():
        assert "allow.everyone.if.no.acl.found" in addition.split(page)[0], name
        assert not re.search(r"--allow-principal\W+User:\*", page), name


@pytest.mark.parametrize("line", ["allow.everyone.if.no.acl.found = true", "KAFKA_ALLOW_EVERYONE_IF_NO_ACL_FOUND=true"])
def test_guides_search_finds_the_setting_in_properties_and_environment_files(line: str, tmp_path: Path) -> None:
    script = find_files(read_manual()["docs/guides/upgrades/connecting.md"])["find-default-access.sh"]
    (tmp_path / "server.properties").write_text(f"node.id=1\n{line}\n")

    output = subprocess.check_output(["sh", "-c", script.replace("/etc/kafka/", "")], cwd=tmp_path, text=True)

    assert output == f"{line}\n"
