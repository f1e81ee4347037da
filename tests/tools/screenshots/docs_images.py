"""Regenerate the images in docs/images from the running product.

Arguments select groups, which docs/development/documentation.md lists. Without any, the script generates all.

Where possible, elements are located by structure rather than by label, so that rewording the UI does not break the
script.
"""

import base64
import io
import logging
import subprocess
import sys
import tempfile
import time
import tomllib
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from itertools import count, pairwise
from pathlib import Path
from typing import Any
from urllib.parse import quote

from PIL import Image
from playwright.sync_api import Browser, BrowserContext, Locator, ViewportSize, sync_playwright

from tests import ROOT
from tests.integration.browser.conftest import CHROMIUM, CHROMIUM_ARGS, DESKTOP_VIEWPORT
from tests.integration.browser.demo import Demo
from tests.integration.browser.page import Page, znode_url
from tests.integration.browser.player import wait_for_step
from tests.integration.browser.sample_cluster import CHECKOUT_CONFIG, CONFIG_PATH, PATRONI_PATH, SampleCluster
from tests.support.ensemble import RunningEnsemble
from tests.support.lesson import MISTAKES, SOLUTION, with_check
from tests.support.polling import wait_for
from tests.support.zooscope import Zooscope
from tests.tools.screenshots.docs_output import update_pages

IMAGES = ROOT / "docs/images"
VIEWPORT: ViewportSize = {"width": 1440, "height": 810}
PHONE_VIEWPORT: ViewportSize = {"width": 390, "height": VIEWPORT["height"]}
REVIEW_VIEWPORT: ViewportSize = {"width": 1366, "height": 680}
GAP_PX = 24
EMAIL_FIELDS = {
    "Name": "oncall",
    "SMTP server": "smtp.example.com",
    "Username": "zooscope@example.com",
    "Password": "an example",
    "Recipients": "ops@example.com",
}

# The guides also show features that are off by default.
GUIDE_OPTIONS = ("--allow-changes", "--learner", "plain")

# These pauses affect only how the images look.
SETTLE_MS = 1500
WARM_UP_MS = 45_000  # The time for the charts and the timeline to collect data.

MIN_FRAME_SECONDS = 0.15
LAST_FRAME_MS = 3000
PALETTE_SAMPLE_FRAMES = 4  # Only a few frames are sampled, because deriving the palette from all frames takes minutes.

# The animation shows only the summary, diagram and timeline, so that it is legible at half the width of the README.
CENTER_COLUMN_BOX = """() => {
    const summary = document.querySelector('.slot-summary').getBoundingClientRect();
    const timeline = document.querySelector('.slot-timeline').getBoundingClientRect();
    return [summary.left - 8, summary.top - 12, summary.right + 8, timeline.bottom].map(Math.round);
}"""


def new_context(browser: Browser, viewport: ViewportSize = VIEWPORT) -> BrowserContext:
    return browser.new_context(viewport=viewport, color_scheme="light", locale="en-US", timezone_id="UTC")


def sign_in(browser: Browser, link: str, base: str) -> Page:
    page = Page(new_context(browser), base)
    page.tab.goto(link)
    page.tab.wait_for_url(lambda url: "/login/link/" not in url)
    page.tab.context.add_init_script("localStorage.setItem('zooscope-account-notice-dismissed', 'true')")
    return page.open()


def decode(png: bytes) -> Image.Image:
    return Image.open(io.BytesIO(png)).convert("RGB")


def reduce_colors(image: Image.Image) -> Image.Image:
    """Convert to a 256-color palette, which reduces a screenshot to about a third of its file size."""
    return image.quantize(method=Image.Quantize.MAXCOVERAGE, kmeans=1, dither=Image.Dither.NONE)


def save(page: Page, name: str, element: Locator | None = None) -> None:
    """Save a screenshot of the page, or of one element."""
    page.tab.mouse.move(0, 0)
    page.tab.wait_for_timeout(SETTLE_MS)
    reduce_colors(decode((element or page.tab).screenshot())).save(IMAGES / name, optimize=True)
    print(name, flush=True)


def save_review(page: Page, name: str) -> None:
    page.tab.set_viewport_size(REVIEW_VIEWPORT)
    page.find(".review-values .cm-merge-b").wait_for()
    save(page, name, page.find("dialog[open]"))
    page.tab.set_viewport_size(VIEWPORT)


