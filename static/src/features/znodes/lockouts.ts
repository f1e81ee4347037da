import { type AclEntry, digestUser } from "../../format/acl";
import { BUILT_IN_SCHEMES } from "./acl_draft";

export interface Lockout {
  /**
   * Who would lose access. "possible" means that Zooscope might lose it, depending on credentials that cannot be
   * checked here.
   */
  scope: "everyone" | "zooscope" | "possible";
  message: string;
}

/** The identities of Zooscope's session, or null if the servers do not report them. */
export type ZooscopeIdentities = readonly (readonly [scheme: string, name: string])[] | null;

/** Whether an ACL entry applies to Zooscope's session. */
type IdentityMatch = "yes" | "maybe" | "no";

/** Returns the ways in which an ACL would lock out clients or Zooscope. Those that affect everyone come first. */
export function findLockouts(entries: readonly AclEntry[], identities: ZooscopeIdentities = null): Lockout[] {
  const readAccess = checkAccess(entries, "r", identities);
  const adminAccess = checkAccess(entries, "a", identities);
  const lockouts: Lockout[] = [];
  const add = (scope: Lockout["scope"], message: string): void => void lockouts.push({ scope, message });
  if (adminAccess === "nobody")
    add("everyone", "No entry grants ADMIN. Only the ZooKeeper superuser could change this ACL again.");
  if (readAccess === "nobody")
    add("everyone", "No entry grants READ. No client, including Zooscope, could read the data.");
  if (readAccess === "no") add("zooscope", "Zooscope would lose read access to this znode.");
  if (readAccess === "maybe")
    add("possible", "Zooscope keeps read access only if one of these entries matches its identity.");
  if (adminAccess === "no") add("zooscope", "Zooscope would lose ADMIN and could not change this ACL again.");
  if (adminAccess === "maybe") {
    add("possible", "Zooscope can change this ACL again only if one of these entries matches its identity.");
  }
  return lockouts;
}

export function hasCertainLockout(entries: readonly AclEntry[], identities: ZooscopeIdentities = null): boolean {
  return findLockouts(entries, identities).some(({ scope }) => scope !== "possible");
}

/** Returns whether the ACL would grant Zooscope a permission, or "nobody" if no entry grants it at all. */
function checkAccess(
  entries: readonly AclEntry[],
  permission: string,
  identities: ZooscopeIdentities,
): IdentityMatch | "nobody" {
  const grants = entries.filter(({ perms }) => perms.includes(permission));
  if (!grants.length) return "nobody";
  const matches = grants.map((entry) => matchIdentity(entry, identities));
  if (matches.includes("yes")) return "yes";
  return matches.includes("maybe") ? "maybe" : "no";
}

function matchIdentity(entry: AclEntry & { user?: string }, identities: ZooscopeIdentities): IdentityMatch {
  // "auth" stands for the identities of the session that sets the ACL, which is Zooscope's session.
  if (entry.scheme === "world" || entry.scheme === "auth") return "yes";
  if (!identities) return "maybe";
  if (identities.some(([scheme]) => scheme === "super")) return "yes";
  const names = identities.filter(([scheme]) => scheme === entry.scheme).map(([, name]) => name);
  if (entry.scheme === "digest") {
    // An entry that is being edited in a form has `user`. Otherwise, the username is part of the ID, "user:hash".
    const user = entry.user || digestUser(entry.id);
    // Even with the same username, the password may differ.
    return names.some((name) => name.split(":")[0] === user) ? "maybe" : "no";
  }
  if (names.includes(entry.id)) return "yes";
  // CIDR ranges are not evaluated here.
  if (entry.scheme === "ip") return entry.id.includes("/") ? "maybe" : "no";
  // Other schemes can match by rules other than equality, and a custom scheme may not report its identities at all.
  return names.length > 0 || !BUILT_IN_SCHEMES.includes(entry.scheme) ? "maybe" : "no";
}
