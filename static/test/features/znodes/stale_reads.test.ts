import { expect, it } from "vitest";
import { mountAsOperator, target } from "./fixture";

// With `allow_stale`, the server returns its last known state during an outage. That is good enough for an export, but
// not for a dialog that prepares a write.
it.each([
  ["acl", "/api/acl", "false"],
  ["delete", "/api/subtree", "false"],
  ["export", "/api/subtree", "true"],
] as const)("the %s dialog requests %s with allow_stale=%s", async (action, endpoint, expected) => {
  const page = await mountAsOperator();
  await page.runAction(action, target("/app", { children: 2 }));
  const request = page.server.requests.find(({ pathname }) => pathname === endpoint);
  expect(request?.query.get("allow_stale")).toBe(expected);
});
