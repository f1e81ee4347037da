// A scenario is a scripted demonstration in the lab, and a "run" is one execution of it. A run has steps and checks.
//
// Every sample in `SCENARIOS` lists the same five scenarios. "Single point of failure" is blocked, because it needs a
// lab with one server. The samples differ in their current run, which is of "Kill the leader" unless noted:
// - none: there is no run.
// - running: three steps are done. The fourth, "Wait for its session to expire", started 9.3 s ago.
// - holding: all 7 checks have passed. The lab is kept in its end state, and will be reset in 9 min 42 s.
// - resetting: the lab is being restored to its initial state.
// - passed: the run took 5.2 s, and all 7 checks passed.
// - failed: the run took 5.2 s. Its last check found that 2 clients were notified instead of 1.
// - canceled: the run was canceled during the fourth step.
// - table: a run of "The herd effect" has produced the table "Cost of one failover".
import { nothing, render } from "lit";
import { describe, expect, it } from "vitest";
import { NOW, sample } from "../../../gallery/samples";
import { SCENARIOS } from "../../../gallery/scenarios";
import { TopicStore } from "../../../src/live/store";
import { renderClassroom } from "../../../src/features/classroom/projector_view";
import { renderFeaturedTables } from "../../../src/features/classroom/scenario_table";
import { renderFaultBanner, renderLabPage, renderScenarioBar } from "../../../src/features/lab";
import { renderScenarioList } from "../../../src/features/lab/scenario_list";
import { renderDiagram } from "../../../src/features/overview/diagram_panel";
import { type Fixture, mount } from "../../support/mount";
import { sampleRecording } from "../../../gallery/recording";
import { loadLab } from "../../../src/app/lab_loader";
import { getCommandForKey, getShortcutSections } from "../../../src/app/shortcuts";
import type { Command, ViewState } from "../../../src/live/view";
import type { Fault, Scenarios, Write } from "../../../src/live/protocol";

await loadLab();

const OPERATOR = new Set(["scenario.run", "lab.heal"]);

/** Returns an operator's view of a lab with these scenarios. The view collects dispatched commands in `commands`. */
function createView(value: Scenarios | null, overrides: Partial<ViewState> = {}): ViewState & { commands: Command[] } {
  const store = new TopicStore(() => {});
  const commands: Command[] = [];
  store.opened();
  store.subscribe("scenario", () => {});
  if (value) store.handleFrame({ type: "snapshot", topic: "scenario", epoch: 1, seq: 1, data: { ...value } });
  return {
    ...sample("five"),
    now: NOW,
    store,
    permissions: OPERATOR,
    dispatch: (command) => void commands.push(command),
    ...overrides,
    commands,
  };
}

const listTemplate = (view: ViewState) => renderScenarioList(view, { holdsEndState: true, onHoldsEndStateChange() {} });

/** Use this instead of `renderToElement` if the panel contains components, which need the services. */
function mountWithServices(view: ViewState, renderPanel: (view: ViewState) => unknown): Promise<Fixture> {
  return mount(renderPanel(view), { view, store: view.store });
}

function renderToElement(view: ViewState, renderPanel: (view: ViewState) => unknown = listTemplate): HTMLElement {
  const root = document.createElement("div");
  render(renderPanel(view), root);
  return root;
}

const text = (element: Element | null): string => element?.textContent?.replace(/\s+/g, " ").trim() ?? "";
const runState = (root: HTMLElement): string[] => [...root.querySelectorAll(".run-state > :is(b, span)")].map(text);
/** Returns the button with exactly this name. Despite the cast, the result is undefined if there is none. */
const button = (root: HTMLElement, name: string) =>
  [...root.querySelectorAll("button")].find(
    (candidate) => (candidate.getAttribute("aria-label") ?? text(candidate)) === name,
  ) as HTMLButtonElement;

