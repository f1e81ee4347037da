// A scenario is a scripted experiment in the demo lab. When it ends, it normally resets the lab. With "Keep the end
// state", it is "holding" instead, until the user resets the lab or a countdown expires.
import { expect, it } from "vitest";
import { NOW } from "../../../gallery/samples";
import { loadLab } from "../../../src/app/lab_loader";
import { getCommandForKey, getShortcutSections } from "../../../src/app/shortcuts";
import { renderLabPage, renderScenarioBar } from "../../../src/features/lab";
import { listScenarios, scenario, withKillLeaderRun } from "./scenario_builders";
import { createView, mountWithServices, renderScenarioSection } from "./scenario_helpers";
import { button, runState, text } from "./scenario_queries";

// The keyboard shortcuts of the lab exist only after its code has been loaded.
await loadLab();

const SCENARIOS = listScenarios(scenario("kill-leader", "Kill the leader"), scenario("herd-chain", "The herd effect"));
const TIME_UNTIL_RESET_MS = (9 * 60 + 42) * 1_000;
/** "Kill the leader" has finished, and its end state is kept. */
const HOLDING = {
  ...withKillLeaderRun({ state: "holding", message: "7 checks passed.", until: NOW + TIME_UNTIL_RESET_MS }),
  ...SCENARIOS,
};

it("omits `hold` from the request if 'Keep the end state' is unchecked", async () => {
  const page = await mountWithServices(createView(SCENARIOS), renderLabPage);
  const checkbox = page.find<HTMLInputElement>(".scenario-option input");
  expect(checkbox.checked).toBe(true);
  checkbox.click();
  await page.settle();
  await page.click("Run: Kill the leader");
  // A checked box would add `hold: true`. `slow` is always sent, and adds pauses between the steps.
  expect(page.commands).toEqual([
    { type: "run-action", method: "scenario.run", id: "kill-leader", body: { slow: true } },
  ]);
});

it("shows the result, the countdown and Reset instead of Cancel", () => {
  const view = createView(HOLDING);
  const root = renderScenarioSection(view);
  expect(runState(root)).toEqual(["end state kept", "reset in 9:42"]);
  expect(text(root.querySelector(".run-message"))).toBe("7 checks passed.");
  expect(button(root, "Cancel")).toBeUndefined();
  // No other scenario can start until the lab has been reset.
  expect(button(root, "Run: The herd effect").disabled).toBe(true);
  button(root, "Reset").click();
  expect(view.commands).toEqual([{ type: "run-action", method: "scenario.reset", id: "kill-leader" }]);
});

it("resets the lab from the scenario bar and by keyboard", async () => {
  const view = createView(HOLDING);
  const bar = await mountWithServices(view, renderScenarioBar);
  // The bar shows the title, the state, the countdown, the result and two buttons.
  expect(bar.text("p")).toBe("Kill the leader end state kept, 9:42 7 checks passed. Reset All steps");
  await bar.click("Reset");
  // The "b" key must dispatch the same command as the button.
  expect(bar.commands).toEqual([getCommandForKey("b", view)]);
});

it("ignores the 'b' key while the scenario is still running", () => {
  expect(getCommandForKey("b", createView(withKillLeaderRun({ state: "running" })))).toBeNull();
});

it("lists the 'b' key in the first section of the shortcuts dialog", () => {
  const [firstSection] = getShortcutSections(createView(HOLDING));
  expect(firstSection?.shortcuts.map(({ keys }) => keys[0])).toContain("b");
});

it("has no Reset button without the permission", async () => {
  const view = createView(HOLDING, { permissions: new Set() });
  expect(renderScenarioSection(view).querySelector("button")).toBeNull();
  expect((await mountWithServices(view, renderScenarioBar)).texts("button")).toEqual(["All steps"]);
});