def open_action(page: Page, path: str, action: str) -> Locator:
    """Choose an item from a znode's action menu, and return the dialog that it opens."""
    page.open(znode_url(path))
    page.find(".action-bar [aria-haspopup=menu]").click()
    page.find(f".menu [data-action={action}]").click()
    return page.find("dialog[open]")


def stage_failover(page: Page, cluster: SampleCluster) -> int:
    """Fill the Overview page with a burst and a failover, and return a time in milliseconds before the failover."""
    page.tab.wait_for_timeout(WARM_UP_MS)
    cluster.enqueue_jobs(1200)
    page.tab.wait_for_timeout(WARM_UP_MS)
    cluster.put("/config/staging/feature-flags", {"one_click_checkout": False})
    before_failover_ms = int(time.time() * 1000) - 5000
    cluster.fail_over_kafka()
    page.open("/")
    page.find(".status-banner[data-health=warning]").wait_for(timeout=WARM_UP_MS)
    return before_failover_ms


def capture_readme(browser: Browser, directory: Path) -> None:
    """Show what a new user gets: ``zooscope serve`` with default settings."""
    with (
        RunningEnsemble(directory / "ensemble", 3) as ensemble,
        SampleCluster(ensemble.hosts) as cluster,
        Zooscope(directory / "home", "--zookeeper", ensemble.hosts, "--name", "production") as command,
    ):
        link = command.link("Admin")
        page = sign_in(browser, link, link.partition("/login/")[0])
        page.tab.set_viewport_size(DESKTOP_VIEWPORT)
        stage_failover(page, cluster)
        save(page, "overview.png")
        page.tab.set_viewport_size(VIEWPORT)
        cluster.put(CONFIG_PATH, CHECKOUT_CONFIG | {"timeout_ms": 5000})
        page.open(znode_url(CONFIG_PATH))
        save(page, "znodes.png")
        page.tab.context.close()


def capture_monitoring(page: Page, cluster: SampleCluster) -> None:
    before_failover_ms = stage_failover(page, cluster)
    page.open("/health")
    page.find(".problem-row").first.click()
    save(page, "health.png")
    page.open(f"/?group={quote('/kafka', safe='')}")
    page.find(".row-table").wait_for()
    save(page, "applications.png")
    page.tab.goto(f"{page.base_url}/?at={before_failover_ms}")
    page.find("#app[data-past=true]").wait_for()
    page.tab.wait_for_timeout(SETTLE_MS)
    save(page, "time-travel.png")
    page.open("/servers")
    save(page, "servers.png")
    page.open("/sessions")
    page.find(".sessions-row").first.wait_for()
    save(page, "sessions.png")
    page.open("/usage")
    page.tab.get_by_text("/jobs/pending").first.wait_for()
    save(page, "usage.png")


def capture_znodes(page: Page, cluster: SampleCluster, directory: Path) -> None:
    cluster.put(CONFIG_PATH, CHECKOUT_CONFIG | {"timeout_ms": 5000})
    page.open(znode_url(CONFIG_PATH))
    page.tab.keyboard.press("/")
    page.tab.keyboard.type("orders-db")
    page.find(".search-hit").first.wait_for()
    save(page, "search.png")

    dialog = open_action(page, CONFIG_PATH, "edit")
    dialog.locator(".cm-line", has_text="timeout_ms").click()
    for key in ("End", "ArrowLeft", *["Backspace"] * 4):
        page.tab.keyboard.press(key)
    page.tab.keyboard.type("8000")
    page.tab.keyboard.press("ControlOrMeta+s")
    dialog.locator(".cm-merge-b").wait_for()
    save(page, "edit.png", dialog)
    page.tab.keyboard.press("ControlOrMeta+s")
    dialog.wait_for(state="detached")

    save(page, "acl.png", open_action(page, "/config/production/payments", "acl"))

    dialog = open_action(page, "/config/staging", "compare")
    dialog.get_by_role("textbox").fill("/config/production")
    dialog.locator("[type=submit]").click()
    dialog.locator(".cm-merge-b").wait_for()
    save(page, "diff.png", dialog)

    export = directory / "staging.ndjson"
    export.write_bytes(page.fetch("/api/export?path=/config/staging").body())
    dialog = open_action(page, "/config/production", "import")
    dialog.get_by_label("Choose a file").set_input_files(export)
    dialog.get_by_role("textbox").first.fill("/config/qa")
    dialog.locator("[type=submit]").click()
    dialog.get_by_role("button", name="checkout").click()
    save_review(page, "export-import.png")

    dialog = open_action(page, "/config/staging", "copy")
    dialog.get_by_role("textbox").first.fill("/config/production")
    dialog.locator("[type=submit]").click()
    save_review(page, "copy.png")

    dialog = open_action(page, "/config/production", "restore")
    dialog.locator(".review-bursts button").first.click()
    save_review(page, "restore.png")

    path = "/config/production/rate-limits"
    cluster.put(path, {"per_user": 100, "per_ip": 500})
    page.open(znode_url(path))
    page.find("#znode-tab-history").click()
    cluster.delete(path)
    page.find(".history-lines").nth(1).wait_for()
    save(page, "history.png")

    page.open("/activity")
    page.tab.get_by_label("Path").fill("/config")
    page.button("Last hour").click()
    page.find("tr.is-data .path", CONFIG_PATH).first.wait_for()
    save(page, "activity.png")


