// The diagram shows one group, such as an election, a lock or a registry. Its member processes are called nodes.
import { html, nothing, type TemplateResult } from "lit-html";
import { escapeInvisible } from "../format/names";
import { pluralize } from "../format/numbers";
import type { Node } from "../live/protocol";
import type { ViewState } from "../live/view";

/** Says who leads the group in the diagram, or why there is no leader. */
export function describeLeadership(view: ViewState): TemplateResult {
  const { diagram } = view;
  if (view.ensemble?.answered === false) return html`No ZooKeeper server has responded yet.`;
  if (!diagram || !view.status?.znodes) return html`The tree has not been loaded yet.`;
  // An "orphaned" node is a candidate znode that no session owns.
  const nodes = Object.values(diagram.nodes ?? {}).filter(({ state }) => state !== "dead" && state !== "orphaned");
  if (!nodes.length) return html`No nodes are running.`;
  const group = view.groups?.groups[diagram.group ?? ""];
  // A group without a kind matches no known recipe. `reason` describes how the group was detected.
  if (group?.kind === "") return html`${escapeInvisible(group.reason ?? "")}`;
  const leader = diagram.leader ? diagram.nodes[diagram.leader] : undefined;
  if (leader) {
    const successor = diagram.next ? diagram.nodes[diagram.next] : undefined;
    const otherCount = nodes.length - 1;
    return describeLeader(view, leader, successor, otherCount);
  }
  const isLeaderlessKind = group?.kind === "registry" || group?.kind === "membership";
  if (isLeaderlessKind)
    return html`${pluralize(nodes.length, "member")}. A ${group.kind === "registry" ? "registry" : "group"} has no
    leader${describeMainGroupLeader(view)}.`;
  return html`${pluralize(nodes.length, "node")}. There is no leader.`;
}

/** Returns a sentence such as "node-1 leads 4 other nodes; node-2 is next in line." */
function describeLeader(
  view: ViewState,
  leader: Node,
  successor: Node | undefined,
  otherCount: number,
): TemplateResult {
  const nodeLink = ({ id, name }: Node) =>
    html`<button class="name" @click=${() => view.dispatch({ type: "select", selection: { kind: "node", id } })}>
      ${escapeInvisible(name)}
    </button>`;
  const others = otherCount === 0 ? "no other node" : pluralize(otherCount, "other node");
  const leaderLink = nodeLink(leader);
  const successorLink = successor && nodeLink(successor);
  const isOutdated = !["LIVE", "READ-ONLY", "SERVERS ONLY"].includes(view.connection.state);
  if (isOutdated) {
    const succession = successorLink ? html`, and ${successorLink} was next in line` : nothing;
    return html`At the last update, ${leaderLink} led ${others}${succession}.`;
  }
  const succession = successorLink ? html`; ${successorLink} is next in line` : nothing;
  return html`${leaderLink} leads ${others}${succession}.`;
}

/**
 * Returns a clause such as "; node-1 is the leader of /election", or "". The main group (`followed`) is the one whose
 * events the timeline shows, even while the diagram shows another group.
 */
function describeMainGroupLeader(view: ViewState): string {
  const { followed = "", followed_leader: leader = "" } = view.diagram ?? {};
  return followed && leader ? `; ${escapeInvisible(leader)} is the leader of ${escapeInvisible(followed)}` : "";
}
