"""Files in the shape of real deployments, and the ways editors save them. Java's keytool wrote the JKS stores."""

from pathlib import Path

import pytest

DATA = Path(__file__).with_name("data")
ANY_PORT = "127.0.0.1:0"
CLUSTER_ID = "zbYBjy6jQsecZuWVTQWD4g"

ENCODINGS = {
    "clean": str.encode,
    "crlf": lambda text: text.replace("\n", "\r\n").encode(),
    "bom": lambda text: text.encode("utf-8-sig"),
    "powershell": lambda text: ("\ufeff" + text.replace("\n", "\r\n")).encode("utf-16-le"),
    "utf-16-be": lambda text: ("\ufeff" + text).encode("utf-16-be"),
    "utf-16 without bom": lambda text: text.encode("utf-16-le"),
}
every_encoding = pytest.mark.parametrize("encode", ENCODINGS.values(), ids=ENCODINGS)

PROVIDERS = {
    "config.providers": "e,f,d",
    "config.providers.e.class": "org.apache.kafka.common.config.provider.EnvVarConfigProvider",
    "config.providers.f.class": "org.apache.kafka.common.config.provider.FileConfigProvider",
    "config.providers.d.class": "org.apache.kafka.common.config.provider.DirectoryConfigProvider",
}


def save(path, data):
    path.write_bytes(data.encode() if isinstance(data, str) else data)
    return path


def set_up_provider_cases(directory, monkeypatch):
    """Create variables and files for the providers, and return the cases that use them.

    A case is extra provider settings, a value, and its result, which is ``None`` if Kafka cannot resolve it.
    """
    monkeypatch.setenv("PW", "builder")
    monkeypatch.setenv("NESTED", "${e:PW}")
    file = save(directory / "secrets", "a=été\nb\\:c=colon\n")
    save(directory / "token", "line\n")
    return [
        ({}, "x${e:PW}y${e::PW}", "xbuilderybuilder"),
        ({}, "${e:NESTED}", "${e:PW}"),
        ({}, "${env:PW} ${PW} ${e:PW", "${env:PW} ${PW} ${e:PW"),
        ({}, f"${{f:{file}:a}} ${{f:{file}:b:c}}", "été colon"),
        ({}, f"${{d:{directory}:token}}", "line\n"),
        ({"config.providers.f.param.allowed.paths": str(directory)}, f"${{f:{file}:a}}", "été"),
        ({"config.providers.f.param.allowed.paths": str(DATA)}, f"${{f:{file}:a}}", None),
        ({"config.providers.e.param.allowlist.pattern": "P"}, "${e:PW}", None),
        ({"config.providers.e.class": "com.example.Vault"}, "${e:PW}", None),
        ({}, "${e:NOT_SET_ANYWHERE}", None),
        ({}, "${e:path:PW}", None),
        ({"config.providers": "f, e"}, "${e:PW}", None),
        ({}, f"${{f:{file}:missing}}", None),
        ({}, f"${{f:{file}x:a}}", None),
        ({}, f"${{d:{directory}:../{directory.name}/token}}", None),
    ]
