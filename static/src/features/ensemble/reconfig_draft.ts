import type { ReconfigRequest, ServerSpec } from "../../api/endpoints";
import { isNewServerValid, type MemberRole, type NewServerInput, toServerSpec } from "./new_server";

/** A change to an existing member of the ensemble: its removal, or its new role. */
export type MemberChange = "remove" | MemberRole;

interface ReconfigEdits {
  readonly memberChanges: ReadonlyMap<string, MemberChange>;
  readonly newServer: NewServerInput | null;
  /** Whether to add the new server even if it does not respond. */
  readonly force: boolean;
}

/** The user's edits to the ensemble's configuration, before they are sent as a reconfig request. Immutable. */
export class ReconfigDraft {
  constructor(
    /** The version of the configuration on which the edits are based. */
    readonly version: string,
    readonly members: readonly ServerSpec[],
    readonly edits: ReconfigEdits = { memberChanges: new Map(), newServer: null, force: false },
  ) {}

  get hasChanges(): boolean {
    return this.edits.memberChanges.size > 0 || this.edits.newServer !== null;
  }

  get isValid(): boolean {
    return this.edits.newServer === null || isNewServerValid(this.edits.newServer);
  }

  with(edits: Partial<ReconfigEdits>): ReconfigDraft {
    return new ReconfigDraft(this.version, this.members, { ...this.edits, ...edits });
  }

  /** Sets the pending change for a member. Passing null or the member's current role cancels the pending change. */
  withMemberChange(member: ServerSpec, change: MemberChange | null): ReconfigDraft {
    const memberChanges = new Map(this.edits.memberChanges);
    if (change === null || change === (member.role ?? "participant")) memberChanges.delete(member.id);
    else memberChanges.set(member.id, change);
    return this.with({ memberChanges, force: false });
  }

  toRequest(): Required<ReconfigRequest> {
    const { memberChanges, newServer, force } = this.edits;
    const remove: string[] = [];
    const roles: Record<string, MemberRole> = {};
    for (const [id, change] of memberChanges) {
      if (change === "remove") remove.push(id);
      else roles[id] = change;
    }
    return { version: this.version, add: newServer ? [toServerSpec(newServer)] : [], remove, roles, force };
  }

  /** Names a single change, such as "Add server 4", or counts several. */
  describe(): string {
    const { memberChanges, newServer } = this.edits;
    const descriptions = [...memberChanges].map(([id, change]) => describeMemberChange(id, change));
    if (newServer) descriptions.push(`Add server ${newServer.values.id}`);
    return descriptions.length > 1 ? `Change ${descriptions.length} servers` : (descriptions[0] ?? "Reconfigure");
  }
}

function describeMemberChange(id: string, change: MemberChange): string {
  if (change === "remove") return `Remove server ${id}`;
  return `Make server ${id} ${change === "observer" ? "an observer" : "a participant"}`;
}
