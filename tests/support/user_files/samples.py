"""Files in the shape of real deployments, and the ways editors save them. Java's keytool wrote the JKS stores."""

from pathlib import Path
from typing import NamedTuple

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


class ProviderCase(NamedTuple):
    """A config value with placeholders. ``resolved`` is ``None`` if Kafka cannot resolve it."""

    extra_settings: dict[str, str]
    value: str
    resolved: str | None


def set_up_provider_cases(directory, monkeypatch):
    """Create variables and files for the providers, and return the cases that use them."""
    monkeypatch.setenv("PW", "builder")
    monkeypatch.setenv("NESTED", "${e:PW}")
    file = save(directory / "secrets", "a=été\nb\\:c=colon\n")
    save(directory / "token", "line\n")
    return [
        # The path is optional.
        ProviderCase({}, "x${e:PW}y${e::PW}", "xbuilderybuilder"),
        # A result is not resolved again.
        ProviderCase({}, "${e:NESTED}", "${e:PW}"),
        # Unknown providers and incomplete placeholders stay as they are.
        ProviderCase({}, "${env:PW} ${PW} ${e:PW", "${env:PW} ${PW} ${e:PW"),
        # Files are UTF-8, a key may contain a colon, and the directory provider keeps a final newline.
        ProviderCase({}, f"${{f:{file}:a}} ${{f:{file}:b:c}}", "été colon"),
        ProviderCase({}, f"${{d:{directory}:token}}", "line\n"),
        # Allowlists. A pattern must match the whole name.
        ProviderCase({"config.providers.f.param.allowed.paths": str(directory)}, f"${{f:{file}:a}}", "été"),
        ProviderCase({"config.providers.f.param.allowed.paths": str(DATA)}, f"${{f:{file}:a}}", None),
        ProviderCase({"config.providers.e.param.allowlist.pattern": "P"}, "${e:PW}", None),
        # An unknown class, an unset variable, and a variable with a path.
        ProviderCase({"config.providers.e.class": "com.example.Vault"}, "${e:PW}", None),
        ProviderCase({}, "${e:NOT_SET_ANYWHERE}", None),
        ProviderCase({}, "${e:path:PW}", None),
        # Provider names are not trimmed.
        ProviderCase({"config.providers": "f, e"}, "${e:PW}", None),
        # A missing key, a missing file, and a key that is not a plain file name.
        ProviderCase({}, f"${{f:{file}:missing}}", None),
        ProviderCase({}, f"${{f:{file}x:a}}", None),
        ProviderCase({}, f"${{d:{directory}:../{directory.name}/token}}", None),
    ]
