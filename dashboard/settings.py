"""Django settings."""

from __future__ import annotations

import hashlib
import importlib.util
import json
import logging
import os
import re
import secrets
import sys
from collections.abc import Mapping
from datetime import UTC, datetime
from ipaddress import ip_address
from pathlib import Path
from typing import Any
from urllib.parse import SplitResult, parse_qsl, unquote, urlsplit

from csp.constants import NONE, SELF
from django.core.exceptions import ImproperlyConfigured

from dashboard import addresses, clusters

# Which database: SQLite beside the secret key, or what DATABASE_URL names. No value of it is ever repeated.

OPTIONS = (
    "application_name",
    "connect_timeout",
    "sslcert",
    "sslkey",
    "sslmode",
    "sslrootcert",
    "target_session_attrs",
)
"""Options after the '?' of a URL, besides ``host``, which is the folder of a Unix socket."""

PROMPT = {"connect_timeout": "5", "tcp_user_timeout": "5000", "keepalives_idle": "5", "keepalives_interval": "2"}
"""If the host of the database is gone, its connections end after some seconds. By default, they would keep all requests
waiting for a quarter of an hour, also when another host already answers at the same address."""

FORMS = "postgres://user@host:5432/name or sqlite:////folder/file"


class BadValue(ValueError):
    """Raised if a variable of the environment is not valid. The text names it."""


def database(environ: Mapping[str, str], run: Path) -> dict[str, Any]:
    """Django's settings of it. Raise `BadValue`.

    DATABASE_URL                     sqlite:////folder/file or postgres://user:password@host:port/name?sslmode=…
    ZOOSCOPE_DATABASE_PASSWORD_FILE  file that holds the password, which need not stand in DATABASE_URL then
    """
    url = environ.get("DATABASE_URL", "").strip()
    if not url:
        return _sqlite(run / "zooscope.sqlite3")
    try:
        parts = urlsplit(url)
        port = parts.port
    except ValueError:
        raise BadValue(f"DATABASE_URL is not valid. It must be {FORMS}.") from None
    if parts.scheme == "sqlite":
        path = unquote(parts.path)[1:]
        if parts.netloc or parts.query or not path.startswith("/"):
            raise BadValue("DATABASE_URL must have the full path of a file, as in sqlite:////folder/file.")
        return _sqlite(Path(path))
    if parts.scheme not in ("postgres", "postgresql"):
        raise BadValue(f"DATABASE_URL must be {FORMS}.")
    return _postgres(parts, port, environ.get("ZOOSCOPE_DATABASE_PASSWORD_FILE", "").strip())


def _sqlite(path: Path) -> dict[str, Any]:
    """Readers never wait for the writer, and a writer takes its lock at once rather than half-way through."""
    return {
        "ENGINE": "django.db.backends.sqlite3",
        "NAME": path,
        "CONN_MAX_AGE": None,
        "OPTIONS": {
            "timeout": 10,
            "transaction_mode": "IMMEDIATE",
            "init_command": "PRAGMA journal_mode=WAL; PRAGMA synchronous=NORMAL; PRAGMA foreign_keys=ON;",
        },
    }


def _postgres(parts: SplitResult, port: int | None, password_file: str) -> dict[str, Any]:
    if None in (importlib.util.find_spec("psycopg"), importlib.util.find_spec("psycopg_pool")):
        raise BadValue("DATABASE_URL names PostgreSQL, which needs packages: pip install 'zooscope[postgres]'.")
    name = unquote(parts.path).removeprefix("/")
    if not name or "/" in name:
        raise BadValue(f"DATABASE_URL must name one database, as in {FORMS}.")
    password = unquote(parts.password or "")
    if password_file:
        password = _password("ZOOSCOPE_DATABASE_PASSWORD_FILE", password_file)
    options = dict(parse_qsl(parts.query, keep_blank_values=True))
    host = options.pop("host", "") or unquote(parts.hostname or "")
    for unknown in options.keys() - set(OPTIONS):
        raise BadValue(f"DATABASE_URL has the unknown option {unknown[:40]!r}. Known are: host, {', '.join(OPTIONS)}.")
    return {
        "ENGINE": "django.db.backends.postgresql",
        "NAME": name,
        "USER": unquote(parts.username or ""),
        "PASSWORD": password,
        "HOST": host,
        "PORT": str(port or ""),
        # A connection is looked at before it is used again: a database that was started anew is no error.
        "CONN_HEALTH_CHECKS": True,
        "OPTIONS": {"application_name": "zooscope", **PROMPT, **options},
    }


