import { html } from "lit";
import { describe, expect, it } from "vitest";
import { NOW } from "../../../gallery/samples";
import "../../../src/features/sessions/page";
import { waitFor } from "../../support/clock";
import { type Fixture, mount, type MountOptions } from "../../support/mount";
import { SessionsBackend } from "./backend";

/** The response of `/api/watches`. */
const WATCHES = {
  at: NOW,
  duration_ms: 21,
  znodes: 2,
  watchers: 2,
  watches: 2,
  servers: [
    { server: "1", source: "AdminServer", watches: 2 },
    { server: "3", problem: "AdminServer timed out." },
  ],
  paths: {
    "/election/c_0": { count: 1, sessions: ["0x1"] },
    "/": { count: 1, sessions: ["0x2"] },
  },
  sessions: {
    "0x1": { name: "node-2", count: 1, paths: ["/election/c_0"], server: "1" },
    "0x2": { name: "Zooscope", count: 1, paths: ["/"], server: "1", own: true },
  },
  notes: ["Zooscope has a persistent recursive watch on /."],
};

/** Mounts the sessions page, which contains the tab. */
async function mountPage(options: MountOptions = {}): Promise<Fixture> {
  const backend = new SessionsBackend(/* sessionCount */ 3);
  backend.server.handlers.unshift(({ pathname }) => (pathname === "/api/watches" ? WATCHES : undefined));
  const page = await mount(html`<zs-sessions-page></zs-sessions-page>`, {
    ...backend.mountOptions,
    url: "/sessions",
    ...options,
  });
  // The header has a second paragraph once the sessions have loaded.
  await waitFor(() => page.find(".sessions-header .explanation + .explanation"));
  return page;
}

describe("watches tab", () => {
  it("queries the servers only on request, and names those that did not respond", async () => {
    const page = await mountPage();
    await page.click("Watches");
    // `requests` lists only REST calls. The sessions have arrived through a subscription.
    expect(page.server.requests).toEqual([]);
    await page.click("List watches");
    expect(page.server.requests.map(({ pathname }) => pathname)).toEqual(["/api/watches"]);
    await waitFor(() => expect(page.text(".watch-failures")).toContain("server 3 did not respond"));
    expect(page.text(".watch-list")).toContain("Zooscope");
    expect(page.text(".watch-notes")).toContain("persistent recursive");
  });

  it("keeps the grouping and the filter in the URL", async () => {
    const page = await mountPage();
    await page.click("Watches");
    await page.click("List watches");
    await waitFor(() => page.find(".watch-list"));
    await page.click("By session");
    expect(page.text(".watch-list li")).toContain("node-2");
    await page.fill("Filter watches", "node");
    expect(location.search).toBe("?tab=watches&watches-by=session&watches=node");
  });

  it("is hidden without the permission", async () => {
    const page = await mountPage({ view: { permissions: new Set() } });
    expect(page.text('[aria-label="View"]')).not.toContain("Watches");
  });
});
