"""The files of the page, answered before Django. When a class of 300 joins, most requests are for them, and Django
would need four times as much of the processor for each."""

from __future__ import annotations

from collections.abc import Awaitable, Callable
from pathlib import Path
from typing import Any

import ninja
from whitenoise import WhiteNoise

HEADERS = [(b"x-content-type-options", b"nosniff"), (b"content-security-policy", b"default-src 'none'; sandbox")]
"""For all files. The policy counts only if somebody opens one as a page."""

ASKED = {b"if-none-match", b"if-modified-since", b"range", b"accept-encoding"}
"""Headers of requests that WhiteNoise knows."""

SWAGGER_DIRECTORY = Path(ninja.__file__).parent / "static" / "ninja"
SWAGGER_FILES = ("swagger-ui-bundle.js", "swagger-ui.css")


class StaticFiles:
    """Answers requests for the files in ``folder``, and leaves all others to ``application``. ``prefix``: where their
    addresses begin. Browsers keep those with a hash in their name for ever."""

    def __init__(self, application: Callable[..., Awaitable[None]], folder: Path, prefix: str) -> None:
        self._application = application
        hashed = rf"^{prefix}assets/.+-[\w-]{{8,}}\.\w+$"
        noise = WhiteNoise(None, folder, prefix, allow_all_origins=False, immutable_file_test=hashed)
        # The directory also holds Redoc and several megabytes of source maps, which are not served.
        swagger = WhiteNoise(None, SWAGGER_DIRECTORY, allow_all_origins=False)
        self._files = noise.files | {f"{prefix}swagger/{name}": swagger.files[f"/{name}"] for name in SWAGGER_FILES}

    async def __call__(self, scope: dict[str, Any], receive: Any, send: Any) -> None:
        file = self._files.get(scope["path"])
        if file is None:
            await self._application(scope, receive, send)
            return
        asked = {
            "HTTP_" + name.decode().upper().replace("-", "_"): value.decode("latin-1")
            for name, value in scope["headers"]
            if name in ASKED
        }
        found = file.get_response(scope["method"], asked)
        content = b""
        if found.file is not None:
            with found.file as opened:  # the files are small, so they are read at once
                content = opened.read()
        headers = [(name.lower().encode(), value.encode("latin-1")) for name, value in found.headers]
        await send({"type": "http.response.start", "status": int(found.status), "headers": headers + HEADERS})
        await send({"type": "http.response.body", "body": content})