def _password(name: str, file: str) -> str:
    """The only line of ``file``, which the variable ``name`` names."""
    try:
        found = Path(file).read_text().rstrip("\r\n")
    except (OSError, UnicodeDecodeError) as error:
        words = getattr(error, "strerror", None) or "it is not text"
        raise BadValue(f"{name} cannot be read: {words}.") from None
    if not found.strip() or "\n" in found:
        raise BadValue(f"{name} must have exactly one line, the password.")
    return found


BASE_DIR = Path(__file__).resolve().parent.parent
"""The folder of ``manage.py``: a checkout, or the folder ``zooscope`` of an installed wheel."""


def _text(name: str, default: str, most: int) -> str:
    value = os.environ.get(name, "").strip() or default
    if len(value) > most or not value.isprintable():
        raise ImproperlyConfigured(f"{name} must be at most {most} printable characters.")
    return value


def _path(name: str, default: Path) -> Path:
    value = os.environ.get(name, "")
    if not value:
        return default
    if "\0" in value or not Path(value).is_absolute():
        raise ImproperlyConfigured(f"{name} must be an absolute path, not {value!r}.")
    return Path(value)


def _number(name: str, default: int) -> int:
    text = os.environ.get(name, "").strip()
    if not text:
        return default
    if not re.fullmatch("[0-9]{1,15}", text) or not int(text):
        raise ImproperlyConfigured(f"{name} must be a positive number, not {text!r}.")
    return int(text)


def _choice(name: str, default: str, choices: tuple[str, ...]) -> str:
    value = os.environ.get(name, "") or default
    if value not in choices:
        raise ImproperlyConfigured(f"{name} must be one of {', '.join(choices)}, not {value!r}.")
    return value


def _origin(text: str) -> str:
    """The origin as browsers spell it, and as it is compared: without the usual port. '' if ``text`` is none."""
    try:
        parts = urlsplit(text)
        sound = parts.scheme in ("http", "https") and parts.hostname and (parts.port is None or parts.port > 0)
    except ValueError:
        return ""
    if not sound or text.lower() != f"{parts.scheme}://{parts.netloc}".lower() or set(text) & set("@* \t"):
        return ""
    return text.lower().removesuffix({"http": ":80", "https": ":443"}[parts.scheme])


def _origins(name: str) -> list[str]:
    listed = os.environ.get(name, "")
    found = {text.strip(): _origin(text.strip()) for text in listed.split(",")} if listed else {}
    for text, origin in found.items():
        if not origin:
            raise ImproperlyConfigured(
                f"{name} must be a list of full origins such as https://zoo.example:8443, separated by "
                f"commas. {text!r} is not a full origin."
            )
    return list(found.values())


def _url(name: str) -> tuple[str, str]:
    """The origin and the path of an address, such as 'https://tools.example' and '/zooscope'; '' and '' if it is not
    set."""
    text = os.environ.get(name, "").strip()
    if not text:
        return "", ""
    found = re.fullmatch(r"(\w+://[^/]+)((?:/(?!\.+(?:/|$))[\w.~-]+)*)/?", text, re.ASCII)
    origin = _origin(found[1]) if found else ""
    if not found or not origin:
        raise ImproperlyConfigured(
            f"{name} must be the full address at which people open Zooscope, such as "
            f"https://tools.example/zooscope/. {text!r} is not a full address."
        )
    return origin, found[2]