def capture_alerts(page: Page) -> None:
    for url, name in ((znode_url(CONFIG_PATH), "checkout-config"), (f"/?group={PATRONI_PATH}", "orders-db-failover")):
        page.open(url).button("Alert me…").click()
        dialog = page.find("dialog[open]")
        dialog.get_by_label("Name", exact=True).fill(name)
        if name == "checkout-config":
            save(page, "rule.png", dialog)
        page.button("Save rule").click()
        dialog.wait_for(state="detached")
    page.open("/health")
    page.find("section[aria-label=Rules]", "orders-db-failover").scroll_into_view_if_needed()
    save(page, "receivers.png")


def capture_operations(page: Page, ensemble: RunningEnsemble) -> None:
    page.open("/sessions?tab=ended")
    page.button("broker 1").first.click()
    save(page, "ended-sessions.png")
    dialog = page.find("dialog[open]")
    page.button("Save…").click()
    save(page, "recording.png", dialog)
    page.open("/?group=/solr").find(".node.is-leader .diagram-button").click()
    page.button("Expire session…").click()
    save(page, "expire.png", dialog)
    ensemble.allow_reconfig()
    for label, name in (("Reconfigure…", "reconfigure.png"), ("Rolling restart", "rolling-restart.png")):
        page.open("/servers").button(label).click()
        save(page, name, dialog)


def capture_outage(page: Page, ensemble: RunningEnsemble) -> None:
    page.open("/servers")
    logging.getLogger("kazoo").setLevel(logging.ERROR)  # The sample clients would log every attempt to reconnect.
    for server in ("2", "3"):
        ensemble.kill(server)
    page.find(".status-banner[data-health=critical]").wait_for()
    page.tab.wait_for_timeout(WARM_UP_MS / 3)
    save(page, "outage.png")


def capture_connect(browser: Browser, directory: Path) -> None:
    """Fill in the form of a first start, and then show what its options do."""
    redacted_path = "/config/production/payments"
    with (
        RunningEnsemble(directory / "ensemble", 3) as ensemble,
        SampleCluster(ensemble.hosts),
        Zooscope(directory / "home") as command,
    ):
        page = Page(new_context(browser), command.base_url)
        page.tab.goto(command.link("Admin"))
        page.tab.get_by_label("Name", exact=True).fill("Production")
        page.tab.get_by_label("Connect string", exact=True).fill(f"{ensemble.hosts},127.0.0.1:2818")
        page.tab.get_by_label("Redacted paths").fill(redacted_path)
        page.button("Connect", exact=True).click()
        page.find("output[data-state=warning]").wait_for()
        page.find("p", str(directory)).evaluate("note => note.remove()")  # It names the temporary directory.
        save(page, "connect.png", page.find("main"))
        page.tab.get_by_label("Connect string", exact=True).fill(ensemble.hosts)
        page.button("Connect", exact=True).click()
        page.wait_until_live()
        page.open(znode_url(redacted_path))
        save(page, "redacted.png")

        with page.tab.expect_navigation():
            page.open("/health").find("a", "Add a receiver").first.click()
        for label, value in EMAIL_FIELDS.items():
            page.tab.get_by_label(label, exact=True).fill(value)
        save(page, "add-receiver.png")

        page.open().open_settings("Clusters")
        page.tab.get_by_label("Edit Production").click()
        page.tab.get_by_label("On-demand mode").check()
        with page.tab.expect_navigation():
            page.button("Save", exact=True).click()
        page.tab.goto(page.base_url + znode_url(CONFIG_PATH))
        page.wait_for_status("ON DEMAND")
        save(page, "on-demand.png")
        page.tab.context.close()


