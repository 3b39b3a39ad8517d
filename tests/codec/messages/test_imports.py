"""Tests that imports are lazy, which keeps the start-up time low."""

from __future__ import annotations

import pytest

import kafkaproto.messages
from kafkaproto.schema.bundled_index import MESSAGES, OVERLAYS
from tests.support.codec.loaded_modules import list_loaded_modules

SLOW_IMPORTS = (
    "trio",
    "construct",
    "rich",
    "cramjam",
    "crc32c",
    "scramp",
    "javaproperties",
    "asyncio",
    "socket",
    "ssl",
    "zipfile",
    "difflib",
)


def test_importing_the_package_loads_no_submodule() -> None:
    loaded = list_loaded_modules("import kafkaproto")
    assert not loaded & set(SLOW_IMPORTS)
    assert {name for name in loaded if name.startswith("kafkaproto")} == {
        "kafkaproto",
    }


@pytest.mark.parametrize(
    "code",
    [
        "from kafkaproto import DecodeError, KafkaProtoError",
        "from kafkaproto.protocol.api_keys import ApiKey",
        "from kafkaproto.protocol.error_codes import ErrorCode",
        "import kafkaproto.messages",
        "from kafkaproto.messages import FetchRequest; FetchRequest()",
    ],
)
def test_classes_and_enums_need_no_slow_imports(code: str) -> None:
    assert not list_loaded_modules(code) & set(SLOW_IMPORTS)


def test_message_brings_only_its_own_module() -> None:
    loaded = list_loaded_modules("from kafkaproto.messages import UnregisterControllerRequest")
    generated = {name for name in loaded if name.startswith("kafkaproto.messages.")}
    assert generated == {"kafkaproto.messages.base", "kafkaproto.messages.unregister_controller_request"}


def test_secrets_module_is_loaded_only_by_repr() -> None:
    """``repr`` hides secrets without loading the config definitions (C8 in docs/dev/requirements.md)."""
    code = "from kafkaproto.messages import ConfigRecord\nrecord = ConfigRecord(name='my.own', value='x')"
    assert "kafkaproto.schema.secrets" not in list_loaded_modules(code)
    loaded = list_loaded_modules(f"{code}\nassert '[hidden]' in repr(record)")
    assert "kafkaproto.schema.secrets" in loaded
    assert not loaded & {"kafkaproto.config", "kafkaproto.explanation", *SLOW_IMPORTS}


def test_using_the_codec_loads_no_event_loop() -> None:
    loaded = list_loaded_modules(
        "import kafkaproto as k\n"
        "message = k.decode('UnregisterControllerRequest', 0, bytes(5))\n"
        "k.encode(message, 0), k.to_json(message, 0)"
    )
    assert not loaded & {"trio", "asyncio", "socket", "ssl", "rich", "mockcontroller"}


@pytest.mark.extended
@pytest.mark.parametrize(
    ("module", "rows"),
    [
        ("kafkaproto.messages", MESSAGES),
        ("kafkaproto.messages.decommission", OVERLAYS["decommission"]),
        ("kafkaproto.messages.static_configs", OVERLAYS["static-configs"]),
    ],
)
def test_star_import_provides_every_message_class(module, rows) -> None:
    """The program evaluates each class name of the bundled index, so a missing class raises NameError."""
    loaded = list_loaded_modules(f"from {module} import *\n{', '.join(rows)}")
    assert {f"kafkaproto.messages.{row.module}" for row in rows.values()} <= loaded


def test_lazy_modules_reject_unknown_names() -> None:
    with pytest.raises(AttributeError, match="NoSuchThing"):
        kafkaproto.messages.NoSuchThing  # noqa: B018
    with pytest.raises(AttributeError, match="nothing"):
        kafkaproto.nothing  # noqa: B018
    with pytest.raises(ImportError):
        from kafkaproto.messages import AlsoMissing  # noqa: F401


def test_lazy_modules_list_known_names() -> None:
    assert "FetchRequest" in dir(kafkaproto.messages)
    assert "decode" in dir(kafkaproto)
