// The top of the Servers page: the state of the quorum, facts about the leader, and a meter that shows each server's
// vote.
//
// In a hierarchical quorum, the voters are divided into groups and their votes have weights. A simple majority quorum
// is a single unnamed group in which every weight is 1. The threshold is the weight that a group needs for a majority.
import { html, nothing, type TemplateResult } from "lit";
import { escapeInvisible } from "../../format/names";
import { formatZxid } from "../../format/numbers";
import { isQuorumLost } from "../../format/quorum";
import { formatRole, formatShortServerId, getServerState, type ServerState } from "../../format/servers";
import { formatTimeAgo, formatTimeOfDay } from "../../format/times";
import { overviewHooks } from "../../live/overview";
import type { Ensemble, ErrorInfo, LeaderTerm, QuorumGroup, Servers } from "../../live/protocol";
import type { ViewState } from "../../live/view";
import { icon } from "../../ui/icons";
import { styles } from "../../ui/styles_directive";
import { formatElectionTime, getLeaderTerms, hasUnknownStart } from "./leader_history";
import "./quorum_summary.css";

const NO_RESPONSE_MESSAGE = "No server has responded yet";

/**
 * Shows whether there is a quorum, how many servers it can lose, and which server is the leader. `servers` is null
 * until the servers' details have loaded, and `error` says why loading failed.
 */
export function renderQuorumSummary(view: ViewState, servers: Servers | null, error: ErrorInfo | null): TemplateResult {
  const { ensemble } = view;
  const content =
    ensemble && servers
      ? renderContent(view, ensemble, servers)
      : html`<h1 class="status-headline" id="quorum-title">${getPlaceholder(ensemble, error)}</h1>`;
  return html`<section class="quorum-summary" aria-labelledby="quorum-title">${content}</section>`;
}

function getPlaceholder(ensemble: ViewState["ensemble"], error: ErrorInfo | null): string {
  if (ensemble && !hasAnyServerResponded(ensemble)) return NO_RESPONSE_MESSAGE;
  return error?.message ?? "Polling the servers…";
}

function hasAnyServerResponded(ensemble: Ensemble): boolean {
  return ensemble.has_responded !== false;
}

function renderContent(view: ViewState, ensemble: Ensemble, servers: Servers): TemplateResult {
  const { now } = view;
  const { quorum } = servers;
  const hasResponded = hasAnyServerResponded(ensemble);
  // `foreign_addresses` lists the addresses in the connect string that belong to a different ZooKeeper installation.
  const hasForeignServers = Boolean(ensemble.foreign_addresses?.length);
  const isCritical = isQuorumLost(ensemble.quorum) || hasForeignServers;
  // In classroom mode, explanations are hidden while students vote on a question, because they could reveal the answer.
  const showsExplanations = !overviewHooks.hidesExplanations(view);
  // The headline reads "STATUS: VERDICT", where the verdict is the effect on the quorum, such as "can lose none".
  const { status, verdict } = hasResponded ? quorum : { status: NO_RESPONSE_MESSAGE, verdict: "" };
  const description = html`<p class="quorum-description">${quorum.sentences.join(" ")}</p>`;
  return html`<div>
      <h1 class="status-headline ${isCritical ? "is-critical" : ""}" id="quorum-title">
        ${isCritical ? icon("i-warn") : nothing}
        <span>${status}${verdict && showsExplanations ? html`: <b>${verdict}</b>` : nothing}</span>
      </h1>
      ${hasResponded && showsExplanations ? description : nothing}
    </div>
    <div class="quorum-side">
      ${renderQuorumMeter(quorum.groups, ensemble.servers, showsExplanations)}
      ${hasResponded ? html`<dl class="quorum-facts">${renderLeaderFacts(ensemble, servers, now)}</dl>` : nothing}
    </div>`;
}

