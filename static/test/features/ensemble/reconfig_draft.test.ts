import { expect, it } from "vitest";
import { ReconfigDraft } from "../../../src/features/ensemble/reconfig_draft";

const createMember = (id: string) => ({ id, host: `zk${id}`, client: 2181, quorum: 2888, election: 3888 });
const server1 = createMember("1");
const server2 = createMember("2");
const server3 = createMember("3");
const CONFIG_VERSION = "0x5";
const emptyDraft = new ReconfigDraft(CONFIG_VERSION, [server1, server2, server3]);

it("starts without changes", () => {
  expect(emptyDraft.hasChanges).toBe(false);
  expect(emptyDraft.describe()).toBe("Reconfigure");
});

it("combines changes to several members", () => {
  const draft = emptyDraft.withMemberChange(server1, "remove").withMemberChange(server2, "observer");
  expect(draft.describe()).toBe("Change 2 servers");
  expect(draft.toRequest()).toMatchObject({ remove: ["1"], roles: { 2: "observer" } });
});

it("keeps only the last change to each member", () => {
  const draft = emptyDraft
    .withMemberChange(server1, "remove")
    .withMemberChange(server2, "observer")
    .withMemberChange(server2, "remove");
  const { remove, roles } = draft.toRequest();
  expect(remove).toEqual(["1", "2"]);
  expect(roles).toEqual({});
});
