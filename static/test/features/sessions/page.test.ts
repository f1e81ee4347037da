import { html } from "lit";
import { describe, expect, it } from "vitest";
import { NOW } from "../../samples/samples";
import { querySessions } from "../../samples/session_query";
import { session } from "../../samples/sessions";
import "../../../src/features/sessions/page";
import type { Session } from "../../../src/live/protocol";
import { waitFor } from "../../support/clock";
import { type Fixture, mount, type MountOptions } from "../../support/mount";
import { SessionsBackend } from "./backend";

const PAGE = html`<zs-sessions-page></zs-sessions-page>`;
/** For tests in which the number of sessions does not matter. */
const SAMPLE_SESSION_COUNT = 3;

async function mountPage(backend: SessionsBackend, options: MountOptions = {}): Promise<Fixture> {
  const page = await mount(PAGE, { ...backend.mountOptions, url: "/sessions", ...options });
  // Once the sessions have loaded, the header has two paragraphs: the totals, and the churn (how often sessions end).
  await waitFor(() => page.find(".sessions-header .explanation + .explanation"));
  return page;
}

/** Returns a fake backend that serves exactly these sessions. */
function backendWith(sessions: Session[], { hasAdminServer = true } = {}): SessionsBackend {
  const backend = new SessionsBackend(0, { hasAdminServer });
  backend.sessions = sessions;
  return backend;
}

/** Returns the sessions of clients named node-1, node-2 and so on. Each owns one ephemeral znode. */
const nodeSessions = (count: number): Session[] =>
  Array.from({ length: count }, (_, index) => `node-${index + 1}`).map((name, index) =>
    session(index, { name, node: name, ephemeral_count: 1 }),
  );

const waitForText = (page: Fixture, selector: string, text: string): Promise<void> =>
  waitFor(() => expect(page.text(selector)).toContain(text));

/** Waits until a client's row is expanded. Only the expanded row has a "Show …" button for the client. */
const waitForDetails = (page: Fixture, name: string) => waitForText(page, ".sessions-detail-grid", `Show ${name}`);

