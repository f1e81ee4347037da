// Sample scenario runs in every state. A scenario is a scripted experiment in the demo lab, and a run is one execution
// of it. A run consists of steps, and each step can have checks, which compare an actual value with an expected one.
import type { Check, ScenarioRun, Scenario, Scenarios, Step } from "../src/live/protocol";
import { NOW } from "./samples";

const DEFINITIONS: readonly [name: string, title: string, description: string, blockedReason?: string][] = [
  [
    "single-point",
    "Single point of failure",
    "The only server is killed and restarted. What happens to the clients, their sessions and the data?",
    "Requires one server and at least 2 nodes, but this lab has 3 servers. Run it from a terminal to get " +
      "a separate lab.",
  ],
  [
    "quorum",
    "Quorum and consensus",
    "Servers are killed one at a time in ensembles of three, four and five. How many failures can each " +
      "tolerate before it cannot reach consensus on a write?",
  ],
  [
    "kill-leader",
    "Kill the leader",
    "One leader stops gracefully and closes its session. The next one is killed and cannot. How long does " +
      "each failover take, and how many clients are notified?",
  ],
  [
    "herd-chain",
    "The herd effect",
    "In a chain, each node watches its predecessor. In a herd, every node watches the leader. Both leaders " +
      "are killed. How many nodes wake up?",
  ],
  [
    "zombie",
    "Split brain and fencing tokens",
    "The leader is paused until another node takes over, then resumes as a zombie. Both now believe that they" +
      " lead. What happens to the zombie's next write?",
  ],
];

const availableScenarios = (overrides: Partial<Scenario> = {}): Record<string, Scenario> =>
  Object.fromEntries(
    DEFINITIONS.map(([name, title, description, blockedReason]) => [
      name,
      {
        name,
        title,
        description,
        requirements: "any number of servers",
        ...(blockedReason
          ? { blocked_reason: blockedReason, commands: ["zooscope demo --servers 1", `zooscope scenario ${name}`] }
          : {}),
        ...overrides,
      },
    ]),
  );

const STARTED_AT = NOW - 9_400;

/** Builds a step that starts `offsetMs` after the start of the run. `durationMs` is null while the step is running. */
const step = (
  description: string,
  offsetMs: number,
  durationMs: number | null,
  result = "",
  state: Step["state"] = "done",
): Step => ({
  description,
  at: STARTED_AT + offsetMs,
  state,
  result,
  ...(durationMs === null ? {} : { duration_ms: durationMs }),
});
const check = (stepIndex: number, description: string, actual: string, expected = actual, passed = true): Check => ({
  description,
  expected,
  actual,
  passed,
  at: NOW,
  step: stepIndex,
});

// A complete run of "Kill the leader" consists of STEPS (indexes 0 to 2), WAIT_STEP (index 3) and RESET_STEP.
const STEPS: Step[] = [
  step("Identify the leader", 0, 1, "node-1 is the leader. 4 other nodes are waiting in line."),
  step(
    "Stop node-1 with SIGTERM, so that it closes its session",
    4,
    41,
    "node-1 closed its session. 10 ms later, node-2 took over. 1 client got a notification.",
  ),
  step(
    "Kill node-2 with SIGKILL, so that its session stays open",
    52,
    46,
    "node-2 was killed. Its session expires only after 4 s without a heartbeat, so node-3 has to wait.",
  ),
];
const FIRST_CHECKS: Check[] = [
  check(1, "Leader after the graceful stop", "node-2"),
  check(1, "Failover time after the graceful stop", "10 ms", "under 500 ms"),
  check(1, "Clients notified after the graceful stop", "1"),
  check(2, "Leader until the session expires", "node-2"),
];
const LAST_CHECKS: Check[] = [
  check(3, "Leader after the kill", "node-3"),
  check(3, "Time from the kill to the watch event", "4.3 s", "2.7 to 5.5 s"),
  check(3, "Clients notified after the kill", "1"),
];
const WAIT_STEP = step(
  "Wait for its session to expire",
  98,
  4_330,
  "4.3 s after the kill, node-3 took over. After a graceful stop, the failover took only 10 ms.",
);
const RESET_STEP = step("Reset the lab", 4_430, 810, "Servers, nodes and znodes are back in their initial state.");

