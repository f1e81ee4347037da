import { expect, it } from "vitest";
import { NOW } from "../../../gallery/builders/clock";
import { server } from "../../../gallery/builders/server";
import { getCommonVersion, getVisibleColumns } from "../../../src/features/ensemble/server_table";
import type { Servers } from "../../../src/live/protocol";

it("omits columns that are empty for all servers", () => {
  const servers = [server(1, { lag: 0, latency: 0.8, outstanding: 0, connections: 3, znodes: 31 }), server(2)];
  // `details` holds further metrics, by server ID.
  const getKeys = (details: Servers["details"]) => getVisibleColumns(servers, details, NOW).map(({ key }) => key);
  expect(getKeys({})).toEqual(["lag", "latency", "outstanding", "connections", "znodes"]);
  expect(getKeys({ 1: { watches: 0, open_files: 3 } })).toEqual(expect.arrayContaining(["watches", "open-files"]));
});

it("has a common version only if all servers agree", () => {
  expect(getCommonVersion([server(1, { version: "3.8.0" }), server(2, { version: "3.8.0" })])).toBe("3.8.0");
  expect(getCommonVersion([server(1, { version: "3.8.0" }), server(2, { version: "3.9.2" })])).toBe("");
});
