import { describe, expect, it } from "vitest";
import type { RequestHandler } from "../../../gallery/fake_api";
import { currentTargets } from "../../../src/features/znodes/targets";
import { mountAsOperator, OK, problem, ZnodeFixture } from "./fixture";

/** Returns a znode as it was when the user selected it. `czxid` is the transaction that created it. */
const selected = (path: string, { children = 0 } = {}) => ({ path, version: 2, czxid: "0x2a", children });

/** Reports the size of the subtree at `path`. Each znode has 100 bytes. `sessions` counts the ephemerals by owner. */
const countFor =
  (path: string, counts: { znodes: number; ephemerals?: number; sessions?: Record<string, number> }): RequestHandler =>
  ({ pathname, path: requestedPath }) =>
    pathname === "/api/subtree" && requestedPath === path
      ? { exists: true, bytes: 100 * counts.znodes, ephemerals: 0, unreadable: 0, sessions: {}, ...counts }
      : undefined;

/** Reports that every subtree is a single znode of 3 bytes. */
const countAsLeaf: RequestHandler = ({ pathname }) =>
  pathname === "/api/subtree"
    ? { exists: true, znodes: 1, bytes: 3, ephemerals: 0, unreadable: 0, sessions: {} }
    : undefined;

const acceptDeletions: RequestHandler = ({ method }) => (method === "DELETE" ? OK : undefined);

/** Responds to the deletion of `failingPath` with `failure`, and accepts all other deletions. */
function failDeletionOf(failingPath: string, failure: [status: number, body: object]): RequestHandler {
  return ({ method, path }) => {
    if (method !== "DELETE") return undefined;
    return path === failingPath ? failure : OK;
  };
}

async function openBulkDelete(
  znodes: readonly ReturnType<typeof selected>[],
  ...handlers: RequestHandler[]
): Promise<ZnodeFixture> {
  const page = await mountAsOperator(...handlers);
  for (const znode of znodes) page.services.znodeSelection.toggle(znode);
  await page.runAction("delete", ...znodes.map(({ path }) => path));
  await page.settle();
  return page;
}

const writeRequests = (page: ZnodeFixture) => page.server.requests.filter(({ method }) => method !== "GET");

describe("without children", () => {
  it("deletes each znode at its selected version and reports each result", async () => {
    const page = await openBulkDelete(
      [selected("/a"), selected("/b"), selected("/c")],
      countAsLeaf,
      failDeletionOf("/b", [409, problem("wrong-version", "It was changed.")]),
    );
    expect(page.text()).toContain(
      "A znode without children is deleted only if it has not changed since you selected it.",
    );
    expect(page.text(".subtree-size")).toBe("3 znodes with 9 B of data.");
    await page.click("Delete 3 znodes");
    await page.settle();
    expect(page.text()).toContain("2 of 3 done; 1 failed.");
    expect(page.text()).toContain("It was changed.");
    expect(
      writeRequests(page).map(({ path, query }) => `${path} ${query.get("version")} ${query.get("czxid")}`),
    ).toEqual(["/a 2 0x2a", "/b 2 0x2a", "/c 2 0x2a"]);
    expect(page.services.znodeSelection.size).toBe(0);
  });

  it("ignores a znode that was selected after the menu opened", async () => {
    const page = await mountAsOperator(countAsLeaf);
    const { znodeActions, znodeSelection } = page.services;
    znodeSelection.extend([selected("/a"), selected("/b")]);
    const opener = null;
    znodeActions.openMenu(page.view, currentTargets(page.view, znodeSelection), { x: 0, y: 0 }, opener);
    znodeSelection.extend([selected("/c")]);
    await page.runAction("delete", ...znodeActions.menu!.targets);
    await page.settle();
    await page.click("Delete 2 znodes");
    await page.settle();
    expect(writeRequests(page).map(({ path }) => path)).toEqual(["/a", "/b"]);
  });

  it("stops at the first unknown outcome", async () => {
    const page = await openBulkDelete(
      [selected("/a"), selected("/b"), selected("/c")],
      countAsLeaf,
      failDeletionOf("/b", [504, problem("unknown")]),
    );
    await page.click("Delete 3 znodes");
    await page.settle();
    expect(page.text()).toContain("1 of 3 done; 1 unknown, 1 pending.");
  });

  it("deletes nothing if counting fails", async () => {
    const failOtherCounts: RequestHandler = ({ pathname }) =>
      pathname === "/api/subtree" ? [503, problem("bridge-unavailable", "The bridge did not respond.")] : undefined;
    const page = await openBulkDelete([selected("/a"), selected("/b")], countFor("/a", { znodes: 1 }), failOtherCounts);
    expect(page.text('[role="alert"]')).toContain("The bridge did not respond.");
    await page.click("Delete");
    expect(writeRequests(page)).toEqual([]);
  });

  it("reports the progress in a toast if the dialog is closed early", async () => {
    let releaseRequest: () => void = () => {};
    const page = await openBulkDelete([selected("/a"), selected("/b"), selected("/c")], countAsLeaf, acceptDeletions);
    // Hold back the first deletion until `releaseRequest` is called.
    const request = page.services.api.request.bind(page.services.api);
    page.services.api.request = async (...parameters) => {
      if (parameters[0] === "DELETE") await new Promise<void>((resolve) => (releaseRequest = resolve));
      return request(...parameters);
    };
    await page.click("Delete 3 znodes");
    page.services.dialogs.close();
    await page.settle();
    expect(page.services.toasts.items.at(-1)).toMatchObject({ tone: "unknown", title: "Delete 3 znodes: stopping…" });
    releaseRequest();
    await page.settle();
    expect(page.services.toasts.items).toHaveLength(1);
    expect(page.services.toasts.items[0]).toMatchObject({
      tone: "problem",
      title: "Delete 3 znodes: stopped.",
      text: "1 of 3 done; 2 pending.",
    });
    expect(writeRequests(page)).toHaveLength(1);
  });
});