const finishedRun = (overrides: Partial<ScenarioRun>): ScenarioRun => ({
  run: "r1",
  name: "kill-leader",
  title: "Kill the leader",
  state: "passed",
  user: "ann",
  started_at: STARTED_AT,
  steps: [...STEPS, WAIT_STEP, RESET_STEP],
  checks: [...FIRST_CHECKS, ...LAST_CHECKS],
  ended_at: STARTED_AT + 5_240,
  message: "7 checks passed.",
  ...overrides,
});
/** Builds a run that has not ended, so it has no end time and, by default, no result message. */
const activeRun = (overrides: Partial<ScenarioRun>): ScenarioRun => {
  const { ended_at: _, message: __, ...rest } = finishedRun({});
  return { ...rest, ...overrides };
};

const pastRuns = (state: "passed" | "failed" | "canceled", message: string) => [
  {
    run: "r1",
    name: "kill-leader",
    title: "Kill the leader",
    state,
    user: "ann",
    started_at: STARTED_AT,
    ended_at: STARTED_AT + 5_240,
    message,
  },
];
const scenarios = (overrides: Partial<Scenarios>): Scenarios => ({
  available: availableScenarios(),
  order: DEFINITIONS.map(([name]) => name),
  ...overrides,
});

const FAILURE_MESSAGE = "Check failed: Clients notified after the kill: expected 1, got 2.";

export const SCENARIOS: Record<string, () => Scenarios> = {
  none: () => scenarios({}),
  running: () =>
    scenarios({
      current: activeRun({
        state: "running",
        steps: [...STEPS, step("Wait for its session to expire", 98, null, "", "running")],
        checks: FIRST_CHECKS,
      }),
      available: availableScenarios(),
    }),
  // The run has finished, and keeps the lab in its end state until the automatic reset at `until`.
  holding: () =>
    scenarios({
      current: activeRun({
        state: "holding",
        steps: [...STEPS, WAIT_STEP],
        message: "7 checks passed.",
        until: NOW + 582_000,
      }),
    }),
  resetting: () =>
    scenarios({
      current: activeRun({
        state: "resetting",
        steps: [...STEPS, WAIT_STEP, step("Reset the lab", 4_430, null, "", "running")],
      }),
    }),
  passed: () => scenarios({ current: finishedRun({}), past: pastRuns("passed", "7 checks passed.") }),
  failed: () =>
    scenarios({
      current: finishedRun({
        state: "failed",
        message: FAILURE_MESSAGE,
        checks: [
          ...FIRST_CHECKS,
          ...LAST_CHECKS.slice(0, 2),
          check(3, "Clients notified after the kill", "2", "1", false),
        ],
      }),
      past: pastRuns("failed", FAILURE_MESSAGE),
    }),
  canceled: () =>
    scenarios({
      current: finishedRun({
        state: "canceled",
        message: "The scenario was canceled.",
        steps: [...STEPS, step("Wait for its session to expire", 98, 1_200, "", "failed"), RESET_STEP],
        checks: FIRST_CHECKS,
      }),
      past: pastRuns("canceled", "The scenario was canceled."),
    }),
  // A run whose result includes a table.
  table: () =>
    scenarios({
      current: finishedRun({
        name: "herd-chain",
        title: "The herd effect",
        message: "4 checks passed.",
        steps: [
          step(
            "Wait for the herd to elect a new leader",
            0,
            4_090,
            "In the herd, killing node-8 woke up 4 clients. This is the herd effect: the chain needed only 1.",
          ),
          RESET_STEP,
        ],
        checks: [check(0, "Clients notified in the chain", "1"), check(0, "Clients notified in the herd", "4")],
        tables: [
          {
            title: "Cost of one failover",
            step: 0,
            columns: ["Election", "Waiting", "Notified", "Notified needlessly", "Notified within", "New leader"],
            rows: [
              ["chain", "4", "1", "0", "0 ms", "node-4"],
              ["herd", "4", "4", "3", "6 ms", "node-9"],
            ],
          },
        ],
      }),
    }),
};
