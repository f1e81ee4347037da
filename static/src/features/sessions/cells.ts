// Renders the cells of the sessions table that are too long to be written inline in `columns.ts`.
//
// A group is an election, a lock or a registry, and a role is a session's part in a group. `ended` is null while a
// session is alive.
import { html, nothing, type TemplateResult } from "lit";
import { escapeInvisible } from "../../format/names";
import { parseSequentialName } from "../../format/sequential_names";
import { formatCount } from "../../format/numbers";
import { formatDuration } from "../../format/times";
import type { GroupRole } from "../../live/protocol";
import type { ViewState } from "../../live/view";
import { glyph, icon } from "../../ui/icons";
import { renderProblemMarker } from "../health";
import { renderExpiryCountdown } from "./expiry_countdown";
import { renderInspectLink, renderOmittedCount, renderRowToggle } from "./fragments";
import { formatEndCause, formatServer } from "./labels";
import type { SessionRow } from "./session_rows";

export const NO_VALUE = "—";

/** Everything that a cell can show. */
export interface CellContext extends SessionRow {
  view: ViewState;
  /** Whether the ensemble has a leader. Without one, sessions cannot expire. */
  hasLeader: boolean;
  isNew: boolean;
  isExpanded: boolean;
  onToggle: () => void;
}

/** The labels for a session that does not lead its group, by kind of group. The kind "" is an unrecognized group. */
const ROLE_LABELS: Record<GroupRole["kind"], string> = {
  "": "ephemeral in",
  election: "candidate in",
  lock: "waiting for lock",
  membership: "member of",
  registry: "registered in",
};

export function nameCell({ view, session, ended, isNew, isExpanded, onToggle }: CellContext): TemplateResult {
  const name = session.name ? escapeInvisible(session.name) : `Session ${session.id}`;
  return html`${renderRowToggle(name, isExpanded, onToggle, ended !== null)}
    <small class="sessions-id">
      <span class="mono">${session.name ? session.id : nothing}</span>
      ${session.own ? html`<em>Zooscope’s own</em>` : nothing} ${isNew ? html`<em>new</em>` : nothing}
    </small>
    ${renderProblemMarker(view, "session", session.id)}`;
}

export function expiryCell({ session, ended, view, hasLeader }: CellContext): TemplateResult {
  if (ended) return html`<span class="sessions-end">${formatEndCause(ended)}</span>`;
  return renderExpiryCountdown(session, view.now, hasLeader);
}

export function serverCell({ session, view }: CellContext): unknown {
  const { server: id = "" } = session;
  const server = view.ensemble?.servers[id]
    ? renderInspectLink(view, { kind: "server", id }, formatServer(id))
    : escapeInvisible(id);
  // `connected` is undefined if the servers do not list their connections.
  if (session.connected !== false) return server || NO_VALUE;
  return html`<span class="sessions-disconnected">${icon("i-warn")}disconnected</span>
    ${server ? html`<small>was on ${server}</small>` : nothing}`;
}

export function timeoutCell({ session }: CellContext): unknown {
  const { timeout, requested_timeout: requested } = session;
  const negotiated = timeout ? formatDuration(timeout) : NO_VALUE;
  if (!requested || requested === timeout) return negotiated;
  return html`${negotiated}<small>requested ${formatDuration(requested)}</small>`;
}

export function ephemeralCountCell({ session, ended, view }: CellContext): unknown {
  if (ended || view.status?.state === "connecting" || view.status?.state === "servers-only") return NO_VALUE;
  return session.ephemeral_count ? formatCount(session.ephemeral_count) : html`<span class="none">none</span>`;
}

export function rolesCell({ session, view }: CellContext): unknown {
  // `roles` has only the first few roles, and `roleCount` is their total number.
  const { roles = [], role_count: roleCount = 0 } = session;
  return [...roles.map((role) => renderRoleLink(view, role)), renderOmittedCount(roleCount - roles.length)];
}

function renderRoleLink(view: ViewState, role: GroupRole): TemplateResult {
  const { path, group, kind, leads, znodes: znodeCount = 1 } = role;
  const symbol = leads
    ? html`<svg class="crown" aria-hidden="true"><use href="#i-crown"></use></svg>`
    : glyph("ephemeral", { sequential: parseSequentialName(path) !== null });
  // The count is a suffix in "member of /a (3 znodes)", but part of the label in "3 ephemerals in /a".
  const isRecognizedGroup = Boolean(kind);
  const countSuffix = isRecognizedGroup && znodeCount > 1 ? ` (${formatCount(znodeCount)} znodes)` : nothing;
  const select = (): void => view.dispatch({ type: "select", selection: { kind: "znode", path } });
  return html`<button type="button" class="sessions-role" data-tooltip=${escapeInvisible(path)} @click=${select}>
    ${symbol}<span>${formatRole(role)} <b>${escapeInvisible(group)}</b>${countSuffix}</span>
  </button>`;
}

function formatRole({ kind, leads, znodes: znodeCount = 1 }: GroupRole): string {
  if (leads) return kind === "lock" ? "holds lock" : "leader of";
  const isRecognizedGroup = Boolean(kind);
  return !isRecognizedGroup && znodeCount > 1 ? `${formatCount(znodeCount)} ephemerals in` : ROLE_LABELS[kind];
}