describe("the scenario list", () => {
  it("shows the scenarios in order with their descriptions", () => {
    const root = renderToElement(createView(SCENARIOS["none"]!()));
    expect([...root.querySelectorAll(".scenario-list h3")].map(text)).toEqual([
      "Single point of failure",
      "Quorum and consensus",
      "Kill the leader",
      "The herd effect",
      "Split brain and fencing tokens",
    ]);
    expect(text(root.querySelector(".scenario-list li:nth-child(3) p"))).toContain("how many clients are notified?");
    expect(root.querySelector(".run-details")).toBeNull();
  });

  it("runs a scenario", () => {
    const view = createView(SCENARIOS["none"]!());
    const root = renderToElement(view);
    // In the request, `hold` keeps the end state, and `slow` adds pauses so that viewers can follow the steps.
    button(root, "Run: Kill the leader").click();
    expect(view.commands).toEqual([
      { type: "run-action", method: "scenario.run", id: "kill-leader", body: { hold: true, slow: true } },
    ]);
  });

  it("explains why a scenario is blocked", () => {
    const root = renderToElement(createView(SCENARIOS["none"]!()));
    expect(button(root, "Run: Single point of failure").disabled).toBe(true);
    expect(text(root.querySelector(".scenario-blocked"))).toContain("this lab has 3 servers");
  });

  it("has no buttons without the permission", () => {
    expect(
      renderToElement(createView(SCENARIOS["running"]!(), { permissions: new Set() })).querySelector("button"),
    ).toBeNull();
  });

  it("is empty outside the lab and before the scenarios have loaded", () => {
    const view = createView(SCENARIOS["none"]!());
    expect(renderToElement({ ...view, status: { ...view.status!, lab: false } }).textContent).toBe("");
    expect(renderToElement(createView(null)).textContent).toBe("");
  });

  it("shows the steps and checks of the current run", () => {
    const view = createView(SCENARIOS["running"]!());
    const root = renderToElement(view);
    const steps = [...root.querySelectorAll(".run-steps > li")];
    expect(steps.map((step) => (step as HTMLElement).dataset["state"])).toEqual(["done", "done", "done", "running"]);
    expect(steps[3]?.getAttribute("aria-current")).toBe("step");
    expect([...steps[3]!.querySelectorAll(".visually-hidden, .run-step-title > *")].map(text)).toEqual([
      "running:",
      "Wait for its session to expire",
      "9.3 s",
    ]);
    expect(text(steps[1]?.querySelector(".run-checks") ?? null)).toContain(
      "Passed: Failover time after the graceful stop: 10 ms (expected under 500 ms)",
    );
    expect(button(root, "Run: The herd effect").disabled, "only one scenario may run at a time").toBe(true);
    expect(button(root, "Run: Kill the leader").getAttribute("aria-busy")).toBe("true");
    button(root, "Cancel").click();
    expect(view.commands).toEqual([{ type: "run-action", method: "scenario.cancel", id: "kill-leader" }]);
  });

  it("disables Cancel during the reset and while disconnected", () => {
    expect(button(renderToElement(createView(SCENARIOS["resetting"]!())), "Cancel").disabled).toBe(true);
    const view = createView(SCENARIOS["running"]!());
    const disconnected = renderToElement({ ...view, connection: { ...view.connection, stale: true } });
    expect(button(disconnected, "Cancel").disabled).toBe(true);
  });

  it("shows which check of a failed run has failed", () => {
    const failed = renderToElement(createView(SCENARIOS["failed"]!()));
    expect(runState(failed)).toEqual(["failed", "5.2 s"]);
    expect(text(failed.querySelector(".run-message"))).toBe(
      "Check failed: Clients notified after the kill: expected 1, got 2.",
    );
    expect(text(failed.querySelector('.run-checks [data-passed="false"]'))).toBe(
      "Failed: Clients notified after the kill: 2 (expected 1)",
    );
    expect(text(failed.querySelector(".scenario-list li:nth-child(3) .scenario-last"))).toBe("failed");
  });

  it("shows the duration of a run that has passed", () => {
    expect(runState(renderToElement(createView(SCENARIOS["passed"]!())))).toEqual(["passed", "5.2 s"]);
  });

  it("marks the interrupted step of a canceled run as failed, and offers no action", () => {
    const canceled = renderToElement(createView(SCENARIOS["canceled"]!()));
    expect(text(canceled.querySelector('.run-steps > [data-state="failed"]'))).toContain(
      "failed: Wait for its session to expire",
    );
    expect(canceled.querySelector(".run-details button")).toBeNull();
  });

  it("renders tables with column and row headers", () => {
    const table = renderToElement(createView(SCENARIOS["table"]!())).querySelector("table") as HTMLTableElement;
    expect([...table.querySelectorAll("thead th")].map(text)).toEqual([
      "Election",
      "Waiting",
      "Notified",
      "Notified needlessly",
      "Notified within",
      "New leader",
    ]);
    expect([...table.querySelectorAll("tbody th")].map(text)).toEqual(["chain", "herd"]);
    expect(table.closest("[tabindex]")?.getAttribute("aria-label")).toBe("Cost of one failover");
  });

  function createViewWithTable({ shown }: { shown: boolean }): ViewState {
    const running = SCENARIOS["running"]!();
    const table = {
      title: "Events by watch type and operation",
      columns: ["watch", "create", "set"],
      rows: [["getData", "(cannot be set)", "changed"]],
      step: 0,
      shown,
    };
    return createView({ ...running, current: { ...running.current!, tables: [table] } });
  }

  it("features a table in place of the diagram only if the run marks it as shown", () => {
    expect(renderFeaturedTables(createViewWithTable({ shown: false }))).toBeNull();
    const root = renderToElement(createViewWithTable({ shown: true }), renderFeaturedTables);
    expect([...root.querySelectorAll("tbody :is(th, td)")].map(text)).toEqual([
      "getData",
      "(cannot be set)",
      "changed",
    ]);
  });

  it("describes the current step on the projector while a table is featured", () => {
    const view = createViewWithTable({ shown: true });
    const root = renderToElement({ ...view, classroom: { admission: "open" } }, renderClassroom);
    expect(text(root.querySelector(".projector-summary"))).toBe("Wait for its session to expire");
  });

  it("draws accepted and rejected storage writes in the diagram", () => {
    const running = SCENARIOS["running"]!();
    // In the fencing scenario, a storage service refuses writes with an outdated token. It replaces the servers in the
    // diagram.
    const writes: Write[] = [
      { node: "node-2", token: "0x10000000f", verdict: "refused" },
      { node: "node-3", token: "0x100000010", verdict: "accepted" },
    ];
    const root = renderToElement(createView({ ...running, current: { ...running.current!, writes } }), renderDiagram);
    expect([...root.querySelectorAll(".storage-write")].map(text)).toEqual([
      "node-2 token 0x10000000f refused",
      "node-3 token 0x100000010 accepted",
    ]);
    expect(root.querySelectorAll(".storage-write .line")).toHaveLength(2);
    expect(root.querySelector(".server-box")).toBeNull();
  });

  it("escapes text from the cluster", () => {
    const value = SCENARIOS["running"]!();
    const step = { description: "<img src=x onerror=alert(1)>\u202e", at: NOW };
    const root = renderToElement(createView({ ...value, current: { ...value.current!, steps: [step] } }));
    expect(root.querySelector("img")).toBeNull();
    expect(text(root.querySelector(".run-step-title"))).toContain("<img src=x onerror=alert(1)>\\u202E");
  });
});

