// Tests adding and removing servers in the lab. `server(n)` builds a running follower with the ID n.
import { html, render } from "lit";
import { describe, expect, it } from "vitest";
import { ensemble, sample, server } from "../../../gallery/samples";
import { renderMembership } from "../../../src/features/lab/membership";
import { type Action, findAction } from "../../../src/features/overview/actions";
import { describeVoterChange, getFaultTolerance } from "../../../src/features/overview/quorum";
import {
  getRemovalBlocker,
  describeServerAction,
  getConfirmationParagraphs,
} from "../../../src/features/overview/server_consequences";
import { getConfirmation } from "../../../src/app/confirmation";
import type { ViewState } from "../../../src/live/view";

describe("changing the number of voters", () => {
  it.each([
    [3, 4, "4 voters, quorum of 3, fault tolerance stays at 1"],
    [4, 5, "5 voters, quorum of 3, fault tolerance rises from 1 to 2"],
    [3, 2, "2 voters, quorum of 2, fault tolerance drops from 1 to 0"],
    [1, 2, "2 voters, quorum of 2, fault tolerance stays at 0"],
    [2, 1, "1 voter, quorum of 1, fault tolerance stays at 0"],
    [3, 3, "3 voters, quorum of 2, fault tolerance 1"],
  ])("describes a change from %i to %i voters", (before, after, description) => {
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

describe("the lab's server list", () => {
  const renderSection = (overrides: object, runningActions: string[] = []) => {
    const root = document.createElement("div");
    const view = {
      ...sample("failover"),
      permissions: new Set(["server.add", "server.remove", "server.wipe"]),
      runningActions: new Set(runningActions),
      ...overrides,
    } as ViewState;
    render(html`${renderMembership(view)}`, root);
    return { root, view, text: (root.textContent ?? "").replace(/\s+/g, " ") };
  };
  /** Returns an ensemble of the servers 1 to `count`, led by server 1. */
  const ensembleOfSize = (count: number) =>
    ensemble(
      Array.from({ length: count }, (_, index) =>
        server(index + 1, { role: index === 0 ? "leading" : "following", actions: ["stop", "remove", "wipe"] }),
      ),
    );

  it("allows at most seven servers", () => {
    const isAddDisabled = (count: number): boolean => {
      const { root } = renderSection({ ensemble: ensembleOfSize(count) });
      const addButton = root.querySelector<HTMLButtonElement>(".lab-toolbar button")!;
      return addButton.disabled;
    };
    expect([isAddDisabled(6), isAddDisabled(7)]).toEqual([false, true]);
  });

  it("lists a server process that is not a member, as starting only while a server is being added", () => {
    const withNonMember = { ...ensembleOfSize(3), processes: { "4": "running" as const } };
    // A running action is written as "METHOD ID". Adding a server has no ID, hence the trailing space.
    expect(renderSection({ ensemble: withNonMember }, ["server.add "]).text).toContain(
      "server 4 starting, not a member yet",
    );
    const orphaned = renderSection({ ensemble: withNonMember });
    expect(orphaned.text).toContain("server 4 not a member, process running");
    expect(getConfirmation({ method: "server.remove", id: "4" }, orphaned.view)?.paragraphs[0]).toContain(
      "not a member of the ensemble",
    );
  });
});
