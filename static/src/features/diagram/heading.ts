// The heading above the diagram: the group selector, a caption that explains the group, and how long its last failover
// took.
import { html, nothing, type TemplateResult } from "lit";
import { formatGroupKind, splitZnodeName } from "../../format/groups";
import { escapeInvisible } from "../../format/names";
import { formatList } from "../../format/text";
import { formatAge, formatDuration, formatTimeOfDay } from "../../format/times";
import { truncateName } from "../../format/truncated_names";
import { getWatchedNodes, hasUnknownWatches } from "../../live/nodes";
import { hasApplicationList, overviewHooks } from "../../live/overview";
import type { Diagram, Failover, Group, SummaryEntry } from "../../live/protocol";
import type { ViewState } from "../../live/view";
import { getSelectedEntry } from "../summary";
import { getRivalLeaders } from "./node_status";
import { describeWorkload, getActiveWorkload } from "./workload";
import "./heading.css";

/** Renders the title of the diagram with a caption, the timing of the last failover, and the group selector. */
export function renderDiagramHeading(view: ViewState): TemplateResult | typeof nothing {
  // An application's page names the leader itself. Only a queue's order and watches need a caption there.
  if (hasApplicationList(view) && !getDisplayedGroup(view)?.is_queue) return nothing;
  const { diagram } = view;
  const groups = Object.values(view.groups?.groups ?? {});
  const hasSelector = !hasApplicationList(view) && countSelectableGroups(view, groups) > 1;
  // While the user reads about earlier events in the summary above, the heading omits the last failover.
  const earlierEntry = getEarlierSummaryEntry(view);
  const needsLongCaption = getActiveWorkload(view) || (diagram && getRivalLeaders(diagram).length);
  const failover = earlierEntry || needsLongCaption ? null : getRelevantFailover(view);
  // A brief caption leaves space for the failover bar.
  const captionOptions: CaptionOptions = { brief: failover !== null, now: view.now };
  return html`<header class="diagram-header">
    <h2>The application</h2>
    ${renderCaption(view, earlierEntry, captionOptions)} ${failover ? renderFailoverBar(failover) : nothing}
    ${diagram && hasSelector ? renderGroupSelector(view, diagram.group ?? "", groups) : nothing}
  </header>`;
}

/** If the displayed group has been removed, the selector still lists it. */
function countSelectableGroups(view: ViewState, groups: readonly Group[]): number {
  const isDisplayedGroupRemoved = Boolean(view.diagram?.group) && !getDisplayedGroup(view);
  return groups.length + (isDisplayedGroupRemoved ? 1 : 0);
}

function getDisplayedGroup({ diagram, groups }: ViewState): Group | undefined {
  return diagram?.group ? groups?.groups[diagram.group] : undefined;
}

/** Returns the entry that the user has selected in the summary of events, or null if that is the latest entry. */
function getEarlierSummaryEntry({ summary, eventChainId: selectedId }: ViewState): SummaryEntry | null {
  const latestId = summary?.order.at(-1);
  if (selectedId === null || selectedId === latestId) return null;
  return summary?.entries[selectedId] ?? null;
}

function renderCaption(
  view: ViewState,
  earlierEntry: SummaryEntry | null,
  options: CaptionOptions,
): TemplateResult | typeof nothing {
  const text = getCaptionText(view, earlierEntry, options);
  if (!text) return nothing;
  // This class emphasizes the notice "The diagram shows the current state".
  const noticeClass = earlierEntry ? "is-current" : "";
  return html`<p class="diagram-caption ${noticeClass}"><bdi>${text}</bdi></p>`;
}

/** Returns the text next to the title, or "" if there is none. */
function getCaptionText(view: ViewState, earlierEntry: SummaryEntry | null, options: CaptionOptions): string {
  // The caption is hidden while a class votes on a question, because it could reveal the answer.
  if (overviewHooks.hidesExplanations(view)) return "";
  if (earlierEntry) return `The diagram shows the current state, not ${formatTimeOfDay(earlierEntry.at)}.`;
  const workload = getActiveWorkload(view);
  if (workload) return describeWorkload(workload);
  return view.diagram ? describeGroup(view.diagram, getDisplayedGroup(view), options) : "";
}

