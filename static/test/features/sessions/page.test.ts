// `new SessionsBackend(n)` serves n client sessions, followed by Zooscope's own. The first seven are named node-1 to
// node-7, and own two ephemeral znodes each. If n > 2, node-2 is disconnected. Without AdminServer, an ensemble
// reports neither connections nor expiry times.
//
// `session(i)` builds the session at index i of that list, so `session(0)` is node-1. "Churn" is the number of sessions
// that ended in the last minute. The "bridge" is the backend process that talks to ZooKeeper.
import { html } from "lit";
import { describe, expect, it } from "vitest";
import { sampleSessions, session, querySessions } from "../../../gallery/sessions";
import { NOW } from "../../../gallery/samples";
import { getRemainingTime } from "../../../src/features/sessions/expiry_countdown";
import { formatChurn, formatEndCause, formatSessionTotals } from "../../../src/features/sessions/labels";
import "../../../src/features/sessions/page";
import { buildSessionRows } from "../../../src/features/sessions/session_rows";
import { type Fixture, mount, type MountOptions } from "../../support/mount";
import { SessionsBackend } from "./backend";
import { waitFor } from "../../support/clock";

const PAGE = html`<zs-sessions-page></zs-sessions-page>`;

async function mountPage(backend: SessionsBackend, options: MountOptions = {}): Promise<Fixture> {
  const page = await mount(PAGE, { ...backend.mountOptions, url: "/sessions", ...options });
  // The header has a second paragraph once the sessions have loaded.
  await waitFor(() => page.find(".sessions-header .explanation + .explanation"));
  return page;
}

const waitForText = (page: Fixture, selector: string, text: string): Promise<void> =>
  waitFor(() => expect(page.text(selector)).toContain(text));

