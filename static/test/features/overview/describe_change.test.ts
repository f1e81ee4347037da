import { expect, it } from "vitest";
import { NOW } from "../../../gallery/samples";
import { describeChange } from "../../../src/features/overview/describe_change";
import type { Change } from "../../../src/live/protocol";

const describeWith = (fields: Partial<Change>) =>
  describeChange({ id: 1, at: NOW, kind: "data", path: "/config", ...fields });

it("includes the version and the number of coalesced writes", () => {
  // An `inferred` change was not observed directly, but found by comparing the tree before and after a reload.
  expect(describeWith({ version: 8, writes: 3, inferred: true })).toEqual({
    symbol: "~",
    action: "data set, version 8",
    details: "detected when the tree was reloaded; 3 writes, the last shown",
  });
});

const session = "0x200000abcde0007";

it.each<[Partial<Change>, string]>([
  [{ kind: "deleted", owner_name: "pg1" }, "was owned by pg1"],
  [{ session }, `by session ${session}`],
  [{ session, session_name: "node-3" }, "by node-3"],
  [{ kind: "created", session, session_name: "node-3", owner: session, owner_name: "node-3" }, "owned by node-3"],
])("names the owner or the author of %j", (fields, details) => {
  expect(describeWith(fields).details).toBe(details);
});

it("distinguishes a disconnection from an overload", () => {
  // A gap is a period in which Zooscope did not observe changes.
  expect(describeWith({ kind: "gap", gap_ms: 3_200 }).action).toBe("Zooscope was disconnected 3.2 s");
  expect(describeWith({ kind: "gap", gap_ms: 3_200, overloaded: true }).action).toBe("The tree was reloaded");
});

it("gives a time range for a change during a gap", () => {
  expect(describeWith({ kind: "deleted", gap_ms: 60_000 }).details).toMatch(/^between [\d:]{8} and [\d:]{8}$/);
});
