"""Random edits of a node's configs. They know each config's name, type and default, but none of its limits."""

import re
from functools import cache

from kafkaproto.config.builtin import definitions
from kafkaproto.config.values import ConfigType
from kafkaproto.protocol.releases import REGISTERING_RELEASES

_LISTENER_LISTS = ("listeners", "advertised.listeners")
_QUORUM_LISTS = ("controller.quorum.voters", "controller.quorum.bootstrap.servers")
_TOPOLOGY_CONFIGS = (
    *_LISTENER_LISTS, *_QUORUM_LISTS, "process.roles", "node.id", "controller.listener.names",
    "listener.security.protocol.map", "inter.broker.listener.name",
)  # fmt: skip
_VALID_HOSTS = ("", "0.0.0.0", "localhost", "127.0.0.1", "[::]", "[::1]", "10.0.0.7", "other.example.com")
_HOSTS = (*_VALID_HOSTS, "bad host", "a_b")
_VALID_PORTS = ("0", "9092", "9093", "19092")
_PORTS = (*_VALID_PORTS, "70000", "-1", "", "port")
_PROTOCOLS = ("PLAINTEXT", "SSL", "SASL_PLAINTEXT", "SASL_SSL", "ssl", "TLS")
_STRING_VALUES = (
    "", "none", "required", "gzip", "LZ4", "delete", "compact", "classic", "consumer", "share", "streams", "range",
    "uniform", "simple", "PLAIN", "GSSAPI", "TLSv1.2", "*", "/data", "CreateTime", "upgrade", "RS256", "host:1", "3.6",
)  # fmt: skip


def mutate(rng, configs):
    """Return a copy of the configs with one to three random edits."""
    mutated = dict(configs)
    edits, weights = zip(*_EDITS, strict=True)
    for edit in rng.choices(edits, weights, k=rng.randint(1, 3)):
        edit(rng, mutated)
    return mutated


@cache
def _list_keys():
    keys = {}
    for release in REGISTERING_RELEASES:
        keys |= definitions("broker", release).keys
    return [key for _, key in sorted(keys.items()) if key.name not in _TOPOLOGY_CONFIGS]


def _set_any_config(rng, configs):
    key = rng.choice(_list_keys())
    configs[key.name] = _draw_value(rng, key)


def _set_list_config(rng, configs):
    key = rng.choice([key for key in _list_keys() if key.type is ConfigType.LIST])
    configs[key.name] = _draw_value(rng, key)


def _override_for_listener(rng, configs):
    key = rng.choice([key for key in _list_keys() if key.name.startswith(("ssl.", "sasl.", "max.connection"))])
    value = _draw_value(rng, key)
    listener = _draw_listener_name(rng, configs).lower()
    configs[f"listener.name.{listener}.{key.name}"] = value


def _draw_value(rng, key):
    default = key.default_text or ""
    if rng.random() < 0.05:
        return rng.choice(["", f" {default} ", default.swapcase(), "many"])
    if key.type in (ConfigType.INT, ConfigType.LONG, ConfigType.SHORT):
        # Usually within a factor of 100 of the default, otherwise of any magnitude or near zero.
        scaled = int(int(default or 1000) * 10 ** rng.uniform(-2, 2))
        return str(rng.choice([scaled, scaled, scaled, int(2 ** rng.uniform(0, 33)), rng.randint(-2, 2)]))
    if key.type is ConfigType.DOUBLE:
        return str(round(rng.uniform(-0.5, 2), 2))
    if key.type is ConfigType.BOOLEAN:
        return rng.choice(["true", "false", "TRUE", "yes"])
    if key.type is ConfigType.LIST:
        entries = rng.choice([default, ",".join(rng.sample(_STRING_VALUES, rng.randint(1, 2)))])
        return rng.choice([entries, _damage_list(rng, entries)])
    if key.type is ConfigType.CLASS:
        return default
    return rng.choice([default, rng.choice(_STRING_VALUES)])


def _damage_list(rng, text):
    entries = text.split(",")
    forms = [
        [*entries, ""],
        [*entries, ""],
        ["", *entries],
        [entries[0], "", *entries[1:]],
        [*entries, entries[0]],
        [f" {entry}" for entry in entries],
        entries[1:],
        entries[:-1],
        entries[::-1],
        [],
        [text.lower()],
    ]
    return ",".join(rng.choice(forms))


