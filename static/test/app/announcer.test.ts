import { html } from "lit";
import { expect, it } from "vitest";
import { MAX_DELAY_MS, SETTLE_DELAY_MS } from "../../src/app/announcer";
import type { ViewState } from "../../src/live/view";
import { NOW, sample } from "../../gallery/samples";
import { mount } from "../support/mount";

/** Returns a function that publishes a view state, and returns the polite and the assertive announcement. */
async function mountAnnouncer(): Promise<(view: ViewState) => Promise<string[]>> {
  const page = await mount(html`<zs-announcer></zs-announcer>`, { view: { summary: null } });
  return async (view) => {
    await page.setView(view);
    return page.texts("zs-announcer p");
  };
}

function viewWithEvent(text: string, serverNow: number, overrides: Partial<ViewState> = {}): ViewState {
  const summary = { order: ["a"], entries: { a: { id: "a", at: NOW, parts: [{ kind: "text", text }] } } };
  return {
    ...sample("five"),
    serverNow,
    connection: { state: "LIVE", since: NOW, reason: "", stale: false },
    ...overrides,
    summary,
  } as unknown as ViewState;
}

it("announces an event once its text is stable", async () => {
  const announce = await mountAnnouncer();
  expect((await announce(viewWithEvent("node-1 was killed", NOW)))[0]).toBe("");
  expect((await announce(viewWithEvent("node-1 was killed; node-2 leads", NOW + 500)))[0]).toBe("");
  expect((await announce(viewWithEvent("node-1 was killed; node-2 leads", NOW + 500 + SETTLE_DELAY_MS)))[0]).toBe(
    "node-1 was killed; node-2 leads",
  );
});

it("throttles a sentence that keeps changing", async () => {
  const announce = await mountAnnouncer();
  const announcements = new Set<string>();
  for (let ms = 0; ms <= 3 * MAX_DELAY_MS; ms += 500)
    announcements.add((await announce(viewWithEvent(`${ms} znodes were created`, NOW + ms)))[0]!);
  announcements.delete("");
  expect(announcements.size).toBeGreaterThanOrEqual(2);
  expect(announcements.size).toBeLessThanOrEqual(3);
});

it("announces a lost quorum at once, and not again when only the reason changes", async () => {
  const announce = await mountAnnouncer();
  const lost = (reason: string) =>
    viewWithEvent("x", NOW, { connection: { state: "NO QUORUM", since: NOW, reason, stale: false } });
  expect((await announce(viewWithEvent("x", NOW)))[1]).toBe("Live");
  expect((await announce(lost("1 of 3 serves.")))[1]).toBe("NO QUORUM. 1 of 3 serves.");
  expect((await announce(lost("None serves.")))[1]).toBe("NO QUORUM. 1 of 3 serves.");
  expect((await announce(viewWithEvent("x", NOW)))[1]).toBe("Live");
});
