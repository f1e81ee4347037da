"""The directory for the files of the web process. Only commands write it; see `settings.RUN`."""

import os
import secrets
from pathlib import Path


def prepare(run: Path, secret_key_file: Path) -> None:
    """Create the directory, which only its owner can open, and a secret key. Existing ones are kept."""
    run.mkdir(mode=0o700, parents=True, exist_ok=True)
    if not secret_key_file.exists():
        _write_once(secret_key_file, secrets.token_urlsafe(48) + "\n")


def remember_origin(run: Path, origin: str) -> None:
    """Keep the address at which links begin, for later links."""
    (run / "origin").write_text(origin)


def origin(run: Path) -> str:
    """The address at which the links of this run begin; '' if there are none yet."""
    try:
        return (run / "origin").read_text()
    except FileNotFoundError:
        return ""


def _write_once(path: Path, text: str) -> None:
    """Two commands that start together end with one and the same file, never with half of one."""
    draft = path.with_name(f"{path.name}.{os.getpid()}")
    descriptor = os.open(draft, os.O_WRONLY | os.O_CREAT | os.O_EXCL, 0o600)
    try:
        with open(descriptor, "w") as file:
            file.write(text)
        os.link(draft, path)
    except FileExistsError:
        pass
    finally:
        draft.unlink()
