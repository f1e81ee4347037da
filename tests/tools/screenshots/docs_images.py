"""Regenerate the images in docs/images from the running product.

Arguments select groups, which docs/development/documentation.md lists. Without any, the script generates all.

Where possible, elements are located by structure rather than by label, so that rewording the UI does not break the
script.
"""

from __future__ import annotations

import base64
import io
import signal
import sys
import tempfile
import time
import tomllib
from collections.abc import Iterator
from contextlib import contextmanager
from itertools import count, pairwise
from pathlib import Path
from typing import Any
from urllib.parse import quote

from PIL import Image
from playwright.sync_api import Browser, Locator, ViewportSize, sync_playwright

from tests import ROOT
from tests.integration.browser.conftest import CHROMIUM, CHROMIUM_ARGS, DESKTOP_VIEWPORT
from tests.integration.browser.demo import Demo
from tests.integration.browser.page import Page, znode_url
from tests.integration.browser.player import wait_for_step
from tests.integration.browser.sample_cluster import CHECKOUT_CONFIG, CONFIG_PATH, SampleCluster
from tests.support.cli import Client, Command
from tests.support.ensemble import RunningEnsemble
from tests.support.polling import wait_for
from tests.tools.screenshots.docs_output import update_pages

IMAGES = ROOT / "docs/images"
VIEWPORT: ViewportSize = {"width": 1440, "height": 810}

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


def sign_in(browser: Browser, link: str, base: str) -> Page:
    context = browser.new_context(viewport=VIEWPORT, color_scheme="light", locale="en-US", timezone_id="UTC")
    page = Page(context, base)
    page.tab.goto(link)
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


def open_action(page: Page, path: str, action: str) -> Locator:
    """Choose an item from a znode's action menu, and return the dialog that it opens."""
    page.open(znode_url(path))
    page.find(".action-bar [aria-haspopup=menu]").click()
    page.find(f".menu [data-action={action}]").click()
    return page.find("dialog[open]")


@contextmanager
def serve(home: Path, hosts: str) -> Iterator[Command]:
    command = Command(
        home, "serve", "--zookeeper", hosts, "--name", "production", "--allow-changes", "--learner", "plain"
    )
    try:
        command.wait_until_ready()
        yield command
        command.finish(signal.SIGINT, 15)
    finally:
        command.destroy()


def capture_overview(page: Page, cluster: SampleCluster) -> None:
    page.tab.wait_for_timeout(WARM_UP_MS)
    cluster.enqueue_jobs(1200)
    page.tab.wait_for_timeout(WARM_UP_MS)
    cluster.put("/config/staging/feature-flags", {"one_click_checkout": False})
    before_failover_ms = int(time.time() * 1000) - 5000
    cluster.fail_over_kafka()
    page.tab.set_viewport_size(DESKTOP_VIEWPORT)
    page.open("/")
    page.find(".status-banner[data-health=warning]").wait_for(timeout=WARM_UP_MS)
    save(page, "overview.png")
    page.tab.set_viewport_size(VIEWPORT)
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


def capture_znodes(page: Page, cluster: SampleCluster, directory: Path) -> None:
    cluster.put(CONFIG_PATH, CHECKOUT_CONFIG | {"timeout_ms": 5000})
    page.open(znode_url(CONFIG_PATH))
    save(page, "znodes.png")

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
    dialog.get_by_role("button", name="checkout").first.click()
    dialog.locator(".cm-merge-b").wait_for()
    save(page, "diff.png", dialog)

    export = directory / "staging.ndjson"
    export.write_bytes(page.tab.request.get(f"{page.base_url}/api/export?path=/config/staging").body())
    dialog = open_action(page, "/config/production", "import")
    dialog.locator("[type=file]").set_input_files(export)
    dialog.get_by_role("textbox").first.fill("/config/qa")
    dialog.locator("[type=submit]").click()
    save(page, "export-import.png", dialog)

    path = "/config/production/rate-limits"
    cluster.put(path, {"per_user": 100, "per_ip": 500})
    page.open(znode_url(path))
    page.find("#znode-tab-history").click()
    cluster.delete(path)
    page.find(".history-lines").nth(1).wait_for()
    save(page, "history.png")


def capture_cluster(browser: Browser, directory: Path) -> None:
    """Take screenshots of ``zooscope serve`` while it monitors three real servers that hold sample data."""
    with (
        RunningEnsemble(directory / "ensemble", 3) as ensemble,
        SampleCluster(ensemble.hosts) as cluster,
        serve(directory / "home", ensemble.hosts) as command,
    ):
        link = command.link("Admin")
        page = sign_in(browser, link, "/".join(link.split("/")[:3]))
        capture_overview(page, cluster)
        capture_znodes(page, cluster, directory)
        page.tab.context.close()


def capture_output(browser: Browser, directory: Path) -> None:
    """Give the sample cluster a short past, and run the documentation's commands against it."""
    work = directory / "work"
    work.mkdir()
    with (
        RunningEnsemble(directory / "ensemble", 3) as ensemble,
        SampleCluster(ensemble.hosts) as cluster,
        serve(directory / "home", ensemble.hosts) as command,
    ):
        client = Client(command.home)
        client.wait_until_recording()
        cluster.stop_writing()
        cluster.enqueue_jobs(5)
        cluster.fail_over_kafka()
        wait_for("Kafka has a problem", lambda: client.run("status --fail-on warning").returncode == 1)
        cluster.put(CONFIG_PATH, CHECKOUT_CONFIG | {"timeout_ms": 5000})
        for name in ("rate-limits", "search"):
            cluster.delete(f"/config/production/{name}")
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
            if page.find(".messages:has([data-tone=elected]):has([data-tone=discarded])").count():
                break
            page.find(".player-next").click()
        save(page, "messages.png", page.find(".messages"))
        page.tab.context.close()


def main() -> None:
    groups = {
        "cluster": capture_cluster,
        "failover": capture_failover,
        "messages": capture_messages,
        "output": capture_output,
    }
    with sync_playwright() as playwright:
        browser = playwright.chromium.launch(executable_path=CHROMIUM, args=[*CHROMIUM_ARGS, "--disable-lcd-text"])
        for name in sys.argv[1:] or groups:
            with tempfile.TemporaryDirectory(prefix="zs") as directory:
                groups[name](browser, Path(directory))
        browser.close()


if __name__ == "__main__":
    main()
