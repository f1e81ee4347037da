"""Rename the secret files of the Connect form of f0c7a7e5."""

import contextlib
import hashlib
import os
import re
from pathlib import Path

from zkbridge import files

# The Connect form of f0c7a7e5 named a secret file after its cluster. A suffix such as 20260131 is a user's date.
_FORM_SECRET = re.compile(r'(?<=_file = ")[\w.-]+-(?!20\d{6})[0-9a-f]{8}\.secret(?=")')


def rename_form_secrets(file: Path) -> None:
    """Give the secret files in the Connect form's ``file`` the names by which the form now knows its own."""
    with contextlib.suppress(OSError, UnicodeDecodeError):  # The old names work too, but the form cannot change them.
        text = file.read_bytes().decode()
        old_names = set(_FORM_SECRET.findall(text))
        for old_name in old_names:
            name = _derive_name(old_name)
            files.write_file(file.with_name(name), file.with_name(old_name).read_bytes())
            text = text.replace(f'"{old_name}"', f'"{name}"')
        if old_names:
            files.write_file(file.resolve(), text.encode())
        for old_name in old_names:
            file.with_name(old_name).unlink()


def follow_renaming(path: str) -> str:
    """Return where a secret file is now, given the path that an earlier release has recorded."""
    directory, name = os.path.split(path)
    renamed = os.path.join(directory, _derive_name(name))
    return renamed if os.path.exists(renamed) else path


def _derive_name(old_name: str) -> str:
    return f"form-{hashlib.sha256(old_name.encode()).hexdigest()[:16]}.secret"
