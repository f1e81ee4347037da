import { describe, expect, it } from "vitest";
import { getQuorumWarning, getPartitionConfirmation } from "../../../src/features/lab/partitions";
import { formatShortList } from "../../../src/features/lab/faults";
import type { Lab } from "../../../src/live/protocol";

const ISOLATION_WARNING = "Isolating server 1 loses the quorum.";
const PAIR_WARNING = "Separating servers 1 and 2 loses the quorum.";

/**
 * `quorum_warnings` has a text for each network link whose partition would lose the quorum, keyed by "FROM>TO". For a
 * server, "ensemble" means all other servers.
 */
const lab: Lab = {
  faults: {},
  links: {},
  processes: {},
  quorum_warnings: {
    "server-1>ensemble": ISOLATION_WARNING,
    "server-1>server-2": PAIR_WARNING,
    "server-2>server-1": PAIR_WARNING,
  },
};

describe("a partition", () => {
  it("has the same quorum warning in either direction", () => {
    expect(getQuorumWarning(lab, { from: "server-1", to: "ensemble" })).toBe(ISOLATION_WARNING);
    // `both: false` is a one-way partition.
    expect(getQuorumWarning(lab, { from: "ensemble", to: "server-1", both: false })).toBe(ISOLATION_WARNING);
    expect(getQuorumWarning(lab, { from: "server-2", to: "server-1" })).toBe(PAIR_WARNING);
  });

  it("has no quorum warning unless the lab lists one for its link", () => {
    expect(getQuorumWarning(lab, { from: "server-3", to: "ensemble" })).toBe("");
    expect(getQuorumWarning(lab, { from: "node-1", to: "ensemble" })).toBe("");
    expect(getQuorumWarning(null, { from: "server-1", to: "ensemble" })).toBe("");
  });

  it("names its endpoints in the confirmation", () => {
    expect(
      getPartitionConfirmation({ from: "server-1", to: "ensemble", seconds: 300 }, "Quorum warning."),
    ).toMatchObject({
      title: "Partition the link between server 1 and the other servers?",
      paragraphs: [
        "Quorum warning.",
        "Sessions cannot expire without a quorum. The partition ends after 5 min, or when you heal it.",
      ],
    });
    expect(getPartitionConfirmation({ from: "ensemble", to: "server-1", both: false }, "").title).toBe(
      "Partition the link from the other servers to server 1?",
    );
    expect(getPartitionConfirmation({ from: "server-1", to: "server-2", both: false }, "").title).toBe(
      "Partition the link from server 1 to server 2?",
    );
  });
});

it("abbreviates lists of more than three names", () => {
  expect([1, 2, 3, 4].map((n) => formatShortList(["a", "b", "c", "d"].slice(0, n)))).toEqual([
    "a",
    "a and b",
    "a, b and c",
    "a, b and 2 more",
  ]);
});