def _sign_out(name: str) -> str:
    """An address on this host or elsewhere; '' if it is not set."""
    value = os.environ.get(name, "").strip()
    if value and not re.fullmatch(r"(https?://[^/\s]+)?/[!-~]*", value):
        raise ImproperlyConfigured(f"{name} must be an address such as /oauth2/sign_out, not {value!r}.")
    return value


def _proxies(name: str) -> tuple[addresses.Network, ...]:
    try:
        return addresses.networks(os.environ.get(name, ""))
    except ValueError as error:
        raise ImproperlyConfigured(
            f"{name} must be a list of addresses or networks such as 10.0.0.0/8: {error}."
        ) from None


def _header(name: str, default: str) -> str:
    """The name of a header; '' if there is none."""
    value = os.environ.get(name, "").strip() or default
    if not re.fullmatch("[A-Za-z0-9-]*", value):
        raise ImproperlyConfigured(f"{name} must be the name of a header, such as X-Forwarded-User, not {value!r}.")
    return value


def _roles(name: str) -> dict[str, str]:
    """The role that each group of the identity provider gives."""
    found = {}
    for part in filter(None, map(str.strip, os.environ.get(name, "").split(","))):
        group, _, role = map(str.strip, part.rpartition("="))
        if not group or role not in ("viewer", "operator", "admin"):
            raise ImproperlyConfigured(
                f"{name} must say which role each group gives: viewer, operator or admin, as in "
                f"'zk-admins=admin, staff=viewer'. {part!r} does not."
            )
        found[group] = role
    return found


def _password_of(name: str) -> str:
    """The password in the file that this variable names; '' if it is not set."""
    file = os.environ.get(name, "").strip()
    try:
        return _password(name, file) if file else ""
    except BadValue as error:
        raise ImproperlyConfigured(str(error)) from None


def _openid() -> dict[str, Any]:
    """The OpenID Connect provider, as allauth wants it; empty if there is none."""
    issuer = _text("ZOOSCOPE_OIDC_ISSUER", "", 300)
    if not issuer:
        return {}
    if not _origin("/".join(issuer.split("/")[:3])):
        raise ImproperlyConfigured(f"ZOOSCOPE_OIDC_ISSUER must be a full address, not {issuer!r}.")
    secret = _password_of("ZOOSCOPE_OIDC_CLIENT_SECRET_FILE")
    if not (URL and ROLES and secret):
        raise ImproperlyConfigured(
            "ZOOSCOPE_OIDC_ISSUER also needs ZOOSCOPE_URL, ZOOSCOPE_GROUP_ROLES, the groups that may "
            "use Zooscope, and ZOOSCOPE_OIDC_CLIENT_SECRET_FILE."
        )
    if importlib.util.find_spec("allauth") is None:
        raise ImproperlyConfigured("ZOOSCOPE_OIDC_ISSUER needs packages: pip install 'zooscope[sso]'.")
    return {
        # It is stored with each person. At another provider, somebody else can have the same number.
        "provider_id": hashlib.sha256(issuer.encode()).hexdigest()[:16],
        "name": _text("ZOOSCOPE_OIDC_NAME", "your company", 60),
        "client_id": _text("ZOOSCOPE_OIDC_CLIENT_ID", "zooscope", 200),
        "secret": secret,
        "settings": {"server_url": issuer},
    }


def _is_loopback(host: str) -> bool:
    try:
        return ip_address(host).is_loopback
    except ValueError:
        return host == "localhost" or host.endswith(".localhost")


def _secret(path: Path) -> str:
    """The key in ``path``. Without one Django itself refuses to serve, unless nothing was configured at all."""
    try:
        key = path.read_text().strip()
    except FileNotFoundError:
        configured = "ZOOSCOPE_STATE_DIR" in os.environ or "ZOOSCOPE_SECRET_KEY_FILE" in os.environ
        return "" if configured else secrets.token_urlsafe(48)
    except (OSError, UnicodeDecodeError) as error:
        raise ImproperlyConfigured(f"The secret key in {path} cannot be read: {error}.") from error
    if len(key) < 40:
        raise ImproperlyConfigured(
            f"The secret key in {path} is too short. Delete the file, and Zooscope creates a new one."
        )
    return key


