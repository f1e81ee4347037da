// Names and states of the applications that use ZooKeeper, such as Kafka.
//
// The protocol calls an application a `Group`. Zooscope recognizes applications by the pattern of their znodes, and
// `layout` is the name of that pattern. `kind` is a category such as "election", or "" if no pattern was recognized.
import { escapeInvisible } from "../../format/names";
import { pluralize } from "../../format/numbers";
import { nameOf } from "../../format/paths";
import { formatTimeOfDay } from "../../format/times";
import type { Group, Member } from "../../live/protocol";
import type { ViewState } from "../../live/view";

const MAX_READABLE_NAME_LENGTH = 24;
/** A sequence number has ten digits, but a negative one can have as few as nine. */
const SEQUENCE_SUFFIX = /\d{9}$/;

export type ApplicationState = NonNullable<Group["state"]>;

export function getApplicationState(group: Pick<Group, "state">): ApplicationState {
  return group.state ?? "unknown";
}

export function needsAttention(group: Group): boolean {
  return group.state === "warning" || group.state === "critical";
}

/** Returns whether the applications' states are current. Without a connection or a quorum, they may be outdated. */
export function areStatesCurrent({ connection }: ViewState): boolean {
  return ["LIVE", "READ-ONLY", "CATCHING UP", "DATA DIRECTORY"].includes(connection.state);
}

/** Returns the display name. A group with an unrecognized layout is named after its path. */
export function getApplicationName(group: Group): string {
  return group.kind ? group.name || nameOf(group.path) || group.layout : group.path;
}

/** Names the group's layout. `certain` is false if the znodes would also fit another layout. */
export function formatLayout(group: Group): string {
  if (!group.kind) return "unrecognized layout";
  return `${group.certain === false ? "possibly " : ""}${escapeInvisible(group.layout)}`;
}

/**
 * Returns a member's display name: its label, or else a short sequential znode name, or else its session ID.
 *
 * The result must match the name that the backend uses in `Group.message`. See `Member` in zkbridge/protocol/groups.py.
 */
export function getMemberName({ path, label, session }: Member): string {
  if (label) return label;
  const znodeName = nameOf(path);
  const isReadable = znodeName.length <= MAX_READABLE_NAME_LENGTH && SEQUENCE_SUFFIX.test(znodeName);
  return isReadable || !session ? znodeName : `session ${session}`;
}

/** Returns a sentence such as "9 applications, 2 need attention." */
export function formatApplicationSummary(view: ViewState, groups: readonly Group[]): string {
  const recognized = groups.filter(({ kind }) => kind);
  const isTruncated = Boolean(view.groups?.omitted_count);
  const count = `${isTruncated ? "The first " : ""}${pluralize(recognized.length, "application")}`;
  if (!areStatesCurrent(view)) return `${count}, as of ${formatTimeOfDay(view.connection.since)}.`;
  const unhealthyCount = recognized.filter(needsAttention).length;
  if (unhealthyCount > 0) return `${count}, ${unhealthyCount} ${unhealthyCount === 1 ? "needs" : "need"} attention.`;
  const areAllHealthy = !isTruncated && recognized.length > 0 && recognized.every(({ state }) => state === "healthy");
  if (!areAllHealthy) return `${count}.`;
  return `${count}, ${recognized.length === 1 ? "" : "all "}healthy.`;
}
