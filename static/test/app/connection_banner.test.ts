import { html, render } from "lit";
import { expect, it } from "vitest";
import { sample } from "../../gallery/samples";
import { renderConnectionBanner } from "../../src/app/connection_banner";
import type { Command, ViewState } from "../../src/live/view";

const root = document.body.appendChild(document.createElement("div"));

/** Renders the banner, and returns its button if it has one. */
function renderBanner(view: ViewState): HTMLButtonElement | null {
  render(html`${renderConnectionBanner(view)}`, root);
  return root.querySelector("button");
}

it("lets a permitted user accept an ensemble that has lost changes", () => {
  const commands: Command[] = [];
  const view = { ...sample("wiped"), dispatch: (command: Command) => commands.push(command) };
  renderBanner(view)!.click();
  expect(commands).toEqual([{ type: "run-action", method: "ensemble.accept", id: "" }]);
  expect(renderBanner({ ...view, permissions: new Set() })).toBeNull();
  expect(renderBanner({ ...view, connection: { ...view.connection, stale: true } })).toBeNull();
  const live = { state: "LIVE", since: 0, reason: "It was restored.", stale: false, hasWarning: true } as const;
  expect(renderBanner({ ...view, connection: live })).not.toBeNull();
  expect(renderBanner(sample("stale"))).toBeNull();
});

it("shows the age of the data while catching up", () => {
  renderBanner(sample("catching-up"));
  expect(root.textContent).toContain("Catching up: the data is 2 s old.");
});
