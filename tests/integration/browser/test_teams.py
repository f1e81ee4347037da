"""Follow the guide "Share an ensemble", and use the dashboard as a team's member."""

import re
from pathlib import Path

from playwright.sync_api import Browser, expect

from tests import ROOT
from tests.integration.browser.page import Page, znode_url
from tests.support.cli import Client
from tests.support.ensemble import RunningEnsemble
from tests.support.signed_in_user import SignedInUser
from tests.support.zooscope import Zooscope

PASSWORD = "correct horse battery"  # noqa: S105
VALUES = {"/payments/db": "payments-secret", "/search/db": "search-secret", "/reports/db": "reports-secret"}


def test_member_reads_only_the_teams_values(chromium: Browser, ensemble: RunningEnsemble, tmp_path: Path) -> None:
    with ensemble.client() as client:
        for path, value in VALUES.items():
            client.create(path, value.encode(), makepath=True)
        items = [client.create("/payments/queue/e-", sequence=True, makepath=True) for _ in range(4)]
        client.delete(items[0])
    commands = re.findall("```sh\n(.*?)```", (ROOT / "docs/operations/teams.md").read_text(), re.DOTALL)[0].splitlines()
    with Zooscope(tmp_path, "--zookeeper", ensemble.hosts, "--allow-changes") as zooscope:
        for command in commands:
            result = zooscope.cli.run(command.removeprefix("zooscope "), PASSWORD.encode())
            assert result.returncode == 0, result

        zooscope.cli.wait_until_recording()
        token = zooscope.cli.text("users token ray").strip()
        cli = Client(tmp_path / "ray", ZOOSCOPE_URL=zooscope.admin.origin, ZOOSCOPE_TOKEN=token)
        assert cli.text("get /reports/db") == "reports-secret"
        for line in ("get /search/db", "get /search/db --at 0s", "diff /reports /search", "find /search --data secret"):
            result = cli.run(line)
            assert (result.returncode, result.stdout, b"You may not read" in result.stderr) == (2, b"", True), result
        for line in ("stat /search/db", "ls /search --at 0s", "tree /", "history /search --recursive"):
            assert "search-secret" not in cli.text(line)

        # The copy advances a sequence counter, and so has to check the quotas outside the team's path.
        pat = SignedInUser(f"{zooscope.admin.origin}/login", "pat", PASSWORD)
        job = pat.apply("/api/jobs/copy", {"path": "/payments/queue", "to": "/payments/copy"})
        assert job["state"] == "done", job

        with chromium.new_context(reduced_motion="reduce") as context:
            page = Page(context, zooscope.admin.origin)
            page.tab.goto(f"{page.base_url}/login?next=/znodes")
            page.fill({"Username": "pat", "Password": PASSWORD})
            page.button("Sign in", exact=True).click()
            page.tab.wait_for_url("**/znodes")
            body = page.find("body")

            page.open(znode_url("/search/db"))
            expect(body).to_contain_text("You may not read this value. You may read the values under /payments.")
            page.open("/znodes?search=secret")
            expect(page.find(".search-hit")).to_have_text([re.compile("/payments/db")])
            expect(body).to_contain_text("Data is searched only where you may read it: under /payments.")

            page.open(znode_url("/payments"))
            expect(body).to_contain_text("payments-secret")  # The preview of its child.
            page.open(znode_url("/payments/db"))
            expect(body).to_contain_text("payments-secret")
            zooscope.cli.text("users leave payments pat")
            expect(body).to_contain_text("You may not read this value.")
            expect(body).not_to_contain_text("payments-secret")
            zooscope.cli.text("users join payments pat")
            expect(body).to_contain_text("payments-secret")
            assert not page.errors
