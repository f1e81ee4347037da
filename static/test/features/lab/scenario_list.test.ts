// Tests the list of scenarios, which are scripted experiments in the demo lab.
import { expect, it } from "vitest";
import { loadLab } from "../../../src/app/lab_loader";
import { IDLE_SCENARIOS, listScenarios, scenario, withKillLeaderRun } from "./scenario_builders";
import { createView, renderScenarioSection } from "./scenario_helpers";
import { button, text } from "./scenario_queries";

await loadLab();

it("shows the scenarios in order with their descriptions", () => {
  const scenarios = listScenarios(
    scenario("quorum", "Quorum and consensus"),
    scenario("kill-leader", "Kill the leader", { description: "How many clients are notified?" }),
    scenario("herd-chain", "The herd effect"),
  );
  const root = renderScenarioSection(createView(scenarios));
  expect([...root.querySelectorAll(".scenario-list h3")].map(text)).toEqual([
    "Quorum and consensus",
    "Kill the leader",
    "The herd effect",
  ]);
  expect(text(root.querySelector(".scenario-list li:nth-child(2) p"))).toBe("How many clients are notified?");
  expect(root.querySelector(".run-details")).toBeNull();
});

it("runs a scenario", () => {
  const view = createView(
    listScenarios(scenario("quorum", "Quorum and consensus"), scenario("kill-leader", "Kill the leader")),
  );
  const root = renderScenarioSection(view);
  // In the request, `hold` postpones the reset of the lab, and `slow` adds pauses for the viewers.
  button(root, "Run: Kill the leader").click();
  expect(view.commands).toEqual([
    { type: "run-action", method: "scenario.run", id: "kill-leader", body: { hold: true, slow: true } },
  ]);
});

it("explains why a scenario is blocked", () => {
  const blocked = scenario("single-point", "Single point of failure", { blocked_reason: "This lab has 3 servers." });
  const root = renderScenarioSection(createView(listScenarios(blocked)));
  expect(button(root, "Run: Single point of failure").disabled).toBe(true);
  expect(text(root.querySelector(".scenario-blocked"))).toBe("This lab has 3 servers.");
});

it("runs only one scenario at a time", () => {
  const root = renderScenarioSection(createView(withKillLeaderRun({ state: "running" })));
  expect(button(root, "Run: Kill the leader").getAttribute("aria-busy")).toBe("true");
  expect(button(root, "Run: The herd effect").disabled).toBe(true);
});

it("shows the result of a run next to its scenario as soon as the run has ended", () => {
  const killLeader = scenario("kill-leader", "Kill the leader");
  const { name, title } = killLeader;
  const lastRun = { run: "r1", name, title, state: "failed", user: "ann", started_at: 1, ended_at: 2 } as const;
  const scenarios = {
    // A run remains the current one after it has ended.
    ...withKillLeaderRun({ state: "failed" }),
    ...listScenarios(scenario("quorum", "Quorum and consensus"), killLeader),
    past: [lastRun],
  };
  const root = renderScenarioSection(createView(scenarios));
  expect(root.querySelector(".scenario-list li:nth-child(1) .scenario-last")).toBeNull();
  expect(text(root.querySelector(".scenario-list li:nth-child(2) .scenario-last"))).toBe("failed");
});

it("has no buttons without the permission", () => {
  expect(
    renderScenarioSection(
      createView(withKillLeaderRun({ state: "running" }), { permissions: new Set() }),
    ).querySelector("button"),
  ).toBeNull();
});

it("is empty outside the lab and before the scenarios have loaded", () => {
  const view = createView(IDLE_SCENARIOS);
  expect(renderScenarioSection({ ...view, status: { ...view.status!, lab: false } }).textContent).toBe("");
  expect(renderScenarioSection(createView(null)).textContent).toBe("");
});
