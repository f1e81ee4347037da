// A difference is one line of a job's report: a status, and a path that is relative to the root of the subtree.
import { describe, expect, it } from "vitest";
import type { Job } from "../../../src/api/endpoints";
import { resolveDifferencePath } from "../../../src/features/jobs/job_summary";
import { buildDifferenceTree } from "../../../src/features/jobs/job_report";
import { formatDifferenceStatus } from "../../../src/features/jobs/job_report";
import { createJob, OperatorPage } from "./support";

describe("resolveDifferencePath", () => {
  /** Resolves the path of a difference in a job whose source is /a, unless `job` has another `path`. */
  const resolve = (job: Partial<Job>, path: string, status: string) =>
    resolveDifferencePath(createJob({ path: "/a", ...job }), { path, status });

  it("resolves a path against the side on which the znode exists", () => {
    const diff = { kind: "subtree.diff" as const, parameters: { left: "/a", right: "/b/c" } };
    expect(resolve(diff, "x/y", "differs")).toBe("/a/x/y");
    expect(resolve(diff, "x", "only-right")).toBe("/b/c/x");
    expect(resolve(diff, "", "only-left")).toBe("/a");
    expect(resolve({ path: "/" }, "x", "only-left")).toBe("/x");
  });

  it("resolves a created znode against the destination of a copy", () => {
    const copy = { parameters: { to: "/b" } };
    expect(resolve(copy, "x", "create")).toBe("/b/x");
  });

  it("resolves a skipped znode against the source of a move, but against the destination of a copy", () => {
    expect(resolve({ kind: "subtree.move", parameters: { to: "/b" } }, "x", "skip")).toBe("/a/x");
    expect(resolve({ kind: "subtree.copy", parameters: { to: "/b" } }, "x", "skip")).toBe("/b/x");
  });
});

it("shows the warnings of a plan, and an overwrite after any number of deletions", async () => {
  const deletions = Array.from({ length: 150 }, (_, index) => ({ path: `n${index}`, status: "delete", source: true }));
  const differences = [...deletions, { path: "x", status: "overwrite" }];
  const report = { counts: { overwrite: 1, delete: 150 }, differences, truncated: false, warnings: ["Reload it."] };
  const page = await OperatorPage.create();
  await page.openJob(createJob({ kind: "subtree.move", parameters: { to: "/b", dry_run: true }, report }));
  expect(page.texts(".report-counts > *")).toEqual(["150 to delete", "1 to overwrite"]);
  expect(page.texts(".report li .link").slice(-2)).toEqual(["/app/n99", "/b/x"]);
  expect(page.text('[data-tone="unknown"]')).toBe("Reload it.");
});

it("keeps the label of an unchanged znode after the job was applied", () => {
  const isApplied = true;
  expect(formatDifferenceStatus("same", isApplied)).toBe("identical");
});

describe("buildDifferenceTree", () => {
  /** Formats each row, indented by its depth. "~" marks a difference; a row without it only groups its children. */
  const outline = (...paths: string[]) =>
    buildDifferenceTree(paths.map((path) => ({ path, status: "changed" }))).map(
      ({ difference, depth, name }) => `${"  ".repeat(depth)}${difference ? "~ " : ""}${name}`,
    );

  it("nests descendants and groups siblings under their parent", () => {
    const expected = [
      "~ ", // The root of the subtree, whose relative path is "".
      "  ~ a",
      "    ~ x",
      "  b/c", // Groups its two children.
      "    ~ 1",
      "    ~ 2",
      "  ~ b/d", // This is the only difference directly under "b", so "b" gets no row.
    ];
    expect(outline("", "a", "a/x", "b/c/1", "b/c/2", "b/d")).toEqual(expected);
  });

  it("does not group a single difference", () => {
    expect(outline("a/b/c")).toEqual(["~ a/b/c"]);
    expect(outline("a", "ab")).toEqual(["~ a", "~ ab"]);
  });
});
