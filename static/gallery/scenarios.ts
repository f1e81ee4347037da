// Runs of scenarios in each of their states, for looking at the lab's page and for tests of it.
import type { Check, ScenarioRun, Scenario, Scenarios, Step } from "../src/protocol";
import { NOW } from "./samples";

const KNOWN: readonly [name: string, title: string, shows: string, hindered?: string][] = [
  ["single-point", "A single point of failure", "The only server is killed, and started again. What becomes of the clients, their sessions and the data?", "It needs one server, 2 nodes or more, and this lab has 3 servers. Start it from a terminal: there it gets a lab of its own."],
  ["quorum", "Quorum arithmetic", "Servers of ensembles of three, four and five are killed, one after another. How many can each lose before nothing can be written?"],
  ["kill-leader", "Kill the leader", "The leader is stopped, and closes its session. Then the next leader is killed, and cannot do that. When does another node lead, and how many clients wake up?"],
  ["herd-chain", "Herd against chain", "In a chain, each node watches the one just ahead. In a herd, all watch the leader. The leader of each is killed. How many nodes wake up?"],
  ["zombie", "The zombie leader", "The leader is paused until another node leads, and then continues. What becomes of its next write to the storage?"],
];

const known = (more: Partial<Scenario> = {}): Record<string, Scenario> =>
  Object.fromEntries(KNOWN.map(([name, title, shows, hindered]) => [name, { name, title, description: shows, requirements: "any number of servers", ...(hindered ? { blocked_reason: hindered, commands: ["zooscope demo --servers 1", `zooscope scenario ${name}`] } : {}), ...more }]));

const began = NOW - 9_400;

const step = (words: string, after: number, ms: number | null, found = "", state: Step["state"] = "done"): Step => ({
  description: words, at: began + after, state, result: found, ...(ms === null ? {} : { duration_ms: ms }),
});
const fact = (at: number, words: string, found: string, expected = found, holds = true): Check => ({ description: words, expected, actual: found, passed: holds, at: NOW, step: at });

const STEPS: Step[] = [
  step("See who leads and who is next in line", 0, 1, "node-1 leads; node-2 is next."),
  step("Stop node-1 with SIGTERM, so that it closes its session", 4, 41, "node-2 leads 10 ms later; 1 client woke."),
  step("Kill node-2 with SIGKILL, so that its session stays open", 52, 46, "Its znodes stay. Its session ends in 3.3 s (according to the ensemble's leader)."),
];
const FACTS: Check[] = [
  fact(1, "Who leads after the close", "node-2"), fact(1, "Time from the close to the new leader", "10 ms", "under 500 ms"), fact(1, "Clients woken by the close", "1"),
  fact(2, "Who leads while the countdown runs", "node-2"),
];
const LAST: Check[] = [fact(3, "Who leads after the kill", "node-3"), fact(3, "Time from the kill to the watch event", "4.3 s", "2.7 to 5.5 s"), fact(3, "Clients woken by the kill", "1")];
const WAITED = step("Wait until its session ends", 98, 4_330, "The watch fired 4.3 s after the kill. node-3 leads 2 ms later.");
const BACK = step("Put everything back", 4_430, 810, "Servers, nodes and tree are as they were before.");

const play = (more: Partial<ScenarioRun>): ScenarioRun => ({
  run: "r1", name: "kill-leader", title: "Kill the leader", state: "passed", user: "ann", started_at: began, steps: [...STEPS, WAITED, BACK], checks: [...FACTS, ...LAST], ended_at: began + 5_240,
  message: "7 facts checked, all as expected.", ...more,
});
const now = (more: Partial<ScenarioRun>): ScenarioRun => {
  const { ended_at: _, message: __, ...rest } = play({});
  return { ...rest, ...more };
};

const past = (state: "passed" | "failed" | "cancelled", words: string) => [{ run: "r1", name: "kill-leader", title: "Kill the leader", state, user: "ann", started_at: began, ended_at: began + 5_240, message: words }];
const value = (more: Partial<Scenarios>): Scenarios => ({ available: known(), order: KNOWN.map(([name]) => name), ...more });

const FAILED = "Not as expected: Clients woken by the kill: 2 instead of 1.";

export const SCENARIOS: Record<string, () => Scenarios> = {
  none: () => value({}),
  running: () => value({ current: now({ state: "running", steps: [...STEPS, step("Wait until its session ends", 98, null, "", "running")], checks: FACTS }), available: known() }),
  holding: () => value({ current: now({ state: "holding", steps: [...STEPS, WAITED], message: "7 facts checked, all as expected.", until: NOW + 582_000 }) }),
  "resetting": () => value({ current: now({ state: "resetting", steps: [...STEPS, WAITED, step("Put everything back", 4_430, null, "", "running")] }) }),
  passed: () => value({ current: play({}), past: past("passed", "7 facts checked, all as expected.") }),
  failed: () => value({ current: play({ state: "failed", message: FAILED, checks: [...FACTS, ...LAST.slice(0, 2), fact(3, "Clients woken by the kill", "2", "1", false)] }), past: past("failed", FAILED) }),
  cancelled: () => value({ current: play({ state: "cancelled", message: "It was cancelled.", steps: [...STEPS, step("Wait until its session ends", 98, 1_200, "", "failed"), BACK], checks: FACTS }), past: past("cancelled", "It was cancelled.") }),
  table: () =>
    value({
      current: play({
        name: "herd-chain", title: "Herd against chain", message: "4 facts checked, all as expected.", steps: [step("Wait until both groups have a new leader", 0, 4_090, "The chain: 1 client woke up. The herd: 4 woke up."), BACK],
        checks: [fact(0, "Clients woken in the chain", "1"), fact(0, "Clients woken in the herd", "4")],
        tables: [{ title: "The same kill", step: 0, columns: ["", "waiting", "woken", "woken for nothing", "woken within", "new leader after"], rows: [["chain", "4", "Three nodes join, one after another. Whom does each of them watch? The figure, the nodes themselves and the servers' lists of watches tell it.", "0", "0 ms", "node-4"], ["herd", "4", "4", "3", "6 ms", "node-9"]] }],
      }),
    }),
};