def _damage_present_list(rng, configs):
    lists = [*_TOPOLOGY_CONFIGS, "log.dirs", "log.dir", "sasl.enabled.mechanisms"]
    name = rng.choice([name for name in lists if name in configs])
    configs[name] = _damage_list(rng, configs[name])


def _remove_config(rng, configs):
    configs.pop(rng.choice([*_TOPOLOGY_CONFIGS, *configs]), None)


def _draw_listener_name(rng, configs):
    listener_names = re.findall(r"([\w-]+)://", configs.get("listeners", ""))
    return rng.choice(
        [*listener_names, *listener_names, *configs.get("controller.listener.names", "").split(","), "EXTRA", "SSL"]
    )


def _edit_entry(rng, configs, names, pattern, replacement):
    """Apply a regex substitution to one entry of one of the named list configs."""
    name = rng.choice([name for name in names if name in configs] or names)
    entries = configs.get(name, "").split(",")
    index = rng.randrange(len(entries))
    entries[index] = re.sub(pattern, replacement, entries[index], count=1)
    configs[name] = ",".join(entries)


def _change_host(rng, configs):
    # The host in NAME://host:port, id@host:port or host:port.
    pattern = r"(?:(?<=//)|(?<=@)|^(?!.*[/@]))[^/@]*(?=:[^:/]*$)"
    _edit_entry(rng, configs, (*_LISTENER_LISTS, *_QUORUM_LISTS), pattern, rng.choice(_HOSTS))


def _change_port(rng, configs):
    _edit_entry(rng, configs, (*_LISTENER_LISTS, *_QUORUM_LISTS), r"\d+$", rng.choice(_PORTS))


def _change_protocol(rng, configs):
    _edit_entry(rng, configs, ["listener.security.protocol.map"], r"\w+$", rng.choice(_PROTOCOLS))


def _add_listener(rng, configs):
    setting = rng.choice(_LISTENER_LISTS)
    entry = f"{_draw_listener_name(rng, configs)}://{rng.choice(_VALID_HOSTS)}:{rng.choice(_VALID_PORTS)}"
    configs[setting] = ",".join(filter(None, [configs.get(setting), entry]))


def _advertise_listeners(rng, configs):
    configs["advertised.listeners"] = rng.choice(["", configs.get("listeners", "")])


def _name_a_listener(rng, configs):
    settings = ["inter.broker.listener.name"] * 3 + ["controller.listener.names", "early.start.listeners"]
    name = _draw_listener_name(rng, configs)
    configs[rng.choice([*settings, "control.plane.listener.name"])] = rng.choice([name, name, name.lower()])


def _rename_listener(rng, configs):
    old_name = _draw_listener_name(rng, configs)
    new_name = rng.choice(["PLAINTEXT", "SSL", "Internal", "controller", "OTHER", "A.B"])
    for name in _TOPOLOGY_CONFIGS:
        if name in configs and old_name:
            # Match whole names only, and not the protocol after the colon in NAME:PROTOCOL.
            configs[name] = re.sub(rf"(?<![\w:-]){re.escape(old_name)}(?![\w-])", new_name, configs[name])


def _set_inter_broker_protocol(rng, configs):
    configs["security.inter.broker.protocol"] = rng.choice(_PROTOCOLS)
    if rng.random() < 0.7:
        configs.pop("inter.broker.listener.name", None)


def _change_identity(rng, configs):
    name = rng.choice(["process.roles", "node.id", "broker.id"])
    roles = ["broker", "controller", "controller,broker", "", "Broker"]
    configs[name] = rng.choice(roles if name == "process.roles" else ["0", "1", "7", "-1", "1001"])


# Each edit with its relative frequency.
_EDITS = (
    (_set_any_config, 10),
    (_set_list_config, 2),
    (_override_for_listener, 1),
    (_damage_present_list, 4),
    (_remove_config, 1),
    (_change_host, 2),
    (_change_port, 1),
    (_change_protocol, 1),
    (_add_listener, 1),
    (_advertise_listeners, 1),
    (_name_a_listener, 2),
    (_rename_listener, 1),
    (_set_inter_broker_protocol, 0.5),
    (_change_identity, 1),
)
