import { expect, test } from "vitest";
import { tombstoneContent } from "../../../src/features/tree/row_element";
import type { DeletedChild } from "../../../src/live/protocol";

test("the description of a deleted ephemeral znode names its former owner", () => {
  const deletedChild: DeletedChild = { name: "lock", kind: "ephemeral", at: 1, owner_name: "worker-1" };
  const { description } = tombstoneContent(deletedChild, {
    path: "/lock",
    depth: 1,
    isExpanded: false,
    changeSign: "",
    steps: [],
    leaderLabel: "leader",
  });
  expect(description).toBe("deleted, was owned by worker-1");
});