const MAX_OPTION_PATH_LENGTH = 60;

/**
 * Renders the menu that chooses which group, such as an election or a lock, the diagram shows. A group is identified by
 * the path of its znode. If the selected group no longer exists, it is listed as removed.
 */
function renderGroupSelector(view: ViewState, selectedPath: string, groups: readonly Group[]): TemplateResult {
  const paths = groups.map(({ path }) => path);
  const handleChange = (event: Event): void =>
    view.dispatch({ type: "open-group", path: (event.target as HTMLSelectElement).value });
  const removedLabel = `${escapeInvisible(selectedPath).slice(0, MAX_OPTION_PATH_LENGTH)} (removed)`;
  const renderOption = (group: Group): TemplateResult => {
    const { path } = group;
    // The path comes first, because the closed menu may cut off the end.
    const name = truncateName(path, MAX_OPTION_PATH_LENGTH, paths);
    const kind = group.members.length ? formatGroupKind(group) : "empty";
    const label = name.includes(kind) ? name : `${name} (${kind})`;
    // The browser draws the open menu, so only a native tooltip works here.
    const title = escapeInvisible(path);
    return html`<option value=${path} title=${title} .selected=${path === selectedPath}>${label}</option>`;
  };
  const removedOption = html`<option value=${selectedPath} .selected=${true}>${removedLabel}</option>`;
  const emptyLast = groups.toSorted((a, b) => Number(!a.members.length) - Number(!b.members.length));
  return html`<label class="diagram-group-select">
    <span class="visually-hidden">Group shown in the diagram</span>
    <select @change=${handleChange}>
      ${paths.includes(selectedPath) ? nothing : removedOption} ${emptyLast.map(renderOption)}
    </select>
  </label>`;
}

/** How long the caption reports that a member has left. */
const DEPARTURE_CAPTION_MS = 60_000;
/** A shorter delay between a member's exit and the deletion of its znode is not mentioned. */
const MIN_REPORTED_DETECTION_MS = 500;

interface CaptionOptions {
  /** Whether to omit the description of the watches, to save space. */
  brief?: boolean;
  /** The time of the displayed state, from which ages are calculated. */
  now?: number;
}

/**
 * Explains how the group in the diagram works, or returns "" if the diagram has no group.
 * `group` is undefined if the group's details have not loaded, or if it has been deleted.
 */
export function describeGroup(
  diagram: Diagram,
  group: Group | undefined,
  { brief = false, now = 0 }: CaptionOptions = {},
): string {
  const groupPath = diagram.group;
  if (!groupPath) return "";

  // A group without a kind matches no known ZooKeeper recipe. `evidence` says why it counts as a group.
  if (group?.kind === "") return escapeInvisible(group.evidence ?? "");

  if (group?.kind === "membership" || group?.kind === "registry") {
    const departure = describeDeparture(diagram, group, now);
    if (departure) return departure;
    if (group.kind === "membership") return `Each member has a znode in ${escapeInvisible(groupPath)}.`;
    // Only the course's registry is known to work this way.
    const leaderNote = group.layout === "course" ? " A worker that becomes the leader removes its own entry." : "";
    return `Each worker registers its address.${leaderNote}`;
  }

  return describeLockOrElection(diagram, group, { brief, now });
}

/** Explains a lock or an election, in which the znode with the lowest sequence number normally wins. */
function describeLockOrElection(
  diagram: Diagram,
  group: Group | undefined,
  { brief, now }: Required<CaptionOptions>,
): string {
  const role = group?.kind === "lock" ? "lock holder" : "leader";
  if (diagram.leaderless) return `No quorum: ZooKeeper cannot confirm or change the ${role}.`;
  const rivals = getRivalLeaders(diagram).map(({ name }) => escapeInvisible(name));
  if (rivals.length) return `Split brain: ${formatList(rivals)} each believe that they lead.`;
  // `blocked_by` is a persistent znode with the lowest number. No session expiry deletes it, so no candidate can win.
  if (diagram.blocked_by) {
    return `No ${role}: no session owns ${abbreviateZnode(diagram.blocked_by)}, the lowest number.`;
  }
  if (group?.first_by_name) {
    const [lowest, first] = [group.members[0]!.path, group.first_by_name].map(abbreviateZnode);
    return `${group.kind === "lock" ? "Holder" : "Leader"} unclear: ${lowest} has the lowest number, but ${first} is first by name.`;
  }
  if (group && isApplicationSpecific(group)) return describeApplication(diagram, group);
  const watches = brief ? "" : describeWatches(diagram, now);
  return `${describeRule(group)}${watches ? `; ${watches}` : ""}.`;
}

