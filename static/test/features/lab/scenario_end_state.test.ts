// A scenario is a scripted experiment in the demo lab. When it ends, it normally resets the lab. With "Keep the end
// state", it is "holding" instead, until the user resets the lab or a countdown expires.
import { expect, it } from "vitest";
import { NOW } from "../../../gallery/samples";
import { loadLab } from "../../../src/app/lab_loader";
import { getCommandForKey, getShortcutSections } from "../../../src/app/shortcuts";
import { renderLabPage, renderScenarioBar } from "../../../src/features/lab";
import {
  button,
  createView,
  IDLE_SCENARIOS,
  mountWithServices,
  renderScenarioSection,
  runState,
  text,
  withKillLeaderRun,
} from "./scenario_helpers";

await loadLab();

const TIME_UNTIL_RESET_MS = (9 * 60 + 42) * 1_000;
const HOLDING = withKillLeaderRun({ state: "holding", message: "7 checks passed.", until: NOW + TIME_UNTIL_RESET_MS });

it("omits `hold` from the request if the checkbox is cleared", async () => {
  const page = await mountWithServices(createView(IDLE_SCENARIOS), renderLabPage);
  const checkbox = page.find<HTMLInputElement>(".scenario-option input");
  expect(checkbox.checked).toBe(true);
  checkbox.click();
  await page.settle();
  await page.click("Run: Kill the leader");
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
  expect(button(root, "Run: The herd effect").disabled).toBe(true);
  button(root, "Reset").click();
  expect(view.commands).toEqual([{ type: "run-action", method: "scenario.reset", id: "kill-leader" }]);
});

it("resets the lab from the scenario bar and by keyboard", async () => {
  const view = createView(HOLDING);
  const bar = await mountWithServices(view, renderScenarioBar);
  expect(bar.text("p")).toBe("Kill the leader end state kept, 9:42 7 checks passed. Reset All steps");
  await bar.click("Reset");
  // The "b" key must dispatch the same command as the button, but only while the end state is kept.
  expect(bar.commands).toEqual([getCommandForKey("b", view)]);
  expect(getCommandForKey("b", createView(withKillLeaderRun({ state: "running" })))).toBeNull();
  expect(getShortcutSections(view)[0]?.shortcuts.some(({ keys }) => keys[0] === "b")).toBe(true);
});

it("has no Reset button without the permission", async () => {
  const view = createView(HOLDING, { permissions: new Set() });
  expect(renderScenarioSection(view).querySelector("button")).toBeNull();
  expect((await mountWithServices(view, renderScenarioBar)).texts("button")).toEqual(["All steps"]);
});