def _home() -> Path:
    """``.run`` in a checkout; of an installed Zooscope where the system keeps what programs store for their user."""
    if (BASE_DIR / "pyproject.toml").exists():
        return BASE_DIR / ".run"
    if sys.platform == "darwin":
        return Path.home() / "Library/Application Support/zooscope"
    return Path(os.environ.get("XDG_DATA_HOME") or Path.home() / ".local/share") / "zooscope"


# Where things are
HOME = Path(os.environ.get("ZOOSCOPE_HOME") or _home()).absolute()
RUN = _path("ZOOSCOPE_STATE_DIR", HOME)
SECRET_KEY_FILE = _path("ZOOSCOPE_SECRET_KEY_FILE", RUN / "secret-key")
try:
    CLUSTERS = clusters.load(
        os.environ, _text("ZOOSCOPE_NAME", "zookeeper", 60), _path("ZOOSCOPE_BRIDGE_SOCKET", RUN / "bridge.sock"), RUN
    )
except clusters.BadConfig as error:
    raise ImproperlyConfigured(str(error)) from None
_ORIGIN, PREFIX = _url("ZOOSCOPE_URL")
"""The path of each address of Zooscope begins with PREFIX. `dashboard.asgi` adds it where a proxy has removed it."""
URL = _ORIGIN + PREFIX
ORIGINS = list(dict.fromkeys(filter(None, [_ORIGIN, *_origins("ZOOSCOPE_ORIGINS")])))
ORIGINS = ORIGINS or ["http://127.0.0.1:8000", "http://localhost:8000"]
PROXIES = _proxies("ZOOSCOPE_TRUSTED_PROXIES")

# Single sign-on
REMOTE_USER = _header("ZOOSCOPE_AUTH_PROXY_USER_HEADER", "")
REMOTE_GROUPS = _header("ZOOSCOPE_AUTH_PROXY_GROUPS_HEADER", "X-Forwarded-Groups")
ROLES = _roles("ZOOSCOPE_GROUP_ROLES")
SIGN_OUT = _sign_out("ZOOSCOPE_SIGN_OUT_URL")
REMOTE_PASSWORD = _password_of("ZOOSCOPE_AUTH_PROXY_PASSWORD_FILE")
if REMOTE_USER and not (PROXIES and ROLES and REMOTE_PASSWORD):
    raise ImproperlyConfigured(
        "ZOOSCOPE_AUTH_PROXY_USER_HEADER also needs ZOOSCOPE_TRUSTED_PROXIES, "
        "ZOOSCOPE_AUTH_PROXY_PASSWORD_FILE, and ZOOSCOPE_GROUP_ROLES, the groups that may use "
        "Zooscope."
    )
OIDC = _openid()
OIDC_NAME = OIDC.get("name", "")
OIDC_GROUPS = _text("ZOOSCOPE_OIDC_GROUPS_CLAIM", "groups", 60)

# Django
DEBUG = False
SECRET_KEY = _secret(SECRET_KEY_FILE)
ROOT_URLCONF = "dashboard.urls"
ASGI_APPLICATION = "dashboard.asgi.application"
DEFAULT_AUTO_FIELD = "django.db.models.BigAutoField"
INSTALLED_APPS = [
    "django.contrib.contenttypes",
    "django.contrib.auth",
    "django.contrib.sessions",
    "csp",
    "channels",
    "dashboard",
]
if OIDC:
    INSTALLED_APPS += [
        "allauth",
        "allauth.account",
        "allauth.socialaccount",
        "allauth.socialaccount.providers.openid_connect",
    ]
    SOCIALACCOUNT_ADAPTER = "dashboard.accounts.openid.Adapter"
    SOCIALACCOUNT_LOGIN_ON_GET = True
    SOCIALACCOUNT_PROVIDERS = {"openid_connect": {"OAUTH_PKCE_ENABLED": True, "APPS": [OIDC]}}