def capture_cluster(browser: Browser, directory: Path) -> None:
    """Take screenshots of ``zooscope serve`` while it monitors three real servers that hold sample data."""
    with (
        RunningEnsemble(directory / "ensemble", 3) as ensemble,
        SampleCluster(ensemble.hosts) as cluster,
        Zooscope(
            directory / "home", "--zookeeper", ensemble.hosts, "--name", "production", *GUIDE_OPTIONS, notify=True
        ) as command,
    ):
        link = command.link("Admin")
        page = sign_in(browser, link, "/".join(link.split("/")[:3]))
        capture_monitoring(page, cluster)
        capture_znodes(page, cluster, directory)
        capture_alerts(page)
        cluster.stop_writing()
        capture_operations(page, ensemble)
        capture_outage(page, ensemble)
        page.tab.context.close()


def capture_output(browser: Browser, directory: Path) -> None:
    """Give the sample cluster a short past, and run the documentation's commands against it."""
    work = directory / "work"
    work.mkdir()
    with (
        RunningEnsemble(directory / "ensemble", 3) as ensemble,
        SampleCluster(ensemble.hosts) as cluster,
        Zooscope(directory / "home", "--zookeeper", ensemble.hosts, "--name", "production", *GUIDE_OPTIONS) as command,
    ):
        client = command.cli
        client.wait_until_recording()
        cluster.stop_writing()
        cluster.enqueue_jobs(5)
        cluster.fail_over_kafka()
        wait_for("Kafka has a problem", lambda: client.run("status --fail-on warning").returncode == 1)
        cluster.put(CONFIG_PATH, CHECKOUT_CONFIG | {"timeout_ms": 5000})
        for name in ("rate-limits", "search"):
            cluster.delete(f"/config/production/{name}")
        backups = work / "backups"
        backups.mkdir()
        backup = f"backup --zookeeper {ensemble.hosts} --learner plain --output {backups}"
        client.run(f"{backup} --metrics-file {backups}/zooscope_backup.prom").check_returncode()
        connection = tomllib.loads(next(command.home.rglob("connection.toml")).read_text())
        stand_ins = {f"zk{number}:2181": address for number, address in enumerate(ensemble.hosts.split(","), 1)} | {
            "http://localhost:8000": connection["url"].rstrip("/"),
            "$TOKEN": connection["token"],
            "/var/lib/zookeeper": str(ensemble.home("1") / "data"),
            "/home/ann/.local/share/zooscope": str(command.home),
            "/home/ann": str(work),
        }
        update_pages(client, work, stand_ins)


@contextmanager
def screencast(page: Page) -> Iterator[list[tuple[float, bytes]]]:
    """Collect PNG frames with their timestamps in seconds. This is several times faster than taking screenshots."""
    frames: list[tuple[float, bytes]] = []
    session = page.tab.context.new_cdp_session(page.tab)

    def on_frame(event: dict[str, Any]) -> None:
        timestamp = event["metadata"]["timestamp"]
        if not frames or timestamp - frames[-1][0] >= MIN_FRAME_SECONDS:
            frames.append((timestamp, base64.b64decode(event["data"])))
        session.send("Page.screencastFrameAck", {"sessionId": event["sessionId"]})

    session.on("Page.screencastFrame", on_frame)
    session.send("Page.startScreencast", {"format": "png"})
    yield frames
    session.remove_listener("Page.screencastFrame", on_frame)
    session.send("Page.stopScreencast")


