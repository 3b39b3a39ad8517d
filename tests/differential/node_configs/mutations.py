"""Random edits of a node's configs. They know each config's name, type and default, but none of its limits."""

import re
from functools import cache

from kafkaproto.config.builtin import definitions
from kafkaproto.config.values import ConfigType
from kafkaproto.protocol.releases import REGISTERING_RELEASES

_LISTENER_LISTS = ("listeners", "advertised.listeners")
_QUORUM_LISTS = ("controller.quorum.voters", "controller.quorum.bootstrap.servers")
_STRUCTURE = (
    *_LISTENER_LISTS, *_QUORUM_LISTS, "process.roles", "node.id", "controller.listener.names",
    "listener.security.protocol.map", "inter.broker.listener.name",
)  # fmt: skip
_HOSTS = ("", "0.0.0.0", "localhost", "127.0.0.1", "[::]", "[::1]", "10.0.0.7", "other.example.com", "bad host", "a_b")
_PORTS = ("0", "9092", "9093", "19092", "70000", "-1", "", "port")
_PROTOCOLS = ("PLAINTEXT", "SSL", "SASL_PLAINTEXT", "SASL_SSL", "ssl", "TLS")
_WORDS = (
    "", "none", "required", "gzip", "LZ4", "delete", "compact", "classic", "consumer", "share", "streams", "range",
    "uniform", "simple", "PLAIN", "GSSAPI", "TLSv1.2", "*", "/data", "CreateTime", "upgrade", "RS256", "host:1", "3.6",
)  # fmt: skip


def mutate(source, configs):
    """One to three edits."""
    mutated = dict(configs)
    edits, weights = zip(*_EDITS, strict=True)
    for edit in source.choices(edits, weights, k=source.randint(1, 3)):
        edit(source, mutated)
    return mutated


@cache
def _list_keys():
    keys = {}
    for release in REGISTERING_RELEASES:
        keys |= definitions("broker", release).keys
    return [key for _, key in sorted(keys.items()) if key.name not in _STRUCTURE]


def _set_any_config(source, configs):
    key = source.choice(_list_keys())
    configs[key.name] = _draw_value(source, key)


def _set_list_config(source, configs):
    key = source.choice([key for key in _list_keys() if key.type is ConfigType.LIST])
    configs[key.name] = _draw_value(source, key)


def _override_for_listener(source, configs):
    key = source.choice([key for key in _list_keys() if key.name.startswith(("ssl.", "sasl.", "max.connection"))])
    configs[f"listener.name.{_draw_name(source, configs).lower()}.{key.name}"] = _draw_value(source, key)


def _draw_value(source, key):
    default = key.default_text or ""
    if source.random() < 0.05:
        return source.choice(["", f" {default} ", default.swapcase(), "many"])
    if key.type in (ConfigType.INT, ConfigType.LONG, ConfigType.SHORT):
        scaled = int(int(default or 1000) * 10 ** source.uniform(-2, 2))
        return str(source.choice([scaled, scaled, scaled, int(2 ** source.uniform(0, 33)), source.randint(-2, 2)]))
    if key.type is ConfigType.DOUBLE:
        return str(round(source.uniform(-0.5, 2), 2))
    if key.type is ConfigType.BOOLEAN:
        return source.choice(["true", "false", "TRUE", "yes"])
    if key.type is ConfigType.LIST:
        entries = source.choice([default, ",".join(source.sample(_WORDS, source.randint(1, 2)))])
        return source.choice([entries, _damage_list(source, entries)])
    if key.type is ConfigType.CLASS:
        return default
    return source.choice([default, source.choice(_WORDS)])


def _damage_list(source, text):
    entries = text.split(",")
    forms = [
        [*entries, ""], [*entries, ""], ["", *entries], [entries[0], "", *entries[1:]], [*entries, entries[0]],
        [f" {entry}" for entry in entries], entries[1:], entries[:-1], entries[::-1], [], [text.lower()],
    ]  # fmt: skip
    return ",".join(source.choice(forms))


def _damage_present_list(source, configs):
    lists = [*_STRUCTURE, "log.dirs", "log.dir", "sasl.enabled.mechanisms"]
    name = source.choice([name for name in lists if name in configs])
    configs[name] = _damage_list(source, configs[name])


def _remove_config(source, configs):
    configs.pop(source.choice([*_STRUCTURE, *configs]), None)


def _draw_name(source, configs):
    listed = re.findall(r"([\w-]+)://", configs.get("listeners", ""))
    return source.choice([*listed, *listed, *configs.get("controller.listener.names", "").split(","), "EXTRA", "SSL"])


def _edit_entry(source, configs, names, pattern, replacement):
    name = source.choice([name for name in names if name in configs] or names)
    entries = configs.get(name, "").split(",")
    index = source.randrange(len(entries))
    entries[index] = re.sub(pattern, replacement, entries[index], count=1)
    configs[name] = ",".join(entries)


def _change_host(source, configs):
    pattern = r"(?:(?<=//)|(?<=@)|^(?!.*[/@]))[^/@]*(?=:[^:/]*$)"
    _edit_entry(source, configs, (*_LISTENER_LISTS, *_QUORUM_LISTS), pattern, source.choice(_HOSTS))


def _change_port(source, configs):
    _edit_entry(source, configs, (*_LISTENER_LISTS, *_QUORUM_LISTS), r"\d+$", source.choice(_PORTS))


def _change_protocol(source, configs):
    _edit_entry(source, configs, ["listener.security.protocol.map"], r"\w+$", source.choice(_PROTOCOLS))


def _add_listener(source, configs):
    setting = source.choice(_LISTENER_LISTS)
    entry = f"{_draw_name(source, configs)}://{source.choice(_HOSTS[:8])}:{source.choice(_PORTS[:4])}"
    configs[setting] = ",".join(filter(None, [configs.get(setting), entry]))


def _advertise_listeners(source, configs):
    configs["advertised.listeners"] = source.choice(["", configs.get("listeners", "")])


def _name_a_listener(source, configs):
    settings = ["inter.broker.listener.name"] * 3 + ["controller.listener.names", "early.start.listeners"]
    name = _draw_name(source, configs)
    configs[source.choice([*settings, "control.plane.listener.name"])] = source.choice([name, name, name.lower()])


def _rename_listener(source, configs):
    old = _draw_name(source, configs)
    new = source.choice(["PLAINTEXT", "SSL", "Internal", "controller", "OTHER", "A.B"])
    for name in _STRUCTURE:
        if name in configs and old:
            configs[name] = re.sub(rf"(?<![\w:-]){re.escape(old)}(?![\w-])", new, configs[name])


def _set_inter_broker_protocol(source, configs):
    configs["security.inter.broker.protocol"] = source.choice(_PROTOCOLS)
    if source.random() < 0.7:
        configs.pop("inter.broker.listener.name", None)


def _change_identity(source, configs):
    name = source.choice(["process.roles", "node.id", "broker.id"])
    roles = ["broker", "controller", "controller,broker", "", "Broker"]
    configs[name] = source.choice(roles if name == "process.roles" else ["0", "1", "7", "-1", "1001"])


_EDITS = (
    (_set_any_config, 10), (_set_list_config, 2), (_override_for_listener, 1), (_damage_present_list, 4),
    (_remove_config, 1), (_change_host, 2), (_change_port, 1), (_change_protocol, 1), (_add_listener, 1),
    (_advertise_listeners, 1), (_name_a_listener, 2), (_rename_listener, 1), (_set_inter_broker_protocol, 0.5),
    (_change_identity, 1),
)  # fmt: skip
