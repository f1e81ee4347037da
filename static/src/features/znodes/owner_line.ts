import { html, nothing, type TemplateResult } from "lit";
import { escapeInvisible } from "../../format/names";
import type { Znode } from "../../live/protocol";
import type { ViewState } from "../../live/view";

/** Names the owner of an ephemeral znode, with links to its client in the diagram and to its session. */
export function renderOwnerLine(
  view: ViewState,
  znode: Znode,
  isDeleted: boolean,
  showSession: (sessionId: string) => void,
): TemplateResult | typeof nothing {
  // Only an ephemeral znode has a session ID as its owner. For other kinds, the field is 0, a container flag or a TTL.
  const sessionId = (znode.kind === "ephemeral" && znode.stat?.owner) || "";
  const name = znode.owner_name;
  const prefix = isDeleted ? "Was owned by" : "Owned by";
  const handleClick = (): void => showSession(sessionId);
  const sessionLink = html`<button type="button" class="link" @click=${handleClick}>session ${sessionId}</button>`;
  if (!name) return sessionId ? html`<p class="znode-owner">${prefix} ${sessionLink}</p>` : nothing;

  const crown = html`<svg class="crown" aria-hidden="true"><use href="#i-crown"></use></svg>`;
  const leader = znode.is_leader && !isDeleted ? html`${crown}the leader` : nothing;
  const session = sessionId ? html`<span>in ${sessionLink}</span>` : nothing;
  return html`<p class="znode-owner">${prefix} ${renderOwnerName(view, name)}${leader}${session}</p>`;
}

function renderOwnerName(view: ViewState, name: string): TemplateResult {
  const node = Object.values(view.diagram?.nodes ?? {}).find((candidate) => candidate.name === name);
  if (!node) return html`<b>${escapeInvisible(name)}</b>`;
  const select = (): void => view.dispatch({ type: "select", selection: { kind: "node", id: node.id } });
  return html`<button type="button" class="link" @click=${select}>${escapeInvisible(name)}</button>`;
}
