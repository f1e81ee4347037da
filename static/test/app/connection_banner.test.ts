import { html, render } from "lit";
import { expect, it } from "vitest";
import { sample } from "../../gallery/samples";
import { renderConnectionBanner } from "../../src/app/connection_banner";
import type { Command } from "../../src/live/command";
import type { ViewState } from "../../src/live/view";

const root = document.body.appendChild(document.createElement("div"));

/** Renders the banner, and returns its button if it has one. */
function renderBanner(view: ViewState): HTMLButtonElement | null {
  render(html`${renderConnectionBanner(view)}`, root);
  return root.querySelector("button");
}

/** An ensemble whose zxid has moved backward, seen by a user who may accept its new state. */
const ROLLED_BACK = sample("wiped");

it("lets a permitted user accept an ensemble that has lost changes", () => {
  const commands: Command[] = [];
  const view = { ...ROLLED_BACK, dispatch: (command: Command) => commands.push(command) };
  renderBanner(view)!.click();
  expect(commands).toEqual([{ type: "run-action", method: "ensemble.accept", id: "" }]);
});

it("has no accept button without the permission", () => {
  expect(renderBanner({ ...ROLLED_BACK, permissions: new Set() })).toBeNull();
});

it("has no accept button while the page receives no updates", () => {
  expect(renderBanner({ ...ROLLED_BACK, connection: { ...ROLLED_BACK.connection, stale: true } })).toBeNull();
});

it("keeps the accept button if the connection is live but still warns of the lost changes", () => {
  const live = { state: "LIVE", since: 0, reason: "It was restored.", stale: false, hasWarning: true } as const;
  expect(renderBanner({ ...ROLLED_BACK, connection: live })).not.toBeNull();
});

it("has no accept button if the connection to ZooKeeper is merely lost", () => {
  // The user has the permission and the page receives updates, but this sample's status reports no lost changes.
  const zookeeperUnreachable = sample("stale");
  expect(renderBanner(zookeeperUnreachable)).toBeNull();
});

it("shows the age of the data while catching up", () => {
  // In this sample, Zooscope fell behind 2.4 s ago.
  renderBanner(sample("catching-up"));
  expect(root.textContent).toContain("Catching up: the data is 2 s old.");
});
