// The outcome of a write is unknown if ZooKeeper's reply was lost. The server later determines whether the write was
// applied. `reportOutcome` shows a toast, and polls for this verdict by the write's ID in the audit log.
import { describe, expect, it, vi } from "vitest";
import { POLL_TIMEOUT_MS, reportOutcome } from "../../src/api/outcomes";
import { ToastQueue } from "../../src/ui/toasts";
import { createClient, jsonResponse } from "./client_fixture";

describe("an unknown outcome", () => {
  const problem = { code: "unknown", message: "The connection was lost.", hint: "Check the current state." };

  it("is polled until it has a verdict, which updates the toast", async () => {
    const pollResponses = [
      { verdict: "" }, // No verdict yet.
      { verdict: "applied", verdict_message: "The znode was created in the same transaction." },
    ];
    const { client, sentRequests } = createClient((url) =>
      url === "/api/znodes" ? jsonResponse(504, { problem, audit_id: 7 }) : jsonResponse(200, pollResponses.shift()),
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
    const { client, sentRequests } = createClient(() => jsonResponse(200, { verdict: "" }));
    const toasts = new ToastQueue();
    const reported = reportOutcome(client, toasts, "Create /a", { ok: false, problem, value: {}, auditId: 7 });
    // The extra 20 s let the last delay between polls, at most 15 s, run out.
    await vi.advanceTimersByTimeAsync(POLL_TIMEOUT_MS + 20_000);
    expect(await reported).toBeNull();
    expect(toasts.items[0]?.tone).toBe("unknown");
    // The delay between polls grows to 15 s, so five minutes take fewer than 30 polls.
    expect(sentRequests.length).toBeLessThan(30);
  });
});
