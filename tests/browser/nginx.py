"""nginx, with the file from docs/deploy."""

from __future__ import annotations

import os
import shutil
import subprocess
from collections.abc import Mapping
from pathlib import Path
from types import MappingProxyType

from tests.support.ensemble import wait_for
from tests.support.stack import ROOT
from tests.zookeeper.certificates import Authority
from zkbridge.launcher.readiness import free_ports, is_free

HOST = "tools.localhost"
"""Browsers take this name for their own machine, without asking anybody."""

AROUND = """
daemon off; pid {folder}/pid; user {user};
events {{}}
http {{
    access_log off;
    client_body_temp_path {folder}/body; proxy_temp_path {folder}/proxy; fastcgi_temp_path {folder}/fastcgi;
    uwsgi_temp_path {folder}/uwsgi; scgi_temp_path {folder}/scgi;
    {servers}
}}
"""


class Nginx:
    """Leads to the web processes at these ports. It passes the path on at one port of its own, and removes it at the
    other. ``changes``: texts of the file, and what people write in their place."""

    def __init__(self, folder: Path, *targets: int, changes: Mapping[str, str] = MappingProxyType({})) -> None:
        self.passing, self.removing = free_ports(2)
        certificate, key = Authority(folder).issue("site", HOST)
        written = (ROOT / "docs/deploy/nginx.conf").read_text()
        for theirs, ours in {
            "server 127.0.0.1:8000 max_fails=0;": " ".join(
                f"server 127.0.0.1:{target} max_fails=0;" for target in targets
            ),
            "/etc/ssl/certs/tools.example.pem": str(certificate),
            "/etc/ssl/private/tools.example.key": str(key),
            "tools.example": HOST,
            **changes,
        }.items():
            assert theirs in written
            written = written.replace(theirs, ours)
        removing = written[written.index("\nserver {") :].replace("http://zooscope;", "http://zooscope/;")
        assert removing not in written
        servers = "".join(
            text.replace("listen 443", f"listen 127.0.0.1:{port}")
            for text, port in ((written, self.passing), (removing, self.removing))
        )
        user = "root" if os.getuid() == 0 else "nobody"
        (folder / "conf").write_text(AROUND.format(folder=folder, user=user, servers=servers))
        program = shutil.which("nginx", path=f"{os.environ['PATH']}:/usr/sbin")
        assert program, "Debian's package nginx is not installed: .ci/need nginx"
        self.log = folder / "log"
        command = [program, "-p", str(folder), "-c", str(folder / "conf"), "-e", str(self.log)]
        self.process = subprocess.Popen(command, stdin=subprocess.DEVNULL)
        wait_for("nginx listens", lambda: not is_free("127.0.0.1", self.removing))

    def stop(self) -> None:
        self.process.terminate()
        self.process.wait()
