import { expect, it } from "vitest";
import { createNewServer, toServerSpec } from "../../../src/features/ensemble/new_server";

it("proposes the next ID and the ports of the other members for a new server", () => {
  const ports = { client: 2181, quorum: 2888, election: 3888 };
  const members = ["1", "2", "3"].map((id) => ({ id, host: `zk${id}.example.internal`, ...ports }));
  expect(toServerSpec(createNewServer(members))).toEqual({ id: "4", host: "", role: "participant", ...ports });
});
