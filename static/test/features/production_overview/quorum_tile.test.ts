import { describe, expect, it } from "vitest";
import { ensemble } from "../../../gallery/builders/ensemble";
import { server } from "../../../gallery/builders/server";
import { sample } from "../../../gallery/samples";
import { describeQuorum } from "../../../src/features/production_overview";
import { mountOverview } from "./mount_overview";

describe("the quorum tile", () => {
  it("distinguishes a server that is looking for a leader from one that is down", async () => {
    const servers = [server(1, { role: "looking" }), server(2, { role: "down" }), server(3, { role: "down" })];
    const { connection } = sample("systems-noquorum");
    const page = await mountOverview({ connection, ensemble: ensemble(servers) });
    expect(page.text("[data-tone=critical] .tile-value")).toBe("1 of 3 no quorum");
    const tooltips = [...page.find(".tile-servers").children].map((icon) => icon.getAttribute("data-tooltip"));
    expect(tooltips).toEqual(["server 1: looking for a leader", "server 2: down", "server 3: down"]);
  });

  it("does not count unreachable voters as down", () => {
    // Only one voter is known to be up, and the other two are unreachable. `lower_bound` says that more may be up.
    const counts = { size: 3, required: 2, up: 1, unknown: 2, fault_tolerance: 0 };
    expect(describeQuorum({ ...counts, has_quorum: true, lower_bound: true, message: "" }).value).toBe("Available");
  });
});
