import type { AclRequest } from "../../api/endpoints";
import { type AclEntry, ALL_PERMISSIONS, digestUser, isMaskedDigest } from "../../format/acl";

/** An ACL entry in a form. The server computes a new digest from `user` and `password`. */
export interface DraftAclEntry extends AclEntry {
  user: string;
  password: string;
}

export type AclDraft = readonly DraftAclEntry[];

export const BUILT_IN_SCHEMES: readonly string[] = ["world", "auth", "digest", "ip", "x509", "sasl"];

/** Anyone can read, and Zooscope's identity has all permissions. */
export const READ_ONLY_ACL: readonly AclEntry[] = [
  { scheme: "world", id: "anyone", perms: "r" },
  { scheme: "auth", id: "", perms: ALL_PERMISSIONS },
];

export function toDraftEntry(entry: AclEntry): DraftAclEntry {
  return { ...entry, user: entry.scheme === "digest" ? digestUser(entry.id) : "", password: "" };
}

/** Converts an entry for the API. If no password was entered, the server keeps the existing digest. */
export function toRequestEntry({ scheme, id, perms, user, password }: DraftAclEntry): AclRequest["acl"][number] {
  if (scheme === "digest" && password !== "") return { scheme, user, password, perms };
  if (scheme === "world") return { scheme, id: "anyone", perms };
  return { scheme, id: scheme === "auth" ? "" : id, perms };
}

/** Returns the first error, or "" if the ACL is valid. */
export function getAclError(draft: AclDraft): string {
  if (!draft.length) return "An ACL needs at least one entry.";
  return draft.map(getAclEntryError).find(Boolean) ?? "";
}

export function getAclEntryError(entry: DraftAclEntry): string {
  const { scheme, id, perms, user, password } = entry;
  if (perms === "") return "Select a permission, or remove this entry.";
  switch (scheme) {
    case "digest":
      // An existing entry, whose digest is masked, stays valid without a new password.
      if (isMaskedDigest(entry) && password === "") return "";
      if (user === "") return "Enter a username.";
      if (user.includes(":")) return "A username cannot contain ':'.";
      return password === "" ? "Enter a password. Only its digest is stored." : "";
    case "ip": {
      const isValid = /^[0-9a-f.:]+(\/\d{1,3})?$/i.test(id) && /[.:]/.test(id);
      return isValid ? "" : "Enter an IP address or CIDR range, such as 10.1.0.0/16.";
    }
    case "x509":
      return id === "" ? "Enter the certificate subject, such as CN=worker." : "";
    case "sasl":
      return id === "" ? "Enter a principal, such as worker@EXAMPLE.ORG." : "";
    default:
      return "";
  }
}
