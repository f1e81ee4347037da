import type { ApiClient } from "../../api/client";
import { type AclEntry, isMaskedDigest } from "../../format/acl";
import { fromBase64 } from "../../format/bytes";
import { REDACTED_MESSAGE } from "../../format/missing_value";
import type { ErrorInfo } from "../../live/protocol";
import { toVersionedData, type VersionedData } from "./versioned_data";

type ReadResult =
  | { status: "deleted" }
  | { status: "unreadable"; problem: ErrorInfo | null }
  | {
      status: "found";
      current: VersionedData;
      /** The type of the znode, such as "persistent" or "container". */
      kind: string | null | undefined;
      /** Null if the ACL is unknown, or cannot be written back because its password digests are masked. */
      acl: readonly AclEntry[] | null;
    };

/** Reads a znode's current data. It does not accept the last known state, which the backend offers in an outage. */
export async function readForEditing(api: ApiClient, path: string): Promise<ReadResult> {
  const { ok, value, problem } = await api.request("GET", "/api/znodes", { query: { path, allow_stale: false } });
  if (!ok) return { status: "unreadable", problem };
  const { exists, redacted, unreadable, data, kind, acl } = value;
  if (!exists) return { status: "deleted" };
  if (redacted)
    return { status: "unreadable", problem: { code: "not-permitted", message: REDACTED_MESSAGE, hint: "" } };
  if (unreadable || typeof data !== "string") {
    const message = "The ACL does not allow Zooscope to read this znode.";
    return { status: "unreadable", problem: { code: "acl-denied", message, hint: "" } };
  }
  return {
    status: "found",
    current: toVersionedData(value, fromBase64(data)),
    kind,
    acl: acl && !acl.some(isMaskedDigest) ? acl.map(({ scheme, id, perms }) => ({ scheme, id, perms })) : null,
  };
}