describe("sessions table", () => {
  it("lists each session with its expiry time and the source of that time", async () => {
    const page = await mountPage(new SessionsBackend(8));
    const rows = page.texts(".sessions-row");
    expect(rows).toHaveLength(8 + 1); // The clients and Zooscope.
    expect(rows[0]).toContain("node-1");
    // The expiry time was reported by the ensemble's leader, rather than estimated.
    expect(page.text(".sessions-countdown")).toContain("from leader");
    expect(rows[1]).toContain("disconnected");
    // Only node-1 to node-7 own ephemeral znodes, and only node-2 has no connection.
    expect(page.text(".explanation")).toContain("9 sessions and 14 ephemeral znodes; 1 session has no connection");
    expect(page.text()).toContain("Zooscope’s own");
  });

  it("labels an estimated expiry time", async () => {
    const backend = new SessionsBackend(1);
    backend.sessions = [session(0, { timeout: 4000, expires_at: NOW + 1000, expiry: "estimated" })];
    const page = await mountPage(backend);
    expect(page.find(".sessions-countdown").dataset["tooltip"]).toContain("estimated");
  });

  it("does not claim that all sessions are connected when servers do not list connections", async () => {
    const backend = new SessionsBackend(0, { hasAdminServer: false });
    backend.sessions = [session(0)];
    delete backend.sessions[0]!.connected;
    const page = await mountPage(backend);
    await page.click("Disconnected");
    await waitForText(page, ".sessions-empty", "Unknown: not every server lists its connections.");
    expect(page.text(".explanation")).toContain("At least 1 session");
  });

  it("counts the ephemerals of a session in each group", async () => {
    const backend = new SessionsBackend(1);
    // A group is a parent of ephemeral znodes. Its kind is "" if it matches no known recipe.
    const roles = [
      { group: "/team/locks", kind: "" as const, path: "/team/locks/a", znodes: 3 },
      { group: "/locks", kind: "lock" as const, path: "/locks/b", znodes: 2 },
    ];
    backend.sessions = [session(0, { roles, role_count: 2 })];
    const page = await mountPage(backend);
    expect(page.texts(".sessions-role")).toEqual(["3 ephemerals in /team/locks", "waiting for lock /locks (2 znodes)"]);
  });

  it("shows the secondary columns in the expanded row", async () => {
    const backend = new SessionsBackend(1);
    backend.sessions = [
      session(0, { client: "10.0.0.7:50122", last_seen_at: NOW - 2_000 }),
      session(1, { client: "" }),
    ];
    const page = await mountPage(backend);
    await page.click("node-1");
    await waitForText(page, ".sessions-detail-grid", "Client address: 10.0.0.7:50122. Last seen 2 s ago.");
    await page.click("node-2");
    await waitForText(page, ".sessions-detail-grid", "Client address: unknown.");
  });

  it("explains missing data and names the setting that provides it", async () => {
    const page = await mountPage(new SessionsBackend(3, { hasAdminServer: false }));
    expect(page.text(".sessions-missing")).toContain("admin.enableServer=true");
    expect(page.text()).toContain("unknown");
    expect(page.text(".sessions-header")).toContain("Session churn: no data.");
  });

  it("does not blame the configuration for missing churn while there is no leader", async () => {
    const backend = new SessionsBackend(3, { hasAdminServer: false });
    backend.topics.getOtherTopic = (name, query) =>
      name === "sessions"
        ? { ...querySessions(backend.sessions, query, { hasAdminServer: false }), has_leader: false }
        : null;
    const page = await mount(PAGE, { ...backend.mountOptions, url: "/sessions" });
    await waitForText(page, ".sessions-header", "ephemeral znodes");
    expect(page.text(".sessions-header")).not.toContain("Session churn");
  });

  it("paginates, sorts and filters on the bridge, and keeps the query in the URL", async () => {
    const backend = new SessionsBackend(120);
    const page = await mountPage(backend);
    // A page has 50 rows.
    expect(page.text(".sessions-pagination")).toContain("1–50 of 121");
    await page.click("Next");
    await waitForText(page, ".sessions-pagination", "51–100 of 121");
    await page.click("With ephemerals");
    await page.click("Expires in");
    await page.click("Expires in"); // The second click reverses the order.
    await page.fill("Search sessions", "node-3");
    await waitFor(() => expect(page.texts(".sessions-row")).toHaveLength(1));
    const query = Object.fromEntries(backend.queries.at(-1)!);
    // The offset is back at 0, because changing the query returns to the first page.
    expect(query).toMatchObject({ offset: "0", show: "owning", order: "expires", reverse: "yes", filter: "node-3" });
    expect(location.search).toBe("?show=owning&sort=expires&reverse=yes&filter=node-3");
  });

  it("restores the filter and the expanded row from the URL, even if the page number is out of range", async () => {
    const backend = new SessionsBackend(8);
    const page = await mountPage(backend, { url: `/sessions?filter=node-3&page=9&session=${backend.sessions[2]!.id}` });
    await waitForText(page, ".sessions-detail-grid", "Show node-3");
    expect(page.find<HTMLInputElement>("input").value).toBe("node-3");
  });

  it("shows only the session that another page links to, and passes its ID on to the list of writes", async () => {
    const backend = new SessionsBackend(8);
    const page = await mount(null, backend.mountOptions);
    page.services.navigation.showSession({ id: backend.sessions[2]!.id, history: false });
    await page.render(PAGE);
    await waitForText(page, ".sessions-detail-grid", "Show node-3");
    expect(page.texts(".sessions-row")).toHaveLength(1);
    await page.click("Show writes");
    expect(page.find<HTMLInputElement>("zs-top-writers input").value).toBe(backend.sessions[2]!.id);
  });

  it("unsubscribes when the page is removed", async () => {
    const backend = new SessionsBackend(3);
    const page = await mountPage(backend);
    expect([...backend.topics.open].some((topic) => topic.startsWith("sessions"))).toBe(true);
    await page.render(null);
    expect([...backend.topics.open]).toEqual([]);
  });

  it("keeps an ended session in its position for as long as the bridge reports it", () => {
    const sessions = sampleSessions(8);
    // The session at index 5 leaves the list. The cause "ended" means that a user expired it from Zooscope.
    const { id } = sessions[5]!;
    const query = new URLSearchParams();
    const rowsBefore = buildSessionRows({ ...querySessions(sessions, query), ended: {} }, []);
    const update = {
      ...querySessions(sessions.toSpliced(5, 1), query),
      ended: { [id]: { id, at: NOW, cause: "ended" as const, user: "ann" } },
    };
    const rowsAfter = buildSessionRows(update, rowsBefore);
    expect(formatEndCause(rowsAfter[5]!.ended!)).toBe("expired by ann");
    expect(rowsAfter).toHaveLength(rowsBefore.length);
    // The row survives further updates, until the bridge stops reporting the session as ended.
    expect(buildSessionRows(update, rowsAfter)[5]!.ended).not.toBeNull();
    expect(buildSessionRows({ ...update, ended: {} }, rowsAfter)).toHaveLength(rowsBefore.length - 1);
  });

  it("renders hostile names as text", async () => {
    const backend = new SessionsBackend(1);
    backend.sessions = [session(0, { name: "<img src=x onerror=alert(1)>\u202Eevil", client: "<b>1</b>" })];
    const page = await mountPage(backend);
    expect(page.root.querySelector("img, b b")).toBeNull();
    expect(page.text(".sessions-identity")).toContain("\\u202Eevil");
  });
});

