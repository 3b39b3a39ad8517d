"""Programs written against a release keep working."""

import subprocess
import sys
from importlib import import_module
from operator import attrgetter
from pkgutil import resolve_name
from typing import NamedTuple

import pytest

import kafkaproto
import mockcontroller
from kafkaproto.client.observer import MetadataObserver
from kafkaproto.messages import ApiVersionsRequest
from kafkaproto.tools.inspect import dump_log
from tests.compatibility.released_surfaces import SURFACES, list_releases_with
from tests.compatibility.returned_objects import follow_path, list_members
from tests.compatibility.surface import ROOT, list_flags, list_http, list_instance_attributes, list_parameters


class Signature(NamedTuple):
    names: set[str]
    positional: list[str]
    required: set[str]


def parse_signature(text):
    """Parse the result of ``list_parameters``, without private parameters."""
    signature = Signature(names=set(), positional=[], required=set())
    for parameter in text.split():
        name = parameter.strip("*=")
        if name.startswith("_"):
            continue
        signature.names.add(name)
        if not parameter.startswith("*"):
            signature.positional.append(name)
        if not parameter.endswith("="):
            signature.required.add(name)
    return signature


def accepts_same_calls(released, current):
    old = parse_signature(released)
    new = parse_signature(current)
    keeps_positions = new.positional[: len(old.positional)] == old.positional
    return keeps_positions and new.required <= old.required and old.names <= new.names


def iter_broken_definitions(module, members):
    """Yield a description of each released member that is missing, or no longer accepts the same calls."""
    for name, released in members.items():
        try:
            current = list_parameters(attrgetter(name)(import_module(module)))
        except (ImportError, AttributeError):
            yield f"{module}.{name} is missing"
            continue
        if released is not None and not accepts_same_calls(released, current or ""):
            yield f"{module}.{name}({released}) became ({current})"


@pytest.mark.parametrize("release", sorted(SURFACES))
def test_definitions_import_and_accept_the_same_calls(release):
    broken = []
    for module, members in SURFACES[release]["definitions"].items():
        broken += iter_broken_definitions(module, members)
    assert not broken, "\n".join(broken)


@pytest.mark.parametrize("release", sorted(SURFACES))
def test_instances_keep_their_attributes(release):
    missing = []
    for class_path, released_names in SURFACES[release]["attributes"].items():
        cls = resolve_name(class_path)
        current_names = {*dir(cls), *list_instance_attributes(cls)}
        missing += [f"{class_path}.{name}" for name in released_names.split() if name not in current_names]
    assert not missing, "\n".join(missing)


@pytest.mark.parametrize("release", list_releases_with("returned"))
def test_returned_objects_keep_their_members(release):
    broken = []
    for path, members in SURFACES[release]["returned"].items():
        current = list_members(follow_path(path))
        for name, released in members.items():
            if name not in current:
                broken.append(f"{path}.{name} is missing")
            elif released is not None and not accepts_same_calls(released, current[name] or ""):
                broken.append(f"{path}.{name}({released}) became ({current[name]})")
    assert not broken, "\n".join(broken)


@pytest.mark.parametrize("release", list_releases_with("constants"))
def test_constants_import(release):
    missing = []
    for module, names in SURFACES[release]["constants"].items():
        missing += [f"{module}.{name}" for name in names.split() if not hasattr(import_module(module), name)]
    assert not missing


def test_constants_kept_for_compatibility_have_their_released_values():
    from kafkaproto.config.known import NEW_TOPIC_CONFIGS
    from mockcontroller.command.explain_upgrade import NOBODY
    from mockcontroller.controller.elections import BATCH_SIZE
    from mockcontroller.handlers.data_plane import EMPTY
    from mockcontroller.handlers.update_raft_voter import FIRST_RELEASE

    assert NOBODY == -1
    assert BATCH_SIZE == 1000
    assert EMPTY == (16, 66, 35)
    assert FIRST_RELEASE == "4.0"
    assert NEW_TOPIC_CONFIGS.keys() == {"4.4"}
    assert NEW_TOPIC_CONFIGS["4.4"] == {
        "errors.deadletterqueue.group.enable",
        "max.decompressed.message.bytes",
        "remote.copy.lag.bytes",
        "remote.copy.lag.ms",
    }


@pytest.mark.parametrize(("kind", "list_current"), [("flags", list_flags), ("http", list_http)])
def test_flags_routes_and_json_keys_remain(kind, list_current):
    current = list_current(ROOT)
    for surface in SURFACES.values():
        for name, released in surface.get(kind, {}).items():
            assert set(released.split()) <= set(current[name].split()), name


@pytest.mark.parametrize("aliases", [kafkaproto._aliases, mockcontroller._aliases])
def test_old_module_name_imports_the_new_module_or_a_package(aliases):
    """``__main__`` modules are left out, since they are run instead of imported."""
    importable = {old: new for old, new in aliases.MODULES.items() if not old.endswith("__main__")}
    for old, new in importable.items():
        module = import_module(old)
        assert module is import_module(new) or hasattr(module, "__path__"), old


@pytest.mark.parametrize("aliases", [kafkaproto._aliases, mockcontroller._aliases])
def test_old_member_name_is_the_renamed_object(aliases):
    """A target is ``module:name``, or only a name within the same module."""
    for module, names in aliases.NAMES.items():
        for old, target in names.items():
            target_module, _, new = target.rpartition(":")
            assert getattr(import_module(module), old) is getattr(import_module(target_module or module), new)


@pytest.mark.parametrize(
    "arguments",
    [
        ["-m", "mockcontroller.broker", "--help"],
        ["-c", "from mockcontroller.broker.lifecycle import End"],
        ["-c", "from mockcontroller.decisions.features import Situation"],
        ["-c", "import kafkaproto.kraft.metadata.log\nfrom mockcontroller.metadata.log import Draft"],
        ["-c", "import kafkaupgrade.checks.blockers\nfrom mockcontroller.why_blocked import Obstacle"],
        ["-c", "import mockcontroller.metadata.image\nmockcontroller.metadata.image.Image"],
        ["-c", "from kafkaproto.client.logins import LoginError"],
        ["-c", "import mockcontroller.embedding\nwith mockcontroller.embedding.running() as mock: assert mock.port"],
    ],
)
def test_old_names_work_in_a_fresh_interpreter(arguments):
    result = subprocess.run([sys.executable, "-Werror", *arguments], capture_output=True, text=True, check=False)
    assert result.returncode == 0
    assert result.stderr == ""


def test_decode_request_takes_its_frame_by_keyword():
    frame = kafkaproto.encode_request(ApiVersionsRequest(), version=0)
    assert kafkaproto.decode_request(frame=frame) == kafkaproto.decode_request(frame)


def test_decode_request_needs_exactly_one_frame_argument():
    frame = kafkaproto.encode_request(ApiVersionsRequest(), version=0)
    with pytest.raises(TypeError):
        kafkaproto.decode_request()
    with pytest.raises(TypeError):
        kafkaproto.decode_request(data=frame)
    with pytest.raises(TypeError):
        kafkaproto.decode_request(frame, frame=frame)
    with pytest.raises(TypeError):
        kafkaproto.decode_request(frame, frame)


def test_dump_log_accepts_the_released_abbreviation_of_show_secrets():
    assert dump_log.build_parser().parse_args(["--sh", "segment.log"]).show_secrets


def test_leader_id_of_an_observer_can_be_assigned():
    observer = MetadataObserver("127.0.0.1:1")
    observer.leader_id = 2
    assert observer.leader_id == 2
