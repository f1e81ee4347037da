import { escapeInvisible } from "../../format/names";
import { formatDuration, formatTimeOfDay } from "../../format/times";
import type { Change } from "../../live/protocol";

export interface ChangeDescription {
  symbol: string;
  action: string;
  details: string;
}

const KINDS: Record<Exclude<Change["kind"], "gap">, { symbol: string; action: string }> = {
  created: { symbol: "+", action: "created" },
  deleted: { symbol: "−", action: "deleted" },
  data: { symbol: "~", action: "data set" },
  children: { symbol: "·", action: "children changed" },
  acl: { symbol: "·", action: "ACL set" },
};

/**
 * Returns the text of a row in the change table, except for the path. `isDataDirectory` is true if the changes were
 * read from snapshot and log files instead of a running cluster.
 */
export function describeChange(change: Change, isDataDirectory = false): ChangeDescription {
  if (change.kind === "gap") return describeGap(change, isDataDirectory);
  const { symbol, action } = KINDS[change.kind];
  const version = change.kind === "data" && change.version !== undefined ? `, version ${change.version}` : "";
  return { symbol, action: action + version, details: listDetails(change, isDataDirectory).join("; ") };
}

/** Describes a gap, which is a period whose individual changes are unknown. */
function describeGap({ overloaded, gap_ms: gapMs }: Change, isDataDirectory: boolean): ChangeDescription {
  const symbol = "…";
  if (overloaded) {
    return { symbol, action: "The tree was reloaded", details: "there were too many changes to list each one" };
  }
  const duration = gapMs === undefined ? "" : ` ${formatDuration(gapMs)}`;
  const cause = isDataDirectory ? "The logs have a gap of" : "Zooscope was disconnected";
  return { symbol, action: cause + duration, details: "changes during this time are not listed" };
}

function listDetails(change: Change, isDataDirectory: boolean): string[] {
  const details: string[] = [];
  if (change.owner_name) {
    details.push(`${change.kind === "deleted" ? "was " : ""}owned by ${escapeInvisible(change.owner_name)}`);
  }
  // `session` made the change, and `owner` is the session that owns the ephemeral znode. Do not name a session twice.
  const isByNamedOwner = Boolean(change.owner_name) && change.session === change.owner;
  if (change.session && !isByNamedOwner) {
    details.push(`by ${escapeInvisible(change.session_name || `session ${change.session}`)}`);
  }
  // A change with `gap_ms` happened at an unknown time during a gap. An `inferred` change was not observed directly,
  // but found by comparing the old and the new state.
  if (change.gap_ms) {
    details.push(`between ${formatTimeOfDay(change.at - change.gap_ms)} and ${formatTimeOfDay(change.at)}`);
  } else if (change.inferred) {
    details.push(isDataDirectory ? "inferred from a snapshot" : "detected when the tree was reloaded");
  }
  if ((change.writes ?? 1) > 1) details.push(`${change.writes} writes, the last shown`);
  return details;
}
