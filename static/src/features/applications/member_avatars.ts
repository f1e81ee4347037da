// Draws each member of an application (a `Group`), such as a Kafka broker, as a small labeled circle.
import { html, nothing, type TemplateResult } from "lit";
import { escapeInvisible } from "../../format/names";
import type { Group, Member } from "../../live/protocol";
import { getShortLabels } from "../overview";
import { getMemberName } from "./application";
import "./member_avatars.css";

const CROWN = html`<svg class="crown" aria-hidden="true"><use href="#i-crown"></use></svg>`;

/** A current member, or a former one that is expected back. */
export interface MemberEntry {
  name: string;
  shortLabel: string;
  isLeader: boolean;
  /** Null if the member is missing. */
  member: Member | null;
}

/** Returns the current and missing members. The order is that of the group, or by name if any member is missing. */
export function getMemberEntries(group: Group): MemberEntry[] {
  const { members, missing = [] } = group;
  const entries = [
    ...members.map((member) => ({ name: getMemberName(member), isLeader: member.path === group.leader, member })),
    ...missing.map(({ name }) => ({ name, isLeader: false, member: null })),
  ];
  if (missing.length) entries.sort((a, b) => a.name.localeCompare(b.name, "en", { numeric: true }));
  // `kind` is "" if Zooscope does not recognize the application. The avatars then have no labels.
  const shortLabels = group.kind ? getShortLabels(entries.map(({ name }) => name)) : [];
  return entries.map((entry, index) => ({ ...entry, shortLabel: shortLabels[index] ?? "" }));
}

/** Returns the leader first, then the missing members, then the others. */
export function sortByImportance(entries: readonly MemberEntry[]): MemberEntry[] {
  return entries.toSorted((a, b) => Number(b.isLeader) - Number(a.isLeader) || Number(!b.member) - Number(!a.member));
}

export function renderMemberAvatar(group: Group, entry: MemberEntry): TemplateResult {
  const tooltip = `${escapeInvisible(entry.name)}${entry.member ? "" : " is missing"}`;
  return html`<span class="member-avatar" data-variant=${getVariant(group, entry)} data-tooltip=${tooltip}>
    ${entry.isLeader ? CROWN : nothing}${entry.shortLabel}
  </span>`;
}

function getVariant(group: Group, { isLeader, member }: MemberEntry): string {
  if (isLeader) return "leader";
  if (!member) return "missing";
  // A member without a session is a persistent znode.
  if (!member.session) return "persistent";
  return group.kind ? "member" : "unrecognized";
}