/** Returns whether a lock or an election is described in its application's terms, instead of by sequence numbers. */
function isApplicationSpecific(group: Group): boolean {
  if (!group.is_queue) return true;
  // A group's label is normally its kind, such as "election". If Zooscope has recognized the application, the label is
  // the application's name instead, such as "Kafka". That name is in `layout`.
  const label = formatGroupKind(group);
  return label === group.layout;
}

function describeRule(group: Group | undefined): string {
  // `is_layout_certain` is false if the znodes' names fit both a lock and an election.
  if (group?.is_layout_certain === false) return "A lock or an election. The lowest number wins";
  return group?.kind === "lock" ? "Lowest number holds the lock" : "Lowest number leads";
}

/** Describes the member that left last, or returns "" if none has left recently. */
function describeDeparture(diagram: Diagram, group: Group, now: number): string {
  const [member] = Object.values(diagram.nodes)
    .filter((node) => node.state === "dead" && node.znode && now - node.since < DEPARTURE_CAPTION_MS)
    .toSorted((a, b) => b.since - a.since);
  if (!member?.znode) return "";
  // The time from the member's exit until ZooKeeper deleted its znode.
  const detectionMs = member.lab?.detection_ms;
  const noun = group.kind === "registry" ? "address" : "znode";
  const departure = `${escapeInvisible(member.name)} left: its ${noun} ${abbreviateZnode(member.znode)} was deleted`;
  // Without an exit, the member may have deleted the znode itself, as a new leader does in a registry of workers.
  if (detectionMs === undefined) return `${departure}.`;
  const timing = detectionMs > MIN_REPORTED_DETECTION_MS ? `${formatDuration(detectionMs)} later` : "with its session";
  return `${departure} ${timing}.`;
}

/** Names the leader in the application's own terms, such as "Kafka: atlas is the controller." */
function describeApplication(diagram: Diagram, group: Group): string {
  const application = escapeInvisible(group.layout);
  const leader = diagram.leader ? diagram.nodes[diagram.leader] : undefined;
  const role = escapeInvisible(group.leader_title || "leader");
  if (leader) return `${application}: ${escapeInvisible(leader.name)} is the ${role}.`;
  return group.leader_title ? `${application}: no ${role} is registered.` : `${application}.`;
}

function abbreviateZnode(path: string): string {
  const { prefix, digits } = splitZnodeName(path);
  return digits ? `${prefix}…${digits}` : prefix;
}

/**
 * Describes the pattern of watches between the diagram's nodes, such as "each node watches its predecessor". Returns ""
 * if there are none.
 */
export function describeWatches(diagram: Diagram, now = 0): string {
  const nodes = Object.values(diagram.nodes);
  const watches = nodes.flatMap((watcher) =>
    getWatchedNodes(watcher, diagram).map((watched) => ({ watcher, watched })),
  );
  // The leader waits for no other node, so its watches do not affect the pattern.
  const areSomeUnknown = nodes.some((node) => !node.is_leader && hasUnknownWatches(node));
  if (!watches.length) return areSomeUnknown ? "watches unknown" : "";

  // `watches_listed_at` is set only if the list of watches is more than a few seconds old.
  const ageSuffix = diagram.watches_listed_at ? `, as of ${formatAge(now - diagram.watches_listed_at)} ago` : "";
  if (areSomeUnknown) return `each arrow is a watch${ageSuffix}; other watches are unknown`;

  // `position` is a node's place in the order of sequence numbers.
  const isChain = watches.every(
    ({ watcher, watched }) => watcher.position !== undefined && watched.position === watcher.position - 1,
  );
  if (isChain) return `each node watches its predecessor${ageSuffix}`;
  const isHerd = watches.every(({ watched }) => watched.id === diagram.leader);
  if (isHerd) return `all nodes watch the leader (herd effect)${ageSuffix}`;
  return `each arrow is a watch${ageSuffix}`;
}

