import { expect, it } from "vitest";
import { groupMissingMetrics } from "../../../src/features/ensemble/missing_metrics";

it("groups missing metrics by source, and merges identical causes", () => {
  const timeout = (port: number) => ({ source: "AdminServer" as const, reason: `port ${port} timed out` });
  const groups = groupMissingMetrics(["1", "2", "3"], {
    1: { missing: [timeout(8080)] },
    2: { missing: [timeout(8080)] },
    3: { missing: [timeout(8081), { source: "mntr", reason: "not whitelisted" }] },
  });
  expect([...groups.keys()]).toEqual(["AdminServer", "mntr"]);
  expect(groups.get("AdminServer")!.map(({ serverIds }) => serverIds)).toEqual([["1", "2"], ["3"]]);
});