describe("keeping the end state", () => {
  it("can be turned off", async () => {
    const page = await mountWithServices(createView(SCENARIOS["none"]!()), renderLabPage);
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
    const view = createView(SCENARIOS["holding"]!());
    const root = renderToElement(view);
    expect(runState(root)).toEqual(["end state kept", "reset in 9:42"]);
    expect(text(root.querySelector(".run-message"))).toBe("7 checks passed.");
    expect(button(root, "Cancel")).toBeUndefined();
    expect(button(root, "Run: The herd effect").disabled).toBe(true);
    button(root, "Reset").click();
    expect(view.commands).toEqual([{ type: "run-action", method: "scenario.reset", id: "kill-leader" }]);
  });

  it("can be reset from the scenario bar and by keyboard", async () => {
    const view = createView(SCENARIOS["holding"]!());
    const bar = await mountWithServices(view, renderScenarioBar);
    expect(bar.text("p")).toBe("Kill the leader end state kept, 9:42 7 checks passed. Reset All steps");
    await bar.click("Reset");
    // The "b" key must dispatch the same command as the button, but only while the end state is kept.
    expect(bar.commands).toEqual([getCommandForKey("b", view)]);
    expect(getCommandForKey("b", createView(SCENARIOS["running"]!()))).toBeNull();
    expect(getShortcutSections(view)[0]?.shortcuts.some(({ keys }) => keys[0] === "b")).toBe(true);
  });

  it("has no Reset button without the permission", async () => {
    const view = createView(SCENARIOS["holding"]!(), { permissions: new Set() });
    expect(renderToElement(view).querySelector("button")).toBeNull();
    expect((await mountWithServices(view, renderScenarioBar)).texts("button")).toEqual(["All steps"]);
  });
});