/** Renders the entries of a description list: the leader, the epoch, its last zxid and the duration of the last election. */
function renderLeaderFacts(ensemble: Ensemble, servers: Servers, now: number): unknown[] {
  const epoch = ensemble.epoch === undefined ? nothing : renderFact("Epoch", ensemble.epoch);
  const term = getCurrentTerm(servers);
  if (!ensemble.leader || !term) return [renderMissingLeader(ensemble, servers, now), epoch];
  const zxid = ensemble.servers[ensemble.leader]?.zxid;
  const lastZxid = zxid ? renderFact("Last zxid", formatZxid(zxid)) : nothing;
  return [renderLeader(ensemble, ensemble.leader, term, now), epoch, lastZxid, renderLastElection(term)];
}

/** Returns the term (the period in which one server leads) that is in progress, if there is one. */
function getCurrentTerm(servers: Servers): LeaderTerm | undefined {
  const [latestTerm] = getLeaderTerms(servers);
  const hasEnded = latestTerm?.until !== undefined;
  return hasEnded ? undefined : latestTerm;
}

function renderLeader(ensemble: Ensemble, leaderId: string, term: LeaderTerm, now: number): TemplateResult {
  const label = ensemble.servers[leaderId]?.role === "standalone" ? "Standalone" : "Leader";
  const note = hasUnknownStart(term) ? `since ${formatTimeOfDay(term.since)} or earlier` : formatSince(term.since, now);
  return renderFact(label, `server ${escapeInvisible(leaderId)}`, note);
}

function renderMissingLeader(ensemble: Ensemble, servers: Servers, now: number): TemplateResult {
  const note = servers.leaderless_since === undefined ? "" : formatSince(servers.leaderless_since, now);
  return renderFact("Leader", isQuorumLost(ensemble.quorum) ? "none" : "unknown", note);
}

function formatSince(since: number, now: number): string {
  return `since ${formatTimeOfDay(since)}, ${formatTimeAgo(now - since)}`;
}

/** Shows how long the election that began `term` took. */
function renderLastElection(term: LeaderTerm): TemplateResult | typeof nothing {
  // This term was already in progress when Zooscope started, so Zooscope did not see its election.
  if (term.first_observed) return nothing;
  // `outage_ms` is the leader's own measurement. It starts only when the leader noticed the failure.
  const isMeasuredByLeader = term.outage_ms !== undefined;
  return renderFact("Last election", formatElectionTime(term), isMeasuredByLeader ? "excluding detection" : "");
}

function renderFact(label: string, value: string | number, note = ""): TemplateResult {
  return html`<div>
    <dt>${label}</dt>
    <dd><b>${value}</b>${note ? html` <small>${note}</small>` : nothing}</dd>
  </div>`;
}

const VOTE_SIZE_PX = 32;
const VOTE_GAP_PX = 6;
/** A box is at most as wide as this many votes of weight 1. If a weight is larger, all boxes are scaled down. */
const MAX_DRAWN_WEIGHT = 5;

/** Votes are sorted by `order`, which puts the serving servers first. */
const STATES: Record<ServerState, { order: number; label: string }> = {
  leader: { order: 0, label: "leader" },
  follower: { order: 0, label: "follower" },
  observer: { order: 0, label: "observer" },
  "not-serving": { order: 1, label: "not serving" },
  unknown: { order: 2, label: "unknown" },
  down: { order: 3, label: "down" },
};

interface MeterVote {
  serverId: string;
  weight: number;
  state: ServerState;
}

/** All values are in pixels. */
interface QuorumMeterLayout {
  boxes: { left: number; width: number }[];
  /** Null if the votes do not add up to the required weight. */
  thresholdLeft: number | null;
  width: number;
}

/** Draws a box for each voter, as wide as its weight, and a bar at the weight that a majority needs. */
function renderQuorumMeter(
  groups: readonly QuorumGroup[],
  servers: Ensemble["servers"],
  showsThreshold: boolean,
): TemplateResult {
  const voterLabels = groups
    .flatMap((group) => getSortedVotes(group, servers))
    .map(({ serverId, state }) => {
      const label = state === "down" ? formatRole(servers[serverId]!) : STATES[state].label;
      return `server ${escapeInvisible(serverId)} ${label}`;
    });
  return html`<div class="meter" role="img" aria-label="Voters: ${voterLabels.join(", ")}">
    ${groups.map((group) => renderGroup(group, getSortedVotes(group, servers), showsThreshold))}
  </div>`;
}

