import { expect, it } from "vitest";
import { renderFaultList, renderHealAllButton } from "../../../src/features/lab/faults";
import { renderScenarioPlayer } from "../../../src/features/lab/scenario_player";
import { getStepCommandForKey } from "../../../src/features/lab/scenario_run";
import type { Lab } from "../../../src/live/protocol";
import { mount } from "../../support/mount";

it.each([
  ["statement", "scenario.step"],
  ["conclusion", "scenario.reset"],
])("leaves a %s with %s", async (kind, method) => {
  const step = { number: 2, kind, text: "Done.", picture: { at: 0 } };
  const page = await mount(null, {
    view: {
      page: "overview",
      permissions: new Set(["scenario.run"]),
    },
    topics: { scenario: { current: { name: "commit", state: "running", step } } },
  });
  page.services.store.subscribe("scenario", () => {});
  await page.render(renderScenarioPlayer());
  const finish = page.root.querySelector(".player-next")!;
  finish.dispatchEvent(new MouseEvent("click", { detail: 1 }));
  expect(page.commands[0]).toMatchObject({ method });
});

it.each([
  ["first", "Next: Second"],
  ["second", "Finish"],
  ["my-client", "Finish"],
])("ends the scenario %s with the button %s", async (name, label) => {
  const step = { number: 2, kind: "conclusion", text: "Done.", picture: { at: 0 } };
  const available = {
    first: { title: "First" },
    second: { name: "second", title: "Second" },
    "my-client": { title: "Mine" },
  };
  const page = await mount(null, {
    view: { page: "overview", permissions: new Set(["scenario.run"]) },
    topics: { scenario: { available, order: Object.keys(available), current: { name, state: "running", step } } },
  });
  page.services.store.subscribe("scenario", () => {});
  await page.render(renderScenarioPlayer());
  expect(page.root.querySelector(".player-controls > :last-child")!.textContent.trim()).toBe(label);
  const command = getStepCommandForKey("PageDown", page.view);
  expect(command?.type === "switch-scenario" ? command.name : command).toBe(name === "first" ? "second" : null);
});

it.each([
  ["running", true],
  ["passed", false],
])("disables Heal everything and Resume only during a run (%s)", async (state, isDisabled) => {
  const lab = {
    faults: { f1: { id: "f1", kind: "node.pause", subject: "atlas", undo_command: "node.resume", since: 0 } },
  } as unknown as Lab;
  const page = await mount(null, {
    view: { permissions: new Set(["lab.heal", "node.resume"]), lab },
    topics: { scenario: { current: { name: "zombie", state } } },
  });
  page.services.store.subscribe("scenario", () => {});
  await page.settle();
  for (const render of [renderHealAllButton, renderFaultList]) {
    await page.render(render(page.view));
    expect(page.root.querySelector("button")!.disabled).toBe(isDisabled);
  }
});
