"""Reads secrets from files and environment variables. They are only sent to servers that ask for them."""

from __future__ import annotations

from collections.abc import Mapping
from pathlib import Path

LARGEST = 65_536


class BadSetting(ValueError):
    """Raised if the file or variable in the setting ``key`` ('digest_file', 'tls.ca' …) cannot be used. ``words``
    say why, and never have a secret."""

    def __init__(self, key: str, words: str) -> None:
        super().__init__(f"{key}: {words}")
        self.key, self.words = key, words


def content(key: str, path: str) -> str:
    """The text of a file. Raise `BadSetting`."""
    try:
        with Path(path).open("rb") as file:
            found = file.read(LARGEST + 1)
        if len(found) > LARGEST:
            raise BadSetting(key, f"{path} is larger than {LARGEST} bytes.")
        return found.decode()
    except OSError as error:
        raise BadSetting(key, f"{path} cannot be read: {error.strerror or error}.") from None
    except (UnicodeDecodeError, ValueError) as error:
        if isinstance(error, BadSetting):
            raise
        raise BadSetting(key, f"{path} is not UTF-8 text.") from None


def secret(key: str, path: str) -> str:
    """The only line of a file. Raise `BadSetting`."""
    return _one_line(key, content(key, path), path)


def variable(key: str, name: str, environ: Mapping[str, str]) -> str:
    """The value of an environment variable. Raise `BadSetting`."""
    if name not in environ:
        raise BadSetting(key, f"the environment variable {name} is not set.")
    return _one_line(key, environ[name], f"the environment variable {name}")


def _one_line(key: str, text: str, where: str) -> str:
    found = text.rstrip("\r\n")
    if not found or "\n" in found or "\0" in found:
        raise BadSetting(key, f"{where} must contain exactly one line, the secret.")
    return found