const RECENT_FAILOVER_MS = 60_000;

// A summary entry also covers a failover that happened this long before its start or after its end.
const ENTRY_START_TOLERANCE_MS = 1;
const ENTRY_END_TOLERANCE_MS = 1_000;

type MeasuredFailover = Failover & { detection_ms: number; election_ms: number };

/** Returns the last failover if it is recent, or if the selected summary entry describes it. */
function getRelevantFailover(view: ViewState): MeasuredFailover | null {
  const failover = view.diagram?.failover;
  if (!failover || !isMeasured(failover)) return null;
  // The summary above the diagram shows one entry at a time. An entry describes the events from `at` to `end`.
  const entry = getSelectedEntry(view.summary, view.eventChainId);
  const isInSummary =
    entry &&
    failover.at >= entry.at - ENTRY_START_TOLERANCE_MS &&
    failover.at <= (entry.end ?? entry.at) + ENTRY_END_TOLERANCE_MS;
  return isInSummary || view.now - failover.at < RECENT_FAILOVER_MS ? failover : null;
}

function isMeasured(failover: Failover): failover is MeasuredFailover {
  return failover.detection_ms !== undefined && failover.election_ms !== undefined;
}

/** The combined width of the bar's two parts. The SVG is 2 px wider, so that their outlines are not clipped. */
const BAR_WIDTH_PX = 96;
/** An election takes milliseconds, so its part of the bar needs a minimum width to be visible. */
const MIN_ELECTION_WIDTH_PX = 2;

/** How each cause of a failover is described. */
const CAUSE_LABELS: Record<NonNullable<Failover["cause"]>, string> = {
  "": "", // The cause is unknown.
  ended: "session expired", // A user expired the leader's session.
  killed: "leader killed",
  partitioned: "leader partitioned",
  paused: "leader paused",
  stopped: "leader stopped",
};

/** Renders a bar that compares the time to detect the failure (left) with the time to elect a successor (right). */
function renderFailoverBar(failover: MeasuredFailover): TemplateResult {
  const totalMs = Math.max(1, failover.detection_ms + failover.election_ms);
  const electionWidth = Math.max(MIN_ELECTION_WIDTH_PX, (failover.election_ms / totalMs) * BAR_WIDTH_PX);
  const detectionWidth = BAR_WIDTH_PX - electionWidth;
  // The election's part ends 1 px before the right edge of the SVG.
  const electionX = BAR_WIDTH_PX + 1 - electionWidth;

  const detection = formatDuration(failover.detection_ms);
  const election = formatDuration(failover.election_ms);
  const cause = CAUSE_LABELS[failover.cause ?? ""];
  const title = `Last failover, ${formatTimeOfDay(failover.at)}`;
  const description =
    `${title}: ${cause || "leader lost"}. It took ${formatDuration(totalMs)}: ` +
    `${detection} until its znode was deleted, ${election} to elect a new leader`;
  // If the leader stopped cleanly or a user expired its session, there was no failure to detect.
  const wasReleased = failover.cause === "stopped" || failover.cause === "ended";
  return html`<p class="failover" data-tooltip=${description}>
    <span class="visually-hidden">${description}</span>
    <span class="failover-name" aria-hidden="true">${cause || "failover"}</span>
    <span aria-hidden="true"><b>${detection}</b> ${wasReleased ? "to release" : "to detect"}</span>
    <svg width="98" height="10" viewBox="0 0 98 10" aria-hidden="true">
      <rect class="detection-time" x="0.5" y="0.5" width=${detectionWidth} height="9"></rect>
      <rect class="election-time" x=${electionX} y="0.5" width=${electionWidth} height="9"></rect>
    </svg>
    <span aria-hidden="true"><b>${election}</b> to elect</span>
  </p>`;
}
