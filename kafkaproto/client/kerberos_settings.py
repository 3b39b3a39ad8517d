"""Builds GSSAPI credentials from the options of Java's ``Krb5LoginModule``, and from ``KAFKA_OPTS``."""

from __future__ import annotations

import os
import re
import sys
from collections.abc import Mapping
from pathlib import Path

from kafkaproto.client.credential_cache import CredentialCache
from kafkaproto.client.kerberos import KerberosCredentials
from kafkaproto.config.values import ConfigError
from kafkaproto.errors import describe_missing_extra
from kafkaproto.security.jaas import SETTING as JAAS
from kafkaproto.security.krb5_config import Krb5Config
from kafkaproto.security.store_files import get_setting
from kafkaproto.security.system_properties import read_system_properties

_SERVICE_NAME = "sasl.kerberos.service.name"
_CONFIG_PROPERTY = "java.security.krb5.conf"
_UNSUPPORTED_PROPERTIES = ("java.security.krb5.kdc", "java.security.krb5.realm")


def build_kerberos_credentials(settings: Mapping[str, str], options: Mapping[str, str]) -> KerberosCredentials:
    """Build the credentials for these settings and JAAS options, without asking the KDC. Raises ``ConfigError``."""
    properties = read_system_properties()
    service_name = _read_service_name(settings, options)
    uses_cache = _read_switch(options, "useTicketCache", path_option="ticketCache")
    uses_keytab = _read_switch(options, "useKeyTab", path_option="keyTab")
    if not uses_cache and not uses_keytab:
        raise ConfigError(JAAS, "must have useKeyTab=true or useTicketCache=true; Kerberos passwords are not supported")
    principal = properties.get("sun.security.krb5.principal") or _read_name(options, "principal")
    if not principal and not uses_cache:
        raise ConfigError(JAAS, "must have principal= for the keytab")

    config = _read_krb5_config(properties)
    ticket_cache = ""
    if uses_cache:
        ticket_cache = _read_name(options, "ticketCache") or _find_default_cache()
    keytab = ""
    if uses_keytab:
        keytab = _read_name(options, "keyTab") or config.default_keytab or str(Path.home() / "krb5.keytab")

    try:
        from kafkaproto.client.kerberos_tickets import HAS_CREDENTIAL_STORES, TicketSource
    except ModuleNotFoundError as error:
        raise ConfigError("sasl.mechanism", f"GSSAPI: {describe_missing_extra('kerberos', error)}") from None
    except (ImportError, OSError) as error:
        raise ConfigError("sasl.mechanism", f"GSSAPI: the system's Kerberos library can't be loaded: {error}") from None
    if not HAS_CREDENTIAL_STORES:
        raise ConfigError("sasl.mechanism", "GSSAPI: the package gssapi must be built with MIT Kerberos")

    if properties.get(_CONFIG_PROPERTY):
        # The library takes its file only from the environment, so it applies to the whole process, as in Java.
        # ``os.environ`` stays unchanged, since the commands that ``apply`` starts may use Kerberos for SSH.
        os.putenv("KRB5_CONFIG", config.location)
    source = TicketSource(principal, _remove_file_prefix(ticket_cache), _remove_file_prefix(keytab), config)
    _, _, realm = principal.partition("@")
    return KerberosCredentials(service_name, realm, CredentialCache(source), config)


def _read_service_name(settings: Mapping[str, str], options: Mapping[str, str]) -> str:
    from_setting = get_setting(settings, _SERVICE_NAME)
    from_option = options.get("serviceName", "")
    if from_setting and from_option and from_setting != from_option:
        raise ConfigError(_SERVICE_NAME, "differs from the JAAS option serviceName")
    name = from_setting or from_option
    if not name or not name.isprintable() or re.search("[/@]", name):
        raise ConfigError(_SERVICE_NAME, "must be the first part of the nodes' principals, such as kafka")
    return name


def _read_switch(options: Mapping[str, str], name: str, path_option: str) -> bool:
    is_enabled = options.get(name, "").lower() == "true"
    if path_option in options and not is_enabled:
        raise ConfigError(JAAS, f"has {path_option}, which requires {name}=true")
    return is_enabled


def _read_name(options: Mapping[str, str], option: str) -> str:
    """Read a path or a principal. In JAAS, a single backslash can produce a control character."""
    name = options.get(option, "")
    if not name.isprintable():
        raise ConfigError(JAAS, f"{option} has an unprintable character")
    return name


def _read_krb5_config(properties: Mapping[str, str]) -> Krb5Config:
    for name in _UNSUPPORTED_PROPERTIES:
        if name in properties:
            raise ConfigError("KAFKA_OPTS", f"{name} is not supported; name a krb5.conf with {_CONFIG_PROPERTY}")

    if not properties.get(_CONFIG_PROPERTY):
        return Krb5Config.read(os.environ.get("KRB5_CONFIG") or "/etc/krb5.conf")
    path = Path(properties[_CONFIG_PROPERTY])
    try:
        # The library would skip a file that it can't read.
        path.read_bytes()
    except OSError as error:
        raise ConfigError("KAFKA_OPTS", f"{_CONFIG_PROPERTY}: {path}: {error.strerror}") from None
    return Krb5Config.read(str(path.absolute()))


def _find_default_cache() -> str:
    """Return the ticket cache that Java would read."""
    if sys.platform == "win32":
        default = str(Path.home() / f"krb5cc_{os.getlogin()}")
    else:
        default = f"/tmp/krb5cc_{os.getuid()}"
    return os.environ.get("KRB5CCNAME") or default


def _remove_file_prefix(location: str) -> str:
    return re.sub("^FILE:", "", location, flags=re.IGNORECASE)
