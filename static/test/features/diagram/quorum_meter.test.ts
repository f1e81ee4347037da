import { expect, it } from "vitest";
import { ensemble } from "../../../gallery/samples";
import { wrapQuorumText } from "../../../src/features/diagram/quorum_meter";
import type { Ensemble } from "../../../src/live/protocol";

it("wraps the quorum description at phone width", () => {
  const phoneWidth = 358;
  const ensembleWithMessage = (message: string): Ensemble => ({
    ...ensemble([]),
    quorum: { size: 4, required: 3, up: 3, fault_tolerance: 0, has_quorum: false, message },
  });
  for (const message of [
    "needs 3 of 4, but has no leader",
    "needs 3 of 4, has none confirmed and 4 servers unreachable",
  ]) {
    const lines = wrapQuorumText(ensembleWithMessage(message), phoneWidth);
    expect(lines.map(({ text }) => text).join(" ")).toBe(message);
    expect(lines.every(({ end: rightEdge }) => rightEdge <= phoneWidth)).toBe(true);
    // Without a maximum width, the text is not wrapped.
    expect(wrapQuorumText(ensembleWithMessage(message))).toHaveLength(1);
  }
});
