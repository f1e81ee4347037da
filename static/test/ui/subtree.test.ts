import { expect, it, vi } from "vitest";
import type { AppComponent } from "../../src/ui/app_component";
import { SubtreeCounter } from "../../src/ui/subtree";

/** The counter waits this long between counts if the server responds at once. */
const REFRESH_DELAY_MS = 2_000;

it("refreshes once per interval if its host reconnects during a count", async () => {
  const request = vi.fn(async () => ({ ok: true, value: { exists: true, znodes: 1 } }));
  const host = {
    isConnected: true,
    view: { status: null },
    services: { api: { request } },
    addController: vi.fn(),
    requestUpdate: vi.fn(),
  };
  const counter = new SubtreeCounter(host as unknown as AppComponent, () => ["/app"], { shouldRefresh: () => true });

  // Reconnect before the first count has finished, then let the pending counts finish.
  counter.hostConnected();
  counter.hostDisconnected();
  counter.hostConnected();
  await vi.advanceTimersByTimeAsync(0);
  request.mockClear();

  await vi.advanceTimersByTimeAsync(3 * REFRESH_DELAY_MS);
  expect(request).toHaveBeenCalledTimes(3);
});
