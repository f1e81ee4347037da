import { expect, it } from "vitest";
import { FakeApi } from "../../../gallery/fake_api";
import { RuleListDialog } from "../../../src/features/alerts/rule_list_dialog";
import { type Fixture, mountDialog } from "../../support/mount";

const RULES = { lag: { kind: "lag", above: 100 }, down: { kind: "server-down" } };

/** The response to "Send test notification". */
const TEST_NOTIFICATION_RESULT = {
  description: "a server lags",
  has_data: true,
  messages: [], // The alerts that the rule would raise now. There are none, so its condition is not met.
  deliveries: { ops: "timed out" }, // The error for each receiver.
};

/** Opens the list of `RULES`. */
function openRuleList(): Promise<Fixture> {
  const server = new FakeApi();
  server.handlers.push(({ pathname }) =>
    pathname === "/api/alerts/test"
      ? TEST_NOTIFICATION_RESULT
      : { rules: RULES, receivers: ["ops"], user: "ann", changed_at: 0 },
  );
  return mountDialog(new RuleListDialog(), { server });
}

const savedRules = (dialog: Fixture) => dialog.server.requests.find(({ method }) => method === "PUT")?.body;

it("keeps the position of a renamed rule when saving it, and returns to the list", async () => {
  const dialog = await openRuleList();
  await dialog.click("Edit lag");
  await dialog.fill("Name", "slow");
  await dialog.fill("Threshold", "");
  expect(dialog.button("Save rule").disabled).toBe(true);
  await dialog.fill("Threshold", "500");
  await dialog.click("Save rule");
  // "warning" is the default severity. The rules are compared as JSON, so that their order is checked too.
  const rules = { slow: { kind: "lag", severity: "warning", above: 500 }, down: RULES.down };
  expect(JSON.stringify(savedRules(dialog))).toBe(JSON.stringify({ rules }));
  expect(dialog.text("#dialog-title")).toBe("Alert rules");
});

it.each(["Add rule", "Edit lag"])("rejects the name of another rule after '%s'", async (label) => {
  const dialog = await openRuleList();
  await dialog.click(label);
  await dialog.fill("Name", " down ");
  expect(dialog.text("#field-name-message")).toBe("A rule with this name already exists.");
  expect(dialog.button("Save rule").disabled).toBe(true);
});

it("deletes a rule", async () => {
  const dialog = await openRuleList();
  await dialog.click("Edit lag");
  await dialog.click("Delete rule");
  expect(savedRules(dialog)).toEqual({ rules: { down: RULES.down } });
});

it("reports a failed test notification", async () => {
  const dialog = await openRuleList();
  await dialog.click("Edit lag");
  await dialog.click("Send test notification");
  expect(dialog.text()).toContain("Fires if a server lags. The condition is not met.");
  expect(dialog.text()).toContain("Delivery to ops failed: timed out.");
});

it("resets the rules with a single request", async () => {
  const dialog = await openRuleList();
  await dialog.click("Reset to configured rules");
  // The GET request is the initial load of the list.
  expect(dialog.server.requests.map(({ method }) => method)).toEqual(["GET", "DELETE"]);
});
