import { html, nothing, type TemplateResult } from "lit";
import type { Preview, ServerSpec } from "../../api/endpoints";
import { escapeInvisible } from "../../format/names";
import type { MemberChange, ReconfigDraft } from "./reconfig_draft";

const CHANGE_LABELS: Record<MemberChange, string> = {
  remove: "will be removed",
  observer: "becomes an observer",
  participant: "becomes a participant",
};

/** Renders a server in the reconfiguration dialog. Its buttons call `onEdit` with an edited copy of the draft. */
export function renderMember(
  member: ServerSpec,
  draft: ReconfigDraft,
  preview: Preview,
  onEdit: (draft: ReconfigDraft) => void,
): TemplateResult {
  const name = `server ${escapeInvisible(member.id)}`;
  const change = draft.edits.memberChanges.get(member.id);
  const isRemoved = change === "remove";
  const configuredRole = member.role ?? "participant";
  const changesRole = change === "observer" || change === "participant";
  const role = changesRole ? change : configuredRole;
  const otherRole = role === "observer" ? "participant" : "observer";
  const status = escapeInvisible(preview.member_status[member.id]?.message ?? "");
  const toggleRole = () => onEdit(draft.withMemberChange(member, otherRole));
  const toggleRemoval = () => onEdit(draft.withMemberChange(member, isRemoved ? null : "remove"));
  return html`<li data-change=${change ?? nothing}>
    <p>
      <b>${name}</b> ${change ? html`<em>${CHANGE_LABELS[change]}</em>` : html`<span>(${role}) ${status}</span>`}
      <small class="mono">${renderAddresses(member)}</small>
    </p>
    <button type="button" class="btn-line" ?disabled=${isRemoved} @click=${toggleRole}>
      Make ${otherRole}<span class="visually-hidden"> ${name}</span>
    </button>
    <button type="button" class="btn-line" aria-pressed=${isRemoved} @click=${toggleRemoval}>
      ${isRemoved ? "Keep" : "Remove"}<span class="visually-hidden"> ${name}</span>
    </button>
  </li>`;
}

/** Renders "host:quorumPort:electionPort" as in zoo.cfg, followed by the client address if there is one. */
function renderAddresses({
  host,
  quorum: quorumPort,
  election: electionPort,
  client: clientPort,
  client_host: clientHost,
}: ServerSpec): TemplateResult {
  const peerAddress = html`<span>${escapeInvisible(formatHostPort(host, quorumPort))}:${electionPort}</span>`;
  // The port is 0 if the server's entry in the configuration has no client address.
  if (clientPort === 0) return peerAddress;
  return html`${peerAddress} · <span>${escapeInvisible(formatHostPort(clientHost || host, clientPort))}</span>`;
}

/** Formats host:port as in a connect string, with brackets around an IPv6 address. */
function formatHostPort(host: string, port: number): string {
  return host.includes(":") ? `[${host}]:${port}` : `${host}:${port}`;
}