describe("with children", () => {
  const finishedJob = (path: string) => ({
    id: `j${path}`,
    kind: "subtree.delete",
    path,
    user: "ann",
    state: "done",
    done: 1,
    total: 1,
    message: "Removed.",
    problem: null,
    parameters: {},
    report: null,
    canceling: false,
    ended_at: 1,
  });

  const acceptDeleteJobs: RequestHandler = ({ pathname, body }) =>
    pathname === "/api/jobs/delete" ? [202, { job: finishedJob((body as { path: string }).path) }] : undefined;

  const SELECTION = [
    selected("/a", { children: 3 }),
    selected("/a/x"),
    selected("/b", { children: 9 }),
    selected("/c"),
  ];
  // The total is 4 + 451 + 1 = 456. /a/x is not counted separately, because it is under /a.
  const COUNTS = [
    countFor("/a", { znodes: 4, ephemerals: 2, sessions: { "0xbeef": 2 } }),
    countFor("/b", { znodes: 451, ephemerals: 1, sessions: { "0xbeef": 1 } }),
    countFor("/c", { znodes: 1 }),
  ];

  it("shows the total size, and the size of each subtree", async () => {
    const page = await openBulkDelete(SELECTION, ...COUNTS);
    expect(page.text()).toContain("Delete 456 znodes?");
    // 456 znodes of 100 bytes are 44.5 KiB.
    expect(page.text(".subtree-size")).toBe(
      "456 znodes with 44.5 KiB of data. 3 are ephemeral, owned by these sessions: session 0xbeef 3 znodes",
    );
    expect(page.text()).toContain("2 selected znodes have children, which will also be deleted.");
    expect(page.text()).toContain("A znode with children is deleted recursively");
    // The path and the size are adjacent elements, with no space between them.
    expect(page.text(".batch")).toContain(["/b", "451 znodes, 44 KiB"].join(""));
  });

  it("requires the total to be typed", async () => {
    const page = await openBulkDelete(SELECTION, ...COUNTS);
    expect(page.button("Delete 456 znodes").disabled).toBe(true);
    await page.type("Confirmation", "delete 3");
    expect(page.button("Delete 456 znodes").disabled).toBe(true);
    await page.type("Confirmation", "delete 456");
    expect(page.button("Delete 456 znodes").disabled).toBe(false);
  });

  it("limits each recursive deletion to the count that was shown, even if the subtree has grown", async () => {
    let hasGrown = false;
    // The first handler that responds wins, so this one overrides `COUNTS`.
    const countAfterGrowth: RequestHandler = (request) =>
      hasGrown ? countFor("/a", { znodes: 400 })(request) : undefined;
    const page = await openBulkDelete(SELECTION, countAfterGrowth, ...COUNTS, acceptDeleteJobs, acceptDeletions);
    await page.type("Confirmation", "delete 456");
    hasGrown = true;
    await page.click("Delete 456 znodes");
    await page.settle();
    expect(writeRequests(page).map(({ method, path, body }) => [method, path, body])).toEqual([
      // Each subtree is deleted by a job, whose path is in the body rather than in the query.
      ["POST", "", { path: "/a", confirm: "/a", znodes: 4, max_znodes: 4 }],
      ["POST", "", { path: "/b", confirm: "/b", znodes: 451, max_znodes: 451 }],
      ["DELETE", "/c", undefined],
    ]);
    expect(page.text()).toContain("3 of 3 done.");
  });

  it("omits the rule for znodes without children if all selected znodes have children", async () => {
    const page = await openBulkDelete(
      [selected("/a", { children: 3 }), selected("/b", { children: 9 })],
      countFor("/a", { znodes: 4 }),
      countFor("/b", { znodes: 10 }),
    );
    expect(page.text()).toContain("A znode with children");
    expect(page.text()).not.toContain("A znode without children");
  });

  it("accepts the confirmation with or without a thousands separator", async () => {
    const page = await openBulkDelete(
      [selected("/a", { children: 3 }), selected("/b", { children: 9 })],
      countFor("/a", { znodes: 1_000 }),
      countFor("/b", { znodes: 500 }),
    );
    expect(page.text()).toContain("Type delete 1,500");
    for (const text of ["delete 1,500", "delete 1500"]) {
      await page.type("Confirmation", text);
      expect(page.button("Delete 1,500 znodes").disabled).toBe(false);
    }
  });
});