describe("the scenario bar", () => {
  it("shows the current step and links to the lab page", async () => {
    const bar = await mountWithServices(createView(SCENARIOS["running"]!()), renderScenarioBar);
    expect(bar.text("p")).toBe("Kill the leader step 4 Wait for its session to expire All steps");
    await bar.click("All steps");
    expect(bar.commands).toEqual([{ type: "navigate", page: "lab" }]);
  });

  it("replays a brief event in slow motion", async () => {
    const scenarios = SCENARIOS["holding"]!();
    // `highlight_at` is the time of an event that was too brief to see. The replay starts 100 ms before it.
    const current = { ...scenarios.current!, highlight_at: NOW - 5_000 };
    const bar = await mountWithServices(
      createView({ ...scenarios, current }, { recording: sampleRecording(NOW) }),
      renderScenarioBar,
    );
    await bar.click("Replay in slow motion");
    expect(bar.commands).toEqual([{ type: "seek", at: NOW - 5_100, slowMotion: true }]);
    await bar.setView({ recording: null });
    expect(bar.text()).not.toContain("Replay in slow motion");
  });

  it("is hidden while the scenario waits for the lecturer", async () => {
    const withQuestion = (state: object) =>
      createView(SCENARIOS["running"]!(), {
        classroom: {
          admission: "open",
          question: {
            id: "q",
            text: "Who leads?",
            options: { a: "node-1", b: "node-2" },
            source: "scenario",
            ...state,
          },
        },
      });
    // The run waits while students vote (`open`), and while the revealed answer (`correct`) is discussed.
    for (const view of [withQuestion({ open: true }), withQuestion({ correct: "b" })]) {
      expect(renderScenarioBar(view)).toBe(nothing);
      expect(text(renderToElement(view).querySelector(".run-state b"))).toBe("waiting for the lecturer");
    }
    const closedButNotRevealed = withQuestion({});
    expect((await mountWithServices(closedButNotRevealed, renderScenarioBar)).text()).toContain("step 4");
  });

  it("disappears shortly after the run ends", async () => {
    const scenarios = SCENARIOS["passed"]!();
    const endedAt = scenarios.current!.ended_at!;
    const bar = await mountWithServices(createView(scenarios, { now: endedAt + 1_000 }), renderScenarioBar);
    expect(bar.text()).toContain("passed 7 checks passed");
    await bar.setView({ now: endedAt + 60_000 });
    expect(bar.text()).toBe("");
    expect(renderScenarioBar(createView(SCENARIOS["none"]!()))).toBe(nothing);
  });

  it("replaces the fault banner while a scenario is active", async () => {
    const fault: Fault = {
      id: "f1",
      kind: "link.cut",
      subject: "node-1",
      to: "ensemble",
      since: NOW,
      undo: "link.heal",
    };
    const withFault = (state: string) =>
      createView(SCENARIOS[state]!(), { lab: { faults: { f1: fault }, processes: {}, links: {} } });
    expect(renderFaultBanner(withFault("running"))).toBe(nothing);
    expect(renderFaultBanner(withFault("holding"))).toBe(nothing);
    expect((await mountWithServices(withFault("none"), renderFaultBanner)).text()).toContain("Heal everything");
  });
});