/** Returns a group's votes, sorted by state and then by server ID. Votes without weight come last. */
export function getSortedVotes(group: QuorumGroup, servers: Ensemble["servers"]): MeterVote[] {
  const votes = Object.entries(group.weights).map(([serverId, weight]): MeterVote => {
    const server = servers[serverId];
    return { serverId, weight, state: server ? getServerState(server) : "unknown" };
  });
  return votes.sort(
    (a, b) =>
      Number(a.weight === 0) - Number(b.weight === 0) ||
      STATES[a.state].order - STATES[b.state].order ||
      a.serverId.localeCompare(b.serverId, "en", { numeric: true }),
  );
}

/** Positions a box for each vote, and the threshold bar at the point where the weights add up to `requiredWeight`. */
export function layoutVotes(votes: readonly MeterVote[], requiredWeight: number): QuorumMeterLayout {
  const largestWeight = Math.max(1, ...votes.map(({ weight }) => weight));
  const scale = Math.min(1, MAX_DRAWN_WEIGHT / largestWeight);
  const boxes: QuorumMeterLayout["boxes"] = [];
  let thresholdLeft: number | null = null;
  let remainingWeight = requiredWeight;
  let left = 0;
  for (const { weight } of votes) {
    // A vote of weight 3 is as wide as three votes of weight 1, including the gaps between them.
    const proportionalWidth = (VOTE_SIZE_PX + VOTE_GAP_PX) * weight * scale - VOTE_GAP_PX;
    const width = Math.round(Math.max(VOTE_SIZE_PX, proportionalWidth));
    boxes.push({ left, width });
    const reachesMajority = weight > 0 && weight >= remainingWeight;
    if (thresholdLeft === null && reachesMajority) {
      // The bar goes in the gap after the box if the vote's whole weight is needed, or else inside the box.
      const offset = weight === remainingWeight ? width + VOTE_GAP_PX / 2 : (width * remainingWeight) / weight;
      thresholdLeft = Math.round(left + offset);
    }
    remainingWeight -= weight;
    left += width + VOTE_GAP_PX;
  }
  return { boxes, thresholdLeft, width: Math.max(0, left - VOTE_GAP_PX) };
}

/** Renders the votes of one group. A simple majority quorum is represented as a single group without a name. */
function renderGroup(group: QuorumGroup, votes: readonly MeterVote[], showsThreshold: boolean): TemplateResult {
  const { boxes, thresholdLeft, width } = layoutVotes(votes, group.required);
  const voteBoxes = votes.map(
    ({ serverId, weight, state }, index) =>
      html`<span
        class="vote is-${state} ${weight > 0 ? "" : "is-weightless"}"
        style=${styles({ left: `${boxes[index]!.left}px`, width: `${boxes[index]!.width}px` })}
        >${formatShortServerId(serverId)}</span
      >`,
  );
  const threshold = html`<span class="quorum-threshold" style=${styles({ left: `${thresholdLeft}px` })}>
    ${group.name ? nothing : html`<span>${group.required} needed</span>`}
  </span>`;
  return html`<div class="meter-group ${group.name ? "" : "is-unnamed"}">
    <div class="meter-row" style=${styles({ width: `${width}px` })}>
      ${voteBoxes} ${showsThreshold && thresholdLeft !== null && votes.length > 1 ? threshold : nothing}
    </div>
    ${group.name && showsThreshold ? renderGroupCaption(group, votes) : nothing}
  </div>`;
}

function renderGroupCaption(group: QuorumGroup, votes: readonly MeterVote[]): TemplateResult {
  const hasMajority = group.up_weight >= group.required;
  // A server whose state is unknown may be up, so the real weight may be higher than `up_weight`.
  const isLowerBound = votes.some(({ state }) => state === "unknown");
  const verdict = hasMajority ? "has a majority" : `needs ${group.required}`;
  return html`<p class="meter-name ${hasMajority || isLowerBound ? "" : "is-below-majority"}">
    <b>group ${escapeInvisible(group.name)}</b> ${isLowerBound ? "at least " : ""}${group.up_weight} of ${group.weight},
    ${group.weight > 0 ? verdict : "not counted"}
  </p>`;
}
