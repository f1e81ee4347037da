import type { Entry } from "../api/endpoints";
import { formatList } from "./text";

/** An ACL entry as the API returns it. Digests are masked: "bob:•••". */
export type AclEntry = Omit<Entry, "description">;

export const ACL_PERMISSIONS = [
  { letter: "r", name: "read", abilities: ["read its data", "list its children"] },
  { letter: "w", name: "write", abilities: ["write its data"] },
  { letter: "c", name: "create", abilities: ["create children"] },
  { letter: "d", name: "delete", abilities: ["delete its children"] },
  { letter: "a", name: "admin", abilities: ["change this ACL"] },
] as const;

export const ALL_PERMISSIONS = "cdrwa";

export const OPEN_ACL: readonly AclEntry[] = [{ scheme: "world", id: "anyone", perms: ALL_PERMISSIONS }];

/** Returns the username in a digest ID, or "" if it has none. */
export function digestUser(id: string): string {
  return /^(.*):/s.exec(id)?.[1] ?? "";
}

export function isMaskedDigest({ scheme, id }: AclEntry): boolean {
  return scheme === "digest" && /(^|:)•+$/.test(id);
}

/** Describes whom an entry applies to, such as "Anyone" or "User bob". `user` overrides the username in a digest ID. */
export function describeIdentity({ scheme, id, user = "" }: AclEntry & { user?: string }): string {
  switch (scheme) {
    case "world":
      return id === "anyone" ? "Anyone" : id;
    case "auth":
      // The "auth" scheme stands for the client that sets the ACL.
      return "Zooscope’s identity";
    case "digest": {
      const userName = user || digestUser(id);
      return `User ${userName || "(unknown)"}`;
    }
    case "ip":
      return `Clients at ${id}`;
    case "x509":
      return `Certificate ${id}`;
    case "sasl":
      return `SASL principal ${id}`;
    default:
      return `${scheme} ${id}`;
  }
}

/** Returns a phrase such as "has all permissions" or "can read its data and list its children". */
export function describePermissions(perms: string, verb = "can"): string {
  const granted = ACL_PERMISSIONS.filter(({ letter }) => perms.includes(letter));
  if (granted.length === 0) return "has no permissions";
  if (granted.length === ACL_PERMISSIONS.length) return "has all permissions";
  const abilities = granted.flatMap((permission) => permission.abilities);
  return `${verb} ${formatList(abilities)}`;
}

/** Compares two ACLs, ignoring the order of entries and permissions. */
export function aclsEqual(left: readonly AclEntry[], right: readonly AclEntry[]): boolean {
  return normalize(left) === normalize(right);
}

function normalize(entries: readonly AclEntry[]): string {
  const lines = entries.map(({ scheme, id, perms }) => `${scheme} ${id} ${perms.split("").sort().join("")}`);
  return lines.sort().join("\n");
}