describe("watches tab", () => {
  it("queries the servers only on request, and names those that did not respond", async () => {
    // In the fake response, server 3 has timed out. The watches belong to node-2 through node-7 and to Zooscope, and a
    // note explains Zooscope's persistent recursive watch.
    const page = await mountPage(new SessionsBackend(8));
    await page.click("Watches");
    expect(page.server.requests).toEqual([]);
    await page.click("List watches");
    expect(page.server.requests.map(({ pathname }) => pathname)).toEqual(["/api/watches"]);
    await waitForText(page, ".watch-failures", "server 3 did not respond");
    expect(page.text(".watch-list")).toContain("Zooscope");
    expect(page.text(".watch-notes")).toContain("persistent recursive");
  });

  it("keeps the grouping and the filter in the URL", async () => {
    const page = await mountPage(new SessionsBackend(8));
    await page.click("Watches");
    await page.click("List watches");
    await waitFor(() => page.find(".watch-list"));
    // The first session with a watch is node-2.
    await page.click("By session");
    expect(page.text(".watch-list li")).toContain("node-2");
    await page.fill("Filter watches", "node");
    expect(location.search).toBe("?tab=watches&watches-by=session&watches=node");
  });

  it("is hidden without the permission", async () => {
    const page = await mountPage(new SessionsBackend(3), { view: { permissions: new Set() } });
    expect(page.text('[aria-label="View"]')).not.toContain("Watches");
  });
});

describe("labels", () => {
  it("qualifies session churn that is a lower bound or an estimate", () => {
    expect(formatChurn({ ended: 2_000, complete: true })).toBe(
      "Session churn: 2,000 sessions ended in the last minute.",
    );
    expect(formatChurn({ ended: 5, complete: false })).toContain("at least 5 sessions");
    expect(formatChurn({ ended: 5, complete: true, estimated: true })).toContain("about 5 sessions");
  });

  it("never shows a negative remaining time", () => {
    const expiring = session(0, { timeout: 4000, expires_at: NOW + 1000 });
    expect(getRemainingTime(expiring, NOW)).toEqual({ ms: 1000, fraction: 0.25 });
    expect(getRemainingTime(expiring, NOW + 5000)).toEqual({ ms: 0, fraction: 0 });
  });

  it("does not say '0 sessions' if there are none", () => {
    expect(formatSessionTotals(querySessions([], new URLSearchParams()))).not.toContain("0 sessions");
  });

  it("does not predict an expiry while there is no leader to expire sessions", () => {
    const sessions = { ...querySessions([session(0, {})], new URLSearchParams()), unconnected: 1 };
    expect(formatSessionTotals(sessions)).toContain("1 session has no connection and will expire");
    expect(formatSessionTotals({ ...sessions, has_leader: false })).toMatch(/1 session has no connection\.$/);
  });
});
