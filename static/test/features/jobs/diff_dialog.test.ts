import { expect, it } from "vitest";
import { DiffDialog } from "../../../src/features/jobs";
import { openDiff } from "./fake_diff_api";

it("copies all differences after a dry run", async () => {
  const page = await openDiff({
    "/a/x": { data: "left", version: 3 },
    "/b/x": { data: "right", version: 7 },
    "/a/new": { data: "", version: 0 },
  });
  const copies: unknown[] = [];
  page.server.handlers.unshift(({ pathname, body }) => {
    if (pathname === "/api/subtree") return { exists: true, znodes: 2 };
    if (pathname !== "/api/jobs/copy") return undefined;
    copies.push(body);
    const { path, dry_run } = body as { path: string; dry_run: boolean };
    return {
      job: {
        id: `copy${copies.length}`,
        kind: "subtree.copy",
        path,
        state: "done",
        parameters: { to: "/b", dry_run },
        report: { counts: { create: 1, overwrite: 1 }, differences: [] },
      },
    };
  });
  // The dialog looks up the other path in the fake znode tree.
  page.forest.add("/b");
  await page.open(new DiffDialog("/a"));
  await page.fill("Other path", "/b");
  await page.click("Diff");
  expect(page.text(".button-row")).toContain("Copy all to the left…");
  await page.click("Copy all to the right…");
  // "Copy all" overwrites the data and ACLs of the right side. An empty `cluster` means the current one.
  const body = {
    path: "/a",
    to: "/b",
    cluster: "",
    existing: "overwrite",
    ephemerals: "skip",
    acl: true,
    parents: true,
  };
  expect(copies).toEqual([{ ...body, dry_run: true }]);
  await page.click("Create 1, overwrite 1");
  expect(copies.slice(1)).toEqual([{ ...body, dry_run: false }]);
});