MIDDLEWARE = [
    "dashboard.middleware.Security",
    "dashboard.middleware.ContentSecurityPolicy",
    "dashboard.middleware.headers",
    "dashboard.middleware.health",
    "dashboard.middleware.Common",
    "dashboard.middleware.verbs",
    "dashboard.middleware.bodies",
    "dashboard.middleware.Session",
    "dashboard.middleware.Csrf",
    "dashboard.middleware.Authentication",
    *(["dashboard.middleware.remote_user"] if REMOTE_USER else []),
    *(["allauth.account.middleware.AccountMiddleware"] if OIDC else []),
]
TEMPLATES = [
    {
        "BACKEND": "django.template.backends.django.DjangoTemplates",
        "DIRS": [BASE_DIR / "templates"],
        "OPTIONS": {"context_processors": ["dashboard.clusters.places"]},
    }
]
CHANNEL_LAYERS = {"default": {"BACKEND": "channels.layers.InMemoryChannelLayer"}}
LANGUAGE_CODE = "en"
USE_I18N = False
USE_TZ = True
TIME_ZONE = "UTC"
APPEND_SLASH = False

try:
    DATABASES = {"default": database(os.environ, RUN)}
except BadValue as error:
    raise ImproperlyConfigured(str(error)) from None

# Who is asking. Two demos on one host share a cookie jar (ports do not divide it), so names tell them apart.
_MARK = hashlib.sha256((URL or str(RUN)).encode()).hexdigest()[:8]
FAR_ORIGINS = [origin for origin in ORIGINS if not _is_loopback(urlsplit(origin).hostname or "")]
# Many proxies send the address at which they reach this process as the host. Often it is on this machine.
ALLOWED_HOSTS = sorted({"127.0.0.1", "localhost", *(urlsplit(origin).hostname or "" for origin in ORIGINS)})
ALLOWED_HOSTS = [f"[{host}]" if ":" in host else host for host in ALLOWED_HOSTS]
CSRF_TRUSTED_ORIGINS = ORIGINS
SECURE_COOKIES = any(origin.startswith("https:") for origin in ORIGINS) and all(
    origin.startswith("https:") for origin in FAR_ORIGINS
)
SESSION_COOKIE_NAME = f"zooscope_{_MARK}"
DEVICE_COOKIE_NAME = f"zooscope_device_{_MARK}"
COOKIE_PATH = PREFIX or "/"
SESSION_COOKIE_PATH = COOKIE_PATH
SESSION_COOKIE_AGE = 12 * 3600
SESSION_ENGINE = "dashboard.accounts.viewers"
AUTHENTICATION_BACKENDS = [
    "django.contrib.auth.backends.ModelBackend",
    "dashboard.accounts.viewers.Backend",
    *(["dashboard.accounts.sign_on.Backend"] if REMOTE_USER else []),
    *(["dashboard.accounts.sign_on.ByOpenId"] if OIDC else []),
]
SESSION_COOKIE_HTTPONLY = True
SESSION_COOKIE_SAMESITE = "Lax"
SESSION_COOKIE_SECURE = SECURE_COOKIES
AUTH_PASSWORD_VALIDATORS = [
    {"NAME": f"django.contrib.auth.password_validation.{name}", "OPTIONS": options}
    for name, options in (
        ("UserAttributeSimilarityValidator", {}),
        ("MinimumLengthValidator", {"min_length": 10}),
        ("CommonPasswordValidator", {}),
        ("NumericPasswordValidator", {}),
    )
]
CSRF_COOKIE_NAME = f"zooscope_csrf_{_MARK}"
CSRF_COOKIE_PATH = COOKIE_PATH
CSRF_COOKIE_HTTPONLY = True
CSRF_COOKIE_SAMESITE = "Lax"
CSRF_COOKIE_SECURE = SECURE_COOKIES
CSRF_FAILURE_VIEW = "dashboard.errors.csrf_failure"

