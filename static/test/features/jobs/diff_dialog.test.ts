import { expect, it } from "vitest";
import { DiffDialog } from "../../../src/features/jobs";
import { openDiff } from "./fake_diff_api";
import type { OperatorPage } from "./support";

/**
 * Makes the fake server finish each copy job at once and report `counts`. Returns the list in which the bodies of the
 * copy requests are collected.
 */
function stubCopyJobs(page: OperatorPage, counts: { create: number; overwrite: number }): unknown[] {
  const requests: unknown[] = [];
  page.server.handlers.unshift(({ pathname, body }) => {
    if (pathname !== "/api/jobs/copy") return undefined;
    requests.push(body);
    const { path, to, dry_run } = body as { path: string; to: string; dry_run: boolean };
    return {
      job: {
        id: `copy${requests.length}`,
        kind: "subtree.copy",
        message: "",
        path,
        state: "done",
        parameters: { to, dry_run },
        report: { counts, differences: [] },
      },
    };
  });
  return requests;
}

/** Answers the checks that the dialogs make before they start a job. */
function stubPathChecks(page: OperatorPage): void {
  // The diff dialog requires that the other path exists in the fake znode tree.
  page.fakeTree.add("/b");
  // The copy dialog counts the znodes to copy.
  page.server.handlers.unshift(({ pathname }) =>
    pathname === "/api/subtree" ? { exists: true, znodes: 2 } : undefined,
  );
}

it("copies all differences after a dry run", async () => {
  // The fake server compares /a (left) with /b (right). "x" differs, and "new" exists only on the left.
  const page = await openDiff({
    "/a/x": { data: "left", version: 3 },
    "/b/x": { data: "right", version: 7 },
    "/a/new": { data: "", version: 0 },
  });
  const copyRequests = stubCopyJobs(page, { create: 1, overwrite: 1 });
  stubPathChecks(page);

  await page.open(new DiffDialog("/a"));
  await page.fill("Other path", "/b");
  await page.click("Diff");
  // "x" differs, so the report offers to copy in either direction. The test then copies /a to /b.
  expect(page.text(".button-row")).toContain("Copy all to the left…");

  await page.click("Copy all to the right…");
  // "Copy all" overwrites the data and ACLs of the right side.
  const body = { path: "/a", to: "/b", existing: "overwrite" };
  expect(copyRequests).toEqual([{ ...body, dry_run: true }]);

  // The button that confirms the copy is labeled with the counts from the dry run.
  await page.click("Overwrite 1, create 1");
  expect(copyRequests.slice(1)).toEqual([{ ...body, dry_run_id: expect.stringMatching(/./) }]);
});
