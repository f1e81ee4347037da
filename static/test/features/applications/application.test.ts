import { describe, expect, it } from "vitest";
import { getMemberName } from "../../../src/features/applications/application";

describe("getMemberName", () => {
  const session = "0x200000a3c4d0007";
  const longSequentialPath = "/l/_c_6a1f0c1e-0000-4000-8000-000000000000-latch-0000000003";

  it("prefers the label", () => {
    expect(getMemberName({ path: longSequentialPath, session, label: "w1" })).toBe("w1");
  });

  it("uses the znode's name if it is short and sequential", () => {
    expect(getMemberName({ path: "/l/n_0000000003", session: "0x1" })).toBe("n_0000000003");
  });

  it("uses the session if the znode's name is long", () => {
    expect(getMemberName({ path: longSequentialPath, session })).toBe("session 0x200000a3c4d0007");
  });

  it("uses the session if the znode's name is not sequential", () => {
    expect(getMemberName({ path: "/solr/overseer_elect/leader", session: "0x1" })).toBe("session 0x1");
  });
});
