// The requests with which the editor saves a znode's data, and the meaning of their responses.
import type { ApiClient, Outcome } from "../../api/client";
import type { Changed } from "../../api/endpoints";
import type { AclEntry } from "../../format/acl";
import { toBase64 } from "../../format/bytes";
import type { ErrorInfo } from "../../live/protocol";
import { parseConflict, toVersionedData, type VersionedData } from "./versioned_data";

/** Replaces a znode's data. The server rejects the write unless the znode is still at the `expected` version. */
export function writeData(
  api: ApiClient,
  path: string,
  data: Uint8Array,
  expected: VersionedData,
): Promise<Outcome<Changed>> {
  const { version, mzxid } = expected;
  return api.request("PUT", "/api/znodes", {
    query: { path },
    body: { data: { encoding: "base64", value: toBase64(data) }, version, mzxid },
  });
}

/** Creates a deleted znode and any missing parents. A container stays a container, and any other kind is persistent. */
export function recreateZnode(
  api: ApiClient,
  path: string,
  data: Uint8Array,
  { kind, acl }: { kind: string; acl: readonly AclEntry[] | null },
): Promise<Outcome<Changed>> {
  return api.request("POST", "/api/znodes", {
    body: {
      path,
      data: { encoding: "base64", value: toBase64(data) },
      kind: kind === "container" ? "container" : "persistent",
      parents: true,
      ...(acl ? { acl } : {}),
    },
  });
}

type WriteResult =
  | { status: "saved"; saved: VersionedData }
  /** Another client has changed the znode to `current`. */
  | { status: "conflict"; current: VersionedData }
  | { status: "deleted" }
  /** The write may or may not have been applied. */
  | { status: "response-lost"; message: string }
  | { status: "failed"; problem: ErrorInfo | null };

/** Interprets the outcome of a request to write `data`. */
export function parseWriteResult(outcome: Outcome<Changed>, data: Uint8Array): WriteResult {
  if (outcome.ok) return { status: "saved", saved: toVersionedData(outcome.value, data) };
  const { problem, value } = outcome;
  switch (problem?.code) {
    case "wrong-version": {
      // The error response normally includes the znode's current data.
      const current = parseConflict(value);
      return current ? { status: "conflict", current } : { status: "failed", problem };
    }
    case "no-znode":
      return { status: "deleted" };
    case "unknown":
      return { status: "response-lost", message: `${problem.message} ${problem.hint ?? ""}`.trim() };
    default:
      return { status: "failed", problem };
  }
}
