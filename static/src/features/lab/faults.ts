// Descriptions of the faults that users inject into the demo lab, and the actions that undo them.
//
// A fault affects its `subject`, which is a node (a client process) or a server. A link fault affects the packets from
// `subject` to `to`, and also those in the other direction if `both` is true. `undo` names the action that ends the
// fault.
import type { ActionMethod } from "../../api/client";
import type { ActionResult } from "../../api/endpoints";
import { escapeInvisible } from "../../format/names";
import { pluralize } from "../../format/numbers";
import { formatAge } from "../../format/times";
import type { Fault, Lab } from "../../live/protocol";
import type { LabAction } from "./action_button";
import { ALL_SERVERS, formatEndpoint, formatPeer, getLinkId, stripServerPrefix } from "./endpoints";

/**
 * For each action that undoes a fault: the label of its button, and the verb in countdowns such as "heals in 42 s".
 */
export const UNDO_LABELS: Record<string, { button: string; verb: string }> = {
  "link.heal": { button: "Heal", verb: "heals" },
  "node.resume": { button: "Resume", verb: "resumes" },
  "server.resume": { button: "Resume", verb: "resumes" },
  "server.start": { button: "Start", verb: "starts" },
};

/** Returns the active faults, oldest first. */
export function getFaults(lab: Lab | null): Fault[] {
  return Object.values(lab?.faults ?? {}).sort((a, b) => a.since - b.since || a.id.localeCompare(b.id));
}

export function getUndoAction({ undo, subject, to = "", both = true }: Fault): LabAction {
  const method = undo as ActionMethod;
  if (method === "link.heal") return { method, id: getLinkId(subject, to), body: { from: subject, to, both } };
  return { method, id: stripServerPrefix(subject) };
}

export function describeFault({ kind, subject, to = "", both = true, message = "slow" }: Fault): string {
  const name = formatEndpoint(subject);
  const link = `${name} ${both ? "and" : "to"} ${formatPeer(subject, to)}`;
  switch (kind) {
    case "link.cut":
      return both ? `Network partition between ${link}` : `One-way partition from ${link}`;
    case "link.slow":
      return `${both ? "Between" : "From"} ${link}: ${escapeInvisible(message)}`;
    case "node.pause":
    case "server.pause":
      return `${name} is paused`;
    case "server.stop":
      return `${name} is stopped`;
    case "server.kill":
      return `${name} was killed`;
    case "server.exit":
      return `${name} stopped unexpectedly`;
  }
}

export function describeFaultBriefly(fault: Fault): string {
  const { kind, subject, to = "", both = true } = fault;
  if (!kind.startsWith("link.")) return describeFault(fault);
  const state = kind === "link.cut" ? "partitioned" : "slow";
  // Name both ends of the link, unless one of them is "all servers".
  if (subject !== ALL_SERVERS && to !== ALL_SERVERS)
    return `${formatEndpoint(subject)} ${both ? "↔" : "→"} ${formatEndpoint(to)} ${state}`;
  const name = formatEndpoint(subject === ALL_SERVERS ? to : subject);
  return kind === "link.cut" && !both ? `${name} ${state} one way` : `${name} ${state}`;
}

/** Returns a countdown such as "heals in 42 s", or "" if the fault has no time limit. */
export function formatFaultCountdown(fault: Fault, now: number): string {
  if (fault.until === undefined) return "";
  const remainingMs = fault.until - now;
  if (remainingMs <= 0) return "ends now";
  // `formatAge` rounds down. Adding just under a second makes it round the seconds up, so that 200 ms is "1 s".
  const remaining = formatAge(remainingMs + 999);
  return `${UNDO_LABELS[fault.undo]?.verb ?? "heals"} in ${remaining}`;
}

/** Returns the toast for "Heal everything". Its detail names the exited nodes, which that action does not restart. */
export function describeHealResult(result: ActionResult, lab: Lab | null): [title: string, detail: string] {
  // Each of these fields is a count.
  const { links, resumed, started } = result;
  const counts = [
    links && pluralize(links, "network fault"),
    resumed && pluralize(resumed, "process resumed", "processes resumed"),
    started && pluralize(started, "server started", "servers started"),
  ].filter(Boolean);
  const title = counts.length ? `Healed: ${counts.join(", ")}.` : "There were no faults.";
  return [title, describeExitedNodes(lab, { canRestart: true })];
}

/** Returns a sentence that names the exited nodes, or "" if there are none. */
export function describeExitedNodes(lab: Lab | null, { canRestart }: { canRestart: boolean }): string {
  const names = Object.keys(lab?.ended ?? {});
  if (!names.length) return "";
  const isSingular = names.length === 1;
  const hint = canRestart ? ` Restart ${isSingular ? "it" : "them"} under Processes.` : "";
  return `${formatShortList(names)} ${isSingular ? "has" : "have"} exited.${hint}`;
}

/** Formats up to three names in full, and more as "node-1, node-2 and 3 more". */
export function formatShortList(names: readonly string[]): string {
  if (names.length <= 2) return names.join(" and ");
  const remainder = names.length === 3 ? names[2] : `${names.length - 2} more`;
  return `${names[0]}, ${names[1]} and ${remainder}`;
}
