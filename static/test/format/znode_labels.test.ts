import { expect, test } from "vitest";
import { formatZnodeKind } from "../../src/format/znode_labels";

test("formats znode kinds", () => {
  const isSequential = true;
  expect(formatZnodeKind("ephemeral", isSequential)).toBe("ephemeral sequential");
  expect(formatZnodeKind("ttl")).toBe("TTL");
});
