import { expect, it } from "vitest";
import { sample } from "../../../gallery/samples";
import { mountOverview, OFFLINE } from "./mount_overview";

const NO_QUORUM = sample("systems-noquorum");

it("says why servers are down, and uses the outage layout without a quorum", async () => {
  const page = await mountOverview(NO_QUORUM);
  expect(page.texts(".is-outage .server-list .is-down .server-list-reason")).toEqual([
    "connection refused",
    "connection refused",
  ]);
});

it("keeps the usual layout if the last known state of the servers is outdated", async () => {
  const page = await mountOverview({ ...NO_QUORUM, connection: OFFLINE });
  expect(page.texts(".is-outage")).toEqual([]);
});
