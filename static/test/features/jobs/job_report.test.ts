// A difference is one line of a job's report: a status, and a path that is relative to the root of the subtree.
import { describe, expect, it } from "vitest";
import type { Job } from "../../../src/api/endpoints";
import { resolveDifferencePath } from "../../../src/features/jobs/comparison";
import { buildDifferenceTree } from "../../../src/features/jobs/job_report";
import { formatDifferenceStatus } from "../../../src/features/jobs/job_report";
import { wasApplied } from "../../../src/features/jobs/job_summary";
import { createJob } from "./support";

describe("resolveDifferencePath", () => {
  /** Resolves the path of a difference in a job whose source is /a, unless `job` has another `path`. */
  const resolve = (job: Partial<Job>, path: string, status: string) =>
    resolveDifferencePath(createJob({ path: "/a", ...job }), { path, status });

  it("resolves a path against the side on which the znode exists", () => {
    const diff = { parameters: { left: "/a", right: "/b/c" } };
    expect(resolve(diff, "x/y", "differs")).toBe("/a/x/y");
    expect(resolve(diff, "x", "only-right")).toBe("/b/c/x");
    expect(resolve(diff, "", "only-left")).toBe("/a");
    expect(resolve({ path: "/" }, "x", "only-left")).toBe("/x");
  });

  it("returns null for a znode that exists only in an uploaded file", () => {
    const diffWithFile = { parameters: { name: "export.ndjson" } };
    expect(resolve(diffWithFile, "x", "only-right")).toBeNull();
  });

  it("resolves a created znode against the destination of a copy", () => {
    const copy = { parameters: { to: "/b" } };
    expect(resolve(copy, "x", "create")).toBe("/b/x");
  });

  it("resolves a skipped znode against the source of a move, but against the destination of a copy", () => {
    const job = (counts: Record<string, number>) => ({
      parameters: { to: "/b" },
      report: { counts, differences: [], truncated: false },
    });
    // Only the report of a move has a "moved" count.
    expect(resolve(job({ moved: 3, skip: 1 }), "x", "skip")).toBe("/a/x");
    expect(resolve(job({ skip: 1 }), "x", "skip")).toBe("/b/x");
  });
});

it("labels changes as planned after a dry run or an aborted job", () => {
  const label = (job: Partial<Job>) => formatDifferenceStatus("create", wasApplied(createJob(job)));
  expect(label({ state: "done" })).toBe("created");
  expect(label({ state: "done", parameters: { dry_run: true } })).toBe("to create");
  expect(label({ state: "canceled" })).toBe("to create");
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
