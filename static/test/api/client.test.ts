// Tests the REST client. `client.run(method, id)` runs a named action, and `client.request` sends any request.
//
// A failed request has a `problem`. The problem code "unknown" means that a write may or may not have been applied.
import { describe, expect, it, vi } from "vitest";
import { actionUrl } from "../../src/api/actions";
import { ApiClient, withQuery } from "../../src/api/client";
import { saveCsrfToken } from "../../src/api/csrf";
import { ToastQueue } from "../../src/ui/toasts";
import { POLL_TIMEOUT_MS, reportOutcome } from "../../src/api/outcomes";

interface SentRequest {
  url: string;
  method: string | undefined;
  headers: Record<string, string>;
  body: unknown;
}

/** Creates a client with a fake `fetch`, and counts how often the client reports a change to its running actions. */
function createClient(respond: (url: string) => Promise<Response>) {
  const sentRequests: SentRequest[] = [];
  const fetcher = ((url: string, init?: RequestInit) => {
    sentRequests.push({
      url,
      method: init?.method,
      headers: init?.headers as Record<string, string>,
      body: init?.body,
    });
    return respond(url);
  }) as typeof fetch;
  let busyChangeCount = 0;
  const client = new ApiClient(() => busyChangeCount++, fetcher);
  return { client, sentRequests, getBusyChangeCount: () => busyChangeCount };
}

const json = (status: number, body: unknown) => Promise.resolve(new Response(JSON.stringify(body), { status }));

describe("ApiClient", () => {
  it("builds URLs with encoded IDs and queries", () => {
    expect(actionUrl("node.add", "")).toBe("/api/nodes");
    expect(actionUrl("node.kill", "node-3")).toBe("/api/nodes/node-3/kill");
    expect(actionUrl("server.start", "../a b")).toBe("/api/servers/..%2Fa%20b/start");
    expect(withQuery("/api/znodes", { path: "/a b&c=#\u202e", version: 3, as: undefined })).toBe(
      "/api/znodes?path=%2Fa%20b%26c%3D%23%E2%80%AE&version=3",
    );
  });

  it("sends the CSRF token, and a random UUID as the request ID", async () => {
    saveCsrfToken("the-token");
    const { client, sentRequests } = createClient(() => json(200, { result: "ok" }));
    const outcome = await client.run("node.kill", "node-3");
    expect(outcome).toEqual({ ok: true, problem: null, value: { result: "ok" }, auditId: null });
    expect(sentRequests[0]).toMatchObject({
      url: "/api/nodes/node-3/kill",
      method: "POST",
      headers: { "X-CSRFToken": "the-token" },
    });
    expect(sentRequests[0]?.headers["X-Request-Id"]).toMatch(
      /^[0-9a-f]{8}-[0-9a-f]{4}-4[0-9a-f]{3}-[89ab][0-9a-f]{3}-[0-9a-f]{12}$/,
    );
  });

  it("sends the body as JSON", async () => {
    const { client, sentRequests } = createClient(() => json(200, { result: "ok" }));
    await client.run("server.kill", "1", { force: true });
    expect(sentRequests[0]).toMatchObject({ body: '{"force":true}', headers: { "Content-Type": "application/json" } });
  });

  it("marks a running action as busy and ignores duplicates", async () => {
    let finish: (response: Response) => void = () => {};
    const { client, sentRequests, getBusyChangeCount } = createClient(
      () => new Promise((resolve) => (finish = resolve)),
    );
    const first = client.run("node.kill", "node-3");
    expect(client.busy.has("node.kill node-3")).toBe(true);
    expect(await client.run("node.kill", "node-3")).toBeNull();
    finish(new Response("{}", { status: 200 }));
    await first;
    expect(client.busy.size).toBe(0);
    expect(sentRequests).toHaveLength(1);
    expect(getBusyChangeCount(), "the start and the end must each be reported once").toBe(2);
  });

  it("returns the server's problem", async () => {
    const problem = {
      code: "would-lose-quorum",
      message: "Without server 1, only 1 of 3 servers would be up.",
      hint: "Start another server first.",
    };
    const { client } = createClient(() => json(409, { problem }));
    expect(await client.run("server.kill", "1")).toMatchObject({ ok: false, problem });
  });

  it("reports an unknown outcome without retrying when there is no response", async () => {
    const { client, sentRequests } = createClient(() => Promise.reject(new TypeError("network")));
    expect((await client.run("node.kill", "node-3"))?.problem?.code).toBe("unknown");
    expect(sentRequests).toHaveLength(1);
  });

  it.each([
    [502, "unknown"],
    [403, "not-permitted"],
    [500, "failed"],
  ])("maps status %i to the code %s if the response is not JSON", async (status, code) => {
    const { client } = createClient(() => Promise.resolve(new Response("<h1>no</h1>", { status })));
    expect((await client.run("node.kill", "node-3"))?.problem?.code).toBe(code);
  });

  it("supports PUT, POST and GET, sends a Blob unchanged, and omits the CSRF token from a GET", async () => {
    const { client, sentRequests } = createClient(() => json(200, {}));
    await client.request("PUT", "/api/acl", { query: { path: "/a" }, body: { acl: [], aversion: 0 } });
    const file = new Blob(["{}\n"], { type: "application/x-ndjson" });
    await client.request("POST", "/api/jobs/import", { query: { path: "/a" }, body: file });
    await client.request("GET", "/api/jobs");
    expect(sentRequests.map(({ method }) => method)).toEqual(["PUT", "POST", "GET"]);
    expect(sentRequests[1]).toMatchObject({ body: file, headers: { "Content-Type": "application/x-ndjson" } });
    expect(sentRequests[2]?.headers["X-CSRFToken"]).toBeUndefined();
  });

  it("keeps the other fields of an error response", async () => {
    const problem = { code: "wrong-version", message: "It was changed.", hint: "" };
    const { client } = createClient(() => json(409, { problem, current: { version: 8 } }));
    expect(await client.request("PUT", "/api/znodes")).toMatchObject({
      ok: false,
      problem,
      value: { current: { version: 8 } },
    });
  });

  it("treats a truncated response as unknown for a write and as failed for a read", async () => {
    const { client } = createClient(() => Promise.resolve(new Response('{"result": "o', { status: 200 })));
    expect((await client.request("POST", "/api/znodes")).problem?.code).toBe("unknown");
    expect((await client.request("GET", "/api/me")).problem?.code).toBe("failed");
  });
});

