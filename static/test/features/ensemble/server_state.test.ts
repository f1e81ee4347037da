import { expect, it } from "vitest";
import { formatRoleStart } from "../../../src/features/ensemble/server_facts";
import { formatRoleDuration, formatRole } from "../../../src/features/overview/server_status";
import type { Server } from "../../../src/live/protocol";

const NOW = 1_700_000_000_000;
const server = (fields: Partial<Server>): Server => ({
  id: "1",
  address: "zk1:2181",
  role: "following",
  since: NOW - 10_000,
  ...fields,
});

it("labels a server that has never responded as unreachable, without a duration", () => {
  const unreachable = server({ role: "unknown", contact: "never" });
  expect([formatRole(unreachable), formatRoleDuration(unreachable, NOW)]).toEqual(["unreachable", ""]);
});

it("calls a silent server down only if the state of its process is known", () => {
  expect(formatRole(server({ role: "down", contact: "lost" }))).toBe("unreachable");
  expect(formatRole(server({ role: "down", contact: "lost", process: "killed" }))).toBe("down");
});

it("does not present the first observation as the start of a role", () => {
  // `since_or_earlier` means that the server already had its role when Zooscope first saw it.
  const firstObserved = server({ since_or_earlier: true });
  expect(formatRoleStart(firstObserved, {}, NOW)).toMatch(/ or earlier$/);
  // If the server reports when it began serving, that time is used as if Zooscope had seen the change.
  expect(formatRoleStart(firstObserved, { serving: NOW - 60_000 }, NOW)).toBe(
    formatRoleStart(server({ since: NOW - 60_000 }), {}, NOW),
  );
});
