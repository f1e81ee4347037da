// Renders the quorum meter, which shows each server's vote and how many votes a majority needs.
//
// In a hierarchical quorum, the voters are divided into groups and their votes have weights. A simple majority quorum
// is a single unnamed group in which every weight is 1. The threshold is the weight that a group needs for a majority.
import { html, nothing, type TemplateResult } from "lit";
import { escapeInvisible } from "../../format/names";
import type { Ensemble, QuorumGroup } from "../../live/protocol";
import { styles } from "../../ui/styles_directive";
import { formatRole } from "../overview";
import { formatShortServerId } from "./server_id";
import { getServerState, type ServerState } from "./server_state";
import "./quorum_meter.css";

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
export function renderQuorumMeter(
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
