// Tests the descriptions of adding, removing and wiping servers. `server(n)` builds a running follower with the ID n.
import { describe, expect, it } from "vitest";
import { ensemble, server } from "../../../gallery/samples";
import { type Action, findAction } from "../../../src/features/overview/actions";
import { describeVoterChange, getFaultTolerance } from "../../../src/features/overview/quorum";
import { getConfirmationParagraphs } from "../../../src/features/overview/server_confirmation";
import { getRemovalBlocker, describeServerAction } from "../../../src/features/overview/server_consequences";

describe("changing the number of voters", () => {
  // A quorum is a majority of the voters. The fault tolerance is the number of voters beyond the quorum.
  it.each([
    { before: 3, after: 4, description: "4 voters, quorum of 3, fault tolerance stays at 1" },
    { before: 4, after: 5, description: "5 voters, quorum of 3, fault tolerance rises from 1 to 2" },
    { before: 3, after: 2, description: "2 voters, quorum of 2, fault tolerance drops from 1 to 0" },
    { before: 1, after: 2, description: "2 voters, quorum of 2, fault tolerance stays at 0" },
    { before: 2, after: 1, description: "1 voter, quorum of 1, fault tolerance stays at 0" },
    { before: 3, after: 3, description: "3 voters, quorum of 2, fault tolerance 1" },
  ])("describes a change from $before to $after voters", ({ before, after, description }) => {
    expect(describeVoterChange(before, after)).toBe(description);
    expect(getFaultTolerance(after)).toBe(Math.floor((after - 1) / 2));
  });

  const action = (method: string) => findAction(method) as Action;
  const threeServers = ensemble([server(1), server(2, { role: "leading" }), server(3)]);

  it("explains the effect of Remove and Wipe", () => {
    expect(describeServerAction(action("server.remove"), threeServers.servers["3"]!, threeServers)).toBe(
      "Leaves 2 voters, quorum of 2, fault tolerance drops from 1 to 0.",
    );
    // Server 2 is the leader.
    expect(getConfirmationParagraphs("server.remove", threeServers.servers["2"]!, threeServers).at(-1)).toContain(
      "a new leader is elected immediately",
    );
    expect(getConfirmationParagraphs("server.wipe", threeServers.servers["3"]!, threeServers)[0]).toContain(
      "Wiping server 3 leaves 2 of 3 servers. There is still a quorum",
    );
  });

  it("blocks a removal that would lose the quorum", () => {
    const oneServerDown = ensemble([server(1), server(2, { role: "leading" }), server(3, { role: "down" })]);
    expect(getRemovalBlocker(oneServerDown.servers["1"]!, oneServerDown)).toBe(
      "Only 1 of the 2 remaining voters would be serving, and 2 are needed.",
    );
    // Nothing blocks the removal of the server that is down.
    expect(getRemovalBlocker(oneServerDown.servers["3"]!, oneServerDown)).toBe("");
    const single = ensemble([server(1, { role: "leading" })]);
    expect(getRemovalBlocker(single.servers["1"]!, single)).toContain("last voting server");
  });

  it("uses the singular if only one voter would remain", () => {
    const twoServers = ensemble([server(1, { role: "leading" }), server(2, { role: "down" })]);
    expect(getRemovalBlocker(twoServers.servers["1"]!, twoServers)).toBe(
      "The only remaining voter would not be serving.",
    );
  });
});
