"""``zooscope datadir open``: start the processes that show a ZooKeeper data directory in the dashboard."""

import asyncio
from collections.abc import Sequence

from zkbridge.common.clusters import Cluster
from zkbridge.datadir.report import replace_control_characters
from zkbridge.launcher.readiness import follow_status
from zkbridge.launcher.site import Address, Commands, Site, StartupError
from zkbridge.launcher.supervisor import Supervisor
from zkbridge.launcher.terminal import Terminal
from zkbridge.model.observations import parse_hex
from zkbridge.model.text import format_count
from zkbridge.protocol.status import Status

PROGRESS_STEP_PERCENT = 20


class DataDirectorySite(Site):
    """Serve the dashboard for a data directory.

    No state is kept after the command exits, because the history would contain the data of every znode.

    Args:
        bridge_options: The command-line arguments that tell the bridge process which files to read.
        prints_viewer_link: Whether to print the invite link for viewers. This is opt-in, because ACLs are not enforced
            on data that is read from the files.
    """

    def __init__(
        self,
        supervisor: Supervisor,
        commands: Commands,
        address: Address,
        cluster: Cluster,
        terminal: Terminal,
        bridge_options: Sequence[str],
        *,
        prints_viewer_link: bool,
    ) -> None:
        super().__init__(supervisor, commands, address, [cluster], terminal)
        self._bridge_options = bridge_options
        self._prints_viewer_link = prints_viewer_link
        self._printed_messages: set[str] = set()

    async def start_and_serve(self) -> None:
        await self.start_bridges(*self._bridge_options)
        web_started = asyncio.create_task(self.start_web(invites_viewers=self._prints_viewer_link))
        try:
            await self._follow_until_tree_is_loaded()
            await web_started
        finally:
            web_started.cancel()
        self.terminal.print_step("web", f"listening on {self.address.direct_origin}")
        self.print_links()
        self.terminal.print_line("\n  The files bypass ACLs: you, and any viewer whom you invite, can read all znodes.")
        self.terminal.print_line("  Press Ctrl-C to stop.\n")
        async for status in follow_status(self.bridges[0].cluster.socket):
            self._report(status)

    async def _follow_until_tree_is_loaded(self) -> None:
        async for status in follow_status(self.bridges[0].cluster.socket):
            if status.state == "connecting" and status.problem is not None:
                raise StartupError(replace_control_characters(status.problem.message))
            self._report(status)
            if status.state == "data-directory":
                return

    def _report(self, status: Status) -> None:
        directory = status.data_directory
        if directory is None:
            return
        if directory.zxid:
            self._print_once(
                "tree", f"{format_count(status.znodes, 'znode')} as of zxid {parse_hex(directory.zxid):#x}"
            )
        for error in filter(None, (*directory.problems, status.problem)):
            self._print_once("warning", f"{error.message} {error.hint}".rstrip())
        if directory.loading:
            percent = directory.percent - directory.percent % PROGRESS_STEP_PERCENT
            self._print_once(directory.loading, f"loading, {percent}%")
        elif status.problem is None:
            self._print_once("history", "loaded")

    def _print_once(self, step: str, text: str) -> None:
        if step + text not in self._printed_messages:
            self._printed_messages.add(step + text)
            self.terminal.print_step(step, replace_control_characters(text))
