// The tree panel's search also lists deleted znodes, which it finds through the history API.
import { expect, test, vi } from "vitest";
import { waitFor } from "../../support/clock";
import { mountTree } from "./search_harness";

/** A search starts this long after the last keystroke. */
const SEARCH_DELAY_MS = 200;

/** Returns a deletion as the history API reports it. */
const recordedDeletion = (path: string, { at, author = "" }: { at: number; author?: string }): object => ({
  id: path,
  zxid: "0x1",
  at,
  kind: "deleted",
  path,
  session: "",
  author,
  writes: 1,
  missing_reason: "",
});

test.each([
  ["a part of its name", "orders"],
  ["its whole path", "/app/orders"],
])("finds the root of a deleted subtree by %s, with time and author", async (_, text) => {
  const page = await mountTree();
  const tenMinutesAgo = page.view.serverNow - 10 * 60_000;
  const deletions = [
    recordedDeletion("/app/orders/1", { at: tenMinutesAgo }),
    recordedDeletion("/app/orders", { at: tenMinutesAgo, author: "anna" }),
    recordedDeletion("/app/orders/2", { at: tenMinutesAgo }),
  ];
  page.api.handlers.push(({ pathname, query }) =>
    pathname === "/api/history" && query.get("q") === text ? [200, deletions] : undefined,
  );
  page.type(text);
  // The history is searched for a whole path only after going to that path has failed.
  if (text.startsWith("/")) page.pressEnter();
  await page.waitForSearchEnd();
  await waitFor(() => {
    expect(
      [...page.root.querySelectorAll(".search-deleted li")].map((element) =>
        element.textContent.replace(/\s+/g, " ").trim(),
      ),
    ).toEqual(["/app/orders deleted 10 min ago, by anna"]);
  });
  page.root.querySelector<HTMLElement>(".search-deleted button")?.click();
  expect(page.view.selection).toEqual({ kind: "znode", path: "/app/orders" });
});

test("queries the history again for each search, and shows that it is loading", async () => {
  const page = await mountTree();
  const deleted: object[] = [];
  page.api.handlers.push(({ pathname }) => (pathname === "/api/history" ? [200, deleted] : undefined));
  const listed = (): string[] =>
    [...page.root.querySelectorAll(".search-deleted bdi")].map((element) => element.textContent ?? "");
  page.type("order-0042");
  // Advance the clock synchronously, so that the search starts but the history's response is not processed yet.
  vi.advanceTimersByTime(SEARCH_DELAY_MS);
  await page.root.querySelector<HTMLElement & { updateComplete: Promise<boolean> }>("zs-tree-search")!.updateComplete;
  expect(page.root.textContent).toContain("Searching deleted znodes…");
  page.type("");
  await page.advance(800);
  // The znode is deleted between two searches for the same text.
  deleted.push(recordedDeletion("/orders/order-0042", { at: page.view.serverNow }));
  page.type("order-0042");
  await page.waitForSearchEnd();
  await waitFor(() => {
    expect(listed()).toEqual(["/orders/order-0042"]);
  });
  expect(page.root.textContent).not.toContain("Searching deleted znodes…");
});

test("keeps one search of the history in flight, and then sends the latest text", async () => {
  const page = await mountTree();
  const { api } = page.services;
  const request = api.request.bind(api) as (...args: unknown[]) => Promise<unknown>;
  const pending: { text: string; finish: () => void }[] = [];
  vi.spyOn(api, "request").mockImplementation(((method: string, path: string, options: { query: { q: string } }) => {
    if (path !== "/api/history") return request(method, path, options);
    return new Promise<unknown>((resolve) => {
      pending.push({ text: options.query.q, finish: () => resolve({ ok: true, value: [], error: null }) });
    });
  }) as typeof api.request);
  for (const text of ["o", "or", "ord", "orders"]) {
    page.type(text);
    await page.advance(2 * SEARCH_DELAY_MS);
  }
  expect(pending.map(({ text }) => text)).toEqual(["o"]);
  pending[0]!.finish();
  await waitFor(() => expect(pending.map(({ text }) => text)).toEqual(["o", "orders"]));
});