# What a page may do
CONTENT_SECURITY_POLICY = {
    "DIRECTIVES": {
        "default-src": [SELF],
        # Older Safari does not read 'self' as covering ws://.
        "connect-src": [SELF, *(origin.replace("http", "ws", 1) for origin in ORIGINS)],
        "img-src": [SELF, "data:"],
        "object-src": [NONE],
        "base-uri": [NONE],
        "form-action": [SELF],
        "frame-ancestors": [NONE],
    }
}
SECURE_CONTENT_TYPE_NOSNIFF = True
SECURE_REFERRER_POLICY = "same-origin"
SECURE_CROSS_ORIGIN_OPENER_POLICY = "same-origin"

# Bodies of requests. Django holds none that is larger than the largest, and the middleware none than its address takes.
MAX_BODY = 65_536
MAX_BODIES = {
    # 1 MB of data takes 2.1 MB in hex.
    "/api/znodes": 2_500_000,
    "/api/decode": 2_500_000,
}
UPLOADS = frozenset({"/api/jobs/import", "/api/jobs/compare-file"})
"""Addresses with a file as the body, which is written to the disk."""
MAX_UPLOAD = _number("ZOOSCOPE_MAX_UPLOAD_BYTES", 1_000_000_000)
DATA_UPLOAD_MAX_MEMORY_SIZE = max(MAX_BODY, *MAX_BODIES.values())

# The front end: vite writes it to static/dist with a hash in each name below assets/.
STATIC_URL = f"{PREFIX}/static/"
STATIC_ROOT = BASE_DIR / "static" / "dist"

LOGGING = {
    "version": 1,
    "disable_existing_loggers": False,
    "filters": {"mask": {"()": "dashboard.settings.MaskTokens"}},
    "formatters": {
        "text": {"format": "%(asctime)s %(levelname)s %(name)s: %(message)s"},
        "json": {"()": "dashboard.settings.JsonLines"},
    },
    "handlers": {
        "terminal": {
            "class": "logging.StreamHandler",
            "formatter": _choice("ZOOSCOPE_LOG_FORMAT", "text", ("text", "json")),
            "filters": ["mask"],
        }
    },
    "root": {
        "handlers": ["terminal"],
        "level": _choice("ZOOSCOPE_LOG_LEVEL", "INFO", ("DEBUG", "INFO", "WARNING", "ERROR")),
    },
    "loggers": {
        "django": {"handlers": [], "propagate": True},
        # Names a setting of Django's. `dashboard.errors` names ours.
        "django.security.DisallowedHost": {"level": "CRITICAL"},
    },
}


_TOKEN = re.compile(r"(/(?:enter|join)/|\bzs_)[^\s?#'\"<>]+")


class MaskTokens(logging.Filter):
    """Removes tokens from addresses like ``/enter/…`` and ``/join/…``, the tokens of scripts from everything, and the
    tracebacks of refused requests."""

    def filter(self, record: logging.LogRecord) -> bool:
        if record.name.startswith("django.security"):
            record.exc_info = None  # refused by design: where in the code tells nobody anything
        line = record.getMessage()
        masked = _TOKEN.sub(r"\1…", line)
        if masked != line:
            record.msg, record.args = masked, None
        return True


class JsonLines(logging.Formatter):
    """Makes a JSON object on one line of each record, for programs that collect logs."""

    def format(self, record: logging.LogRecord) -> str:
        at = datetime.fromtimestamp(record.created, UTC).isoformat(timespec="milliseconds")
        line = {"time": at, "level": record.levelname, "logger": record.name, "message": record.getMessage()}
        if record.exc_info:
            line["exception"] = self.formatException(record.exc_info)
        return json.dumps(line)
