import { html } from "lit";
import { expect, it } from "vitest";
import { FakeApi } from "../../../gallery/fake_api";
import { HEALTH_SAMPLES } from "../../../gallery/health";
import "../../../src/features/health/notifications";
import { openRuleDialog } from "../../../src/features/health/rule_actions";
import type { Fixture } from "../../support/mount";
import { mountWithHealth } from "./support";

const RULES = { lag: { kind: "lag", above: 100 }, down: { kind: "members", path: "/web", below: 2 } };

/** The response to "Send test notification". */
const TEST_NOTIFICATION_RESULT = {
  description: "a server lags",
  has_data: true,
  messages: [], // The problems that the rule would report now. There are none, so its condition is not met.
  deliveries: { ops: "timed out" }, // The error for each receiver.
};

/** Shows the sample receivers and rules. The API responds with `RULES`. */
function mountRules(): Promise<Fixture> {
  const server = new FakeApi();
  server.handlers.push(({ pathname }) =>
    pathname === "/api/alerts/test"
      ? TEST_NOTIFICATION_RESULT
      : { rules: RULES, receivers: ["ops"], user: "ann", changed_at: 0 },
  );
  server.handlers.unshift(({ pathname }) => (pathname === "/api/alerts/notify" ? { error: "timed out" } : undefined));
  return mountWithHealth(html`<zs-notifications></zs-notifications>`, HEALTH_SAMPLES.healthy, { server });
}

const savedRules = (page: Fixture) => page.server.requests.find(({ method }) => method === "PUT")?.body;

it("keeps the position of a renamed rule when saving it", async () => {
  const page = await mountRules();
  await page.click("Edit… lag");
  await page.fill("Name", "slow");
  await page.fill("Threshold", "");
  expect(page.button("Save rule").disabled).toBe(true);
  await page.fill("Threshold", "500");
  await page.click("Save rule");
  // "warning" is the default severity. The rules are compared as JSON, so that their order is checked too.
  const rules = { slow: { kind: "lag", severity: "warning", above: 500 }, down: RULES.down };
  expect(JSON.stringify(savedRules(page))).toBe(JSON.stringify({ rules }));
  expect(page.services.dialogs.current).toBeNull();
});

it.each(["Add rule", "Edit… lag"])("rejects the name of another rule after '%s'", async (label) => {
  const page = await mountRules();
  await page.click(label);
  await page.fill("Name", " down ");
  expect(page.text("#field-name-message")).toBe("A rule with this name already exists.");
  expect(page.button("Save rule").disabled).toBe(true);
});

it.each([
  ["solrconfig.xml changed", { kind: "changed", path: "/configs/solrconfig.xml", recursive: true }],
  ["a-b changed", { kind: "changed", path: "/_a:b" }],
  ["ensemble failover", { kind: "failover" }],
] as const)("saves the filled-in rule '%s' without any typing", async (name, template) => {
  const page = await mountRules();
  await openRuleDialog(page.services, null, template);
  await page.settle();
  await page.click("Save rule");
  expect(savedRules(page)).toEqual({ rules: { ...RULES, [name]: { ...template, severity: "warning" } } });
});

it("deletes a rule", async () => {
  const page = await mountRules();
  await page.click("Edit… lag");
  await page.click("Delete rule");
  expect(savedRules(page)).toEqual({ rules: { down: RULES.down } });
});

it("reports a failed test notification", async () => {
  const page = await mountRules();
  await page.click("Edit… lag");
  await page.click("Send test notification");
  expect(page.text()).toContain("Reports a problem if a server lags. The condition is not met.");
  expect(page.text()).toContain("ops failed: timed out");
});

it("resets the rules after a confirmation", async () => {
  const page = await mountRules();
  await page.click("Reset to configured rules");
  expect(page.server.requests).toEqual([]);
  await page.click("Reset rules");
  expect(page.server.requests.map(({ method }) => method)).toEqual(["DELETE"]);
});

it("shows why a receiver is failing, and how many notifications it has missed", async () => {
  const page = await mountRules();
  const [working, failing] = page.texts("[aria-label=Receivers] li");
  expect(working).toBe("ops Delivering Send test");
  expect(failing).toMatch(/^pager Failing .* 3 notifications queued. 2 notifications dropped.* connection refused$/);
  await page.click("Send test pager");
  expect(page.server.requests).toMatchObject([{ pathname: "/api/alerts/notify", body: { receiver: "pager" } }]);
  expect(page.text()).toContain("Failed: timed out");
});