describe("sessions table", () => {
  it("lists each session with its expiry time and the source of that time", async () => {
    const backend = backendWith([
      // With `expiry: "server"`, the quorum leader has reported the expiry time. It is not an estimate.
      session(0, { name: "node-1", connected: true, ephemeral_count: 10, expiry_source: "server" }),
      session(1, { name: "node-2", connected: false, ephemeral_count: 4 }),
      session(2, { name: "Zooscope", connected: true, ephemeral_count: 0, is_zooscope: true }),
    ]);
    const page = await mountPage(backend);
    const rows = page.texts(".sessions-row");
    expect(rows).toHaveLength(3);
    expect(rows[0]).toContain("node-1");
    expect(page.text(".sessions-countdown")).toContain("from leader");
    expect(rows[1]).toContain("disconnected");
    expect(page.text(".explanation")).toContain("3 sessions and 14 ephemeral znodes; 1 session has no connection");
    expect(page.text()).toContain("Zooscope’s own");
  });

  it("labels an estimated expiry time", async () => {
    const backend = backendWith([session(0, { timeout_ms: 4000, expires_at: NOW + 1000, expiry_source: "estimated" })]);
    const page = await mountPage(backend);
    expect(page.find(".sessions-countdown").dataset["tooltip"]).toContain("estimated");
  });

  it("does not claim that all sessions are connected when servers do not list connections", async () => {
    // Without AdminServer, the servers do not list their connections.
    const { connected: _connected, ...withUnknownConnection } = session(0);
    const backend = backendWith([withUnknownConnection], { hasAdminServer: false });
    const page = await mountPage(backend);
    await page.click("Disconnected");
    await waitForText(page, ".sessions-empty", "Unknown: not every server lists its connections.");
    expect(page.text(".explanation")).toContain("At least 1 session");
  });

  it("counts the ephemerals of a session in each group", async () => {
    // A role is a membership in a group, a parent of ephemeral znodes. The kind "" means no known recipe.
    const roles = [
      { group: "/team/locks", kind: "" as const, path: "/team/locks/a", znodes: 3 },
      { group: "/locks", kind: "lock" as const, path: "/locks/b", znodes: 2, is_leader: false },
    ];
    const backend = backendWith([session(0, { roles, role_count: roles.length })]);
    const page = await mountPage(backend);
    expect(page.texts(".sessions-role")).toEqual(["3 ephemerals in /team/locks", "waiting for lock /locks (2 znodes)"]);
  });

  it("shows the secondary columns in the expanded row", async () => {
    const backend = backendWith([
      session(0, { name: "node-1", client: "10.0.0.7:50122", last_seen_at: NOW - 2_000 }),
      session(1, { name: "node-2", client: "" }),
    ]);
    const page = await mountPage(backend);
    await page.click("node-1");
    await waitForText(page, ".sessions-detail-grid", "Client address: 10.0.0.7:50122. Last seen 2 s ago.");
    await page.click("node-2");
    await waitForText(page, ".sessions-detail-grid", "Client address: unknown.");
  });

  it("explains missing data and names the setting that provides it", async () => {
    // Without AdminServer, the expiry times and the churn are unknown.
    const page = await mountPage(new SessionsBackend(SAMPLE_SESSION_COUNT, { hasAdminServer: false }));
    expect(page.text(".sessions-missing")).toContain("admin.enableServer=true");
    expect(page.text()).toContain("unknown");
    expect(page.text(".sessions-header")).toContain("churn: no data");
  });

  it("does not blame the configuration for missing churn while there is no leader", async () => {
    const backend = new SessionsBackend(SAMPLE_SESSION_COUNT, { hasAdminServer: false });
    // Only the leader measures churn. Serve the usual session list, but report that the ensemble has no leader.
    backend.topics.getOtherTopic = (topicName, query) => {
      if (topicName !== "sessions") return null;
      return { ...querySessions(backend.sessions, query, { hasAdminServer: false }), has_leader: false };
    };
    // `mountPage` would wait for the paragraph about churn, so wait for the totals instead.
    const page = await mount(PAGE, { ...backend.mountOptions, url: "/sessions" });
    await waitForText(page, ".sessions-header", "ephemeral znodes");
    expect(page.text(".sessions-header")).not.toContain("Session churn");
  });

  it("paginates, sorts and filters on the backend, and keeps the query in the URL", async () => {
    const backend = backendWith(nodeSessions(121));
    const page = await mountPage(backend);
    // A page has 50 rows.
    expect(page.text(".sessions-pagination")).toContain("1–50 of 121");
    await page.click("Next");
    await waitForText(page, ".sessions-pagination", "51–100 of 121");

    await page.click("With ephemerals"); // Sets show=owning.
    await page.click("Expires in"); // Sorts by this column.
    await page.click("Expires in"); // The second click reverses the order.
    await page.fill("Search sessions", "node-121");
    await waitFor(() => expect(page.texts(".sessions-row")).toHaveLength(1));
    const query = Object.fromEntries(backend.queries.at(-1)!);
    // The offset is back at 0, because changing the query returns to the first page.
    expect(query).toMatchObject({ offset: "0", show: "owning", order: "expires", reverse: "yes", filter: "node-121" });
    // The URL has the same parameters, except that `order` is called `sort` and the first page is implied.
    expect(location.search).toBe("?show=owning&sort=expires&reverse=yes&filter=node-121");
  });

  it("restores the filter and the expanded row from the URL, even if the page number is out of range", async () => {
    const backend = backendWith(nodeSessions(3));
    const node3 = backend.sessions[2]!;
    const page = await mountPage(backend, { url: `/sessions?filter=node-3&page=9&session=${node3.id}` });
    await waitForDetails(page, "node-3");
    expect(page.find<HTMLInputElement>("input").value).toBe("node-3");
  });

  it("shows only the session that another page links to, and passes its ID on to the list of writes", async () => {
    const backend = backendWith(nodeSessions(3));
    const node3 = backend.sessions[2]!;
    const page = await mount(null, backend.mountOptions);
    page.services.navigation.showSession(node3.id);
    await page.render(PAGE);
    await waitForDetails(page, "node-3");
    expect(page.texts(".sessions-row")).toHaveLength(1);
    await page.click("Show writes");
    expect(page.find<HTMLInputElement>("zs-top-writers input").value).toBe(node3.id);
  });

  it("unsubscribes when the page is removed", async () => {
    const backend = backendWith(nodeSessions(3));
    const page = await mountPage(backend);
    expect([...backend.topics.open].some((topic) => topic.startsWith("sessions"))).toBe(true);
    await page.render(null);
    expect([...backend.topics.open]).toEqual([]);
  });

  it("renders hostile names as text", async () => {
    const backend = backendWith([session(0, { name: "<img src=x onerror=alert(1)>\u202Eevil", client: "<b>1</b>" })]);
    const page = await mountPage(backend);
    // Match only a nested <b>, because the page has <b> elements of its own.
    expect(page.root.querySelector("img, b b")).toBeNull();
    expect(page.text("tbody .sessions-identity")).toContain("\\u202Eevil");
  });
});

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
    "0x2": { name: "Zooscope", count: 1, paths: ["/"], server: "1", is_zooscope: true },
  },
  notes: ["Zooscope has a persistent recursive watch on /."],
};

/** Mounts the sessions page, which contains the tab. */
async function mountPageWithWatches(options: MountOptions = {}): Promise<Fixture> {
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
    const page = await mountPageWithWatches();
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
    const page = await mountPageWithWatches();
    await page.click("Watches");
    await page.click("List watches");
    await waitFor(() => page.find(".watch-list"));
    await page.click("By session");
    expect(page.text(".watch-list li")).toContain("node-2");
    await page.fill("Filter watches", "node");
    expect(location.search).toBe("?tab=watches&watches-by=session&watches=node");
  });

  it("is hidden without the permission", async () => {
    const page = await mountPageWithWatches({ view: { permissions: new Set() } });
    expect(page.text('[aria-label="View"]')).not.toContain("Watches");
  });
});