def save_animation(name: str, frames: list[tuple[float, bytes]], box: tuple[int, int, int, int]) -> None:
    """Save the frames as a GIF that plays in real time, cropped to ``box`` (left, top, right, bottom)."""
    images = [decode(png).crop(box) for _, png in frames]
    durations_ms = [round((end - start) * 1000) for (start, _), (end, _) in pairwise(frames)] + [LAST_FRAME_MS]
    # With one palette for all frames, the GIF stores only the pixels that change.
    width, height = images[0].size
    samples = images[:: max(1, len(images) // PALETTE_SAMPLE_FRAMES)]
    strip = Image.new("RGB", (width, height * len(samples)))
    for index, image in enumerate(samples):
        strip.paste(image, (0, index * height))
    palette = reduce_colors(strip)
    first, *rest = (image.quantize(palette=palette, dither=Image.Dither.NONE) for image in images)
    first.save(IMAGES / name, save_all=True, append_images=rest, duration=durations_ms, loop=0, optimize=True)
    print(name, flush=True)


def capture_failover(browser: Browser, directory: Path) -> None:
    """Record an animation of the demo in which the elected node is killed and its successor takes over."""
    with Demo(directory, node_count=5) as demo:
        page = sign_in(browser, demo.operator_link, demo.base_url)
        page.wait_until("all nodes have joined", lambda: len(page.nodes_in_state("alive", "leader")) == demo.node_count)
        page.tab.wait_for_timeout(WARM_UP_MS / 3)
        leader = page.leader()
        with screencast(page) as frames:
            page.tab.wait_for_timeout(2000)
            assert page.request("POST", f"/api/nodes/{leader}/kill").ok
            page.wait_until("another node is the leader", lambda: page.leader() not in ("", leader), 30)
            page.tab.wait_for_timeout(3000)
        box = page.tab.evaluate(CENTER_COLUMN_BOX)
        page.tab.context.close()
    save_animation("failover.gif", frames, tuple(box))


def capture_messages(browser: Browser, directory: Path) -> None:
    """Play "Isolated leader" up to the step that tells the whole story."""
    with Demo(directory, node_count=1) as demo:
        page = sign_in(browser, demo.operator_link, demo.base_url)
        page.open("/lab").button("Start: Isolated leader").click()
        for number in count(1):
            wait_for_step(page, number)
            if page.find(".player[data-kind=question]").count():
                save(page, "scenario.png")
            if page.find(".messages:has([data-tone=elected]):has([data-tone=discarded])").count():
                break
            page.find(".player-next").click()
        save(page, "messages.png", page.find(".messages"))
        page.tab.context.close()


def capture_classroom(browser: Browser, page: Page, demo: Demo) -> None:
    """Show the projector beside the phone of the student who has just taken over."""
    page.open("/classroom")
    phones = [Page(new_context(browser, PHONE_VIEWPORT), demo.base_url) for _ in range(5)]
    for phone in phones:
        phone.tab.goto(demo.viewer_link.replace("/invite/", "/phone/"))
        phone.find("h1", "You lead" if phone is phones[0] else "in line").wait_for()
    phones[0].button("Leave").first.click()
    phones[1].find("h1", "You lead").wait_for()
    page.tab.wait_for_timeout(SETTLE_MS)
    left, right = (decode(shown.tab.screenshot()) for shown in (page, phones[1]))
    image = Image.new("RGB", (left.width + GAP_PX + right.width, left.height), "gray")
    image.paste(left)
    image.paste(right, (left.width + GAP_PX, 0))
    reduce_colors(image).save(IMAGES / "classroom.png", optimize=True)
    for phone in phones:
        phone.tab.context.close()


def capture_faults(page: Page) -> None:
    assert page.request("POST", "/api/links/cut", {"from": "atlas", "to": "ensemble"}).ok
    assert page.request("POST", "/api/nodes/boreas/pause", {}).ok
    page.open("/lab?tab=faults")
    page.find(".fault-list li").nth(1).wait_for()
    page.find("button", "partitioned").first.click()
    save(page, "faults.png")


def capture_tracing(page: Page) -> None:
    """Trace three solutions of the lesson's exercise. The last one watches the wrong znode."""
    address = page.open("/lab?tab=tracing").find(".clients-address").inner_text()
    correct, wrong, _ = MISTAKES[1]
    with ExitStack() as stack:
        for student, code in (("ann", SOLUTION), ("bob", SOLUTION), ("eve", SOLUTION.replace(correct, wrong))):
            command = [sys.executable, "-c", with_check(code), address, "/election-class", student]
            stack.callback(stack.enter_context(subprocess.Popen(command)).kill)
            page.find(".clients-list > li", f"{student}-").first.wait_for()
        page.find(".clients-list > li[data-verdict=wrong] summary").click()
        save(page, "tracing.png")


def capture_lab(browser: Browser, directory: Path) -> None:
    with Demo(directory, node_count=3) as demo:
        page = sign_in(browser, demo.operator_link, demo.base_url)
        capture_classroom(browser, page, demo)
        capture_tracing(page)
        capture_faults(page)
        page.tab.context.close()


def main() -> None:
    groups = {
        "cluster": capture_cluster,
        "connect": capture_connect,
        "failover": capture_failover,
        "lab": capture_lab,
        "messages": capture_messages,
        "output": capture_output,
        "readme": capture_readme,
    }
    with sync_playwright() as playwright:
        browser = playwright.chromium.launch(executable_path=CHROMIUM, args=[*CHROMIUM_ARGS, "--disable-lcd-text"])
        for name in sys.argv[1:] or groups:
            with tempfile.TemporaryDirectory(prefix="zs") as directory:
                groups[name](browser, Path(directory))
        browser.close()


if __name__ == "__main__":
    main()