// The server later determines whether the write was applied. The client polls for this verdict by the write's audit ID.
describe("an unknown outcome", () => {
  const problem = { code: "unknown", message: "The connection was lost.", hint: "Check the current state." };

  it("is polled until it has a verdict, which updates the toast", async () => {
    const verdicts = [
      { verdict: "" },
      { verdict: "applied", verdict_message: "The znode was created in the same transaction." },
    ];
    const { client, sentRequests } = createClient((url) =>
      url === "/api/znodes" ? json(504, { problem, audit_id: 7 }) : json(200, verdicts.shift()),
    );
    const toasts = new ToastQueue();
    const outcome = await client.request("POST", "/api/znodes");
    const reported = reportOutcome(client, toasts, "Create /a", outcome);
    expect(toasts.items).toMatchObject([{ tone: "unknown", title: "Create /a: outcome unknown." }]);
    // The first two polls come after 1 s and 3 s.
    await vi.advanceTimersByTimeAsync(4_000);
    expect(await reported).toMatchObject({ verdict: "applied" });
    expect(sentRequests.map(({ method, url }) => `${method} ${url}`)).toEqual([
      "POST /api/znodes",
      "GET /api/actions/7",
      "GET /api/actions/7",
    ]);
    expect(toasts.items).toMatchObject([
      { tone: "done", title: "Create /a: succeeded.", text: "The znode was created in the same transaction." },
    ]);
  });

  it("stays unknown if there is no verdict within five minutes", async () => {
    const { client, sentRequests } = createClient(() => json(200, { verdict: "" }));
    const toasts = new ToastQueue();
    const reported = reportOutcome(client, toasts, "Create /a", { ok: false, problem, value: {}, auditId: 7 });
    await vi.advanceTimersByTimeAsync(POLL_TIMEOUT_MS + 20_000);
    expect(await reported).toBeNull();
    expect(toasts.items[0]?.tone).toBe("unknown");
    // The delay between polls grows to 15 s, so five minutes take fewer than 30 polls.
    expect(sentRequests.length).toBeLessThan(30);
  });
});
