"""Tests the warnings about TLS settings."""

import ssl

from kafkaproto.client import ClientConfig
from kafkaproto.tools.runner import read_config


def test_tools_print_each_warning_once(tmp_path, capsys):
    file = tmp_path / "client.properties"
    file.write_text("security.protocol=SSL\nssl.protocol=TLSv1.2\n")
    [warning] = read_config(str(file), "tool").warnings
    assert warning.startswith("ssl.protocol: limits Java to TLS 1.2")
    assert capsys.readouterr().err == f"tool: warning: {file}: {warning}\n"


def test_custom_tls_context_has_no_warnings():
    assert ClientConfig(tls=ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)).warnings == ()
