// Loads one of the two versions of a znode that a diff compares. Each version is a "side". It comes from the live tree,
// the history, an export file or a zip.
import type { ApiClient } from "../../api/client";
import type { AclEntry } from "../../format/acl";
import { fromBase64 } from "../../format/bytes";
import { MISSING_VALUE_MESSAGES, type MissingReason, REDACTED_MESSAGE } from "../../format/missing_value";
import { formatPointInTime } from "../../format/times";
import type { Znode } from "../../live/protocol";
import { znodeTopic } from "../../live/topics";
import { findExportedZnode } from "./export_file";

export interface DiffSide {
  /** Where the value comes from. Only a "live" side can be written to. */
  source: "live" | "history" | "file";
  path: string;
  /** Identifies the value, such as "version 3". It is "" for a value from a file, which has no version. */
  caption: string;
  exists: boolean;
  /** Whether this is only the last known state, during an outage. Stale values must not be used for a write. */
  isStale: boolean;
  data: Uint8Array;
  /** Why the value cannot be shown, or "" if it can. */
  error: string;
  acl: readonly AclEntry[];
  stat: { version: number; mzxid: string; aversion: number };
}

/** The fields that any source may provide. `data` is in base64. */
interface ZnodeFields {
  exists?: boolean;
  data?: string | null;
  redacted?: boolean;
  unreadable?: boolean;
  missing_reason?: string;
  stale_since?: number | null;
  acl?: readonly AclEntry[] | null;
  stat?: DiffSide["stat"] | null;
}

export async function loadLiveSide(api: ApiClient, path: string): Promise<DiffSide> {
  const { ok, value, problem } = await api.request("GET", "/api/znodes", { query: { path } });
  return createSide("live", path, ok ? value : {}, problem?.message);
}

export async function loadHistorySide(api: ApiClient, path: string, atMs: number): Promise<DiffSide> {
  const query = { topic: znodeTopic(path), at: atMs };
  const { ok, value, problem } = await api.request("GET", "/api/recording/topic", { query });
  const znode = (ok ? value.value : {}) as Partial<Znode>;
  const side = createSide("history", path, znode, problem?.message ?? explainIncompleteRecording(znode));
  return { ...side, caption: `${formatPointInTime(atMs, Date.now())}: ${side.caption}` };
}

/**
 * Loads a znode from an export file. `mustExist` means that the backend's diff found the znode in the file. If the
 * browser then cannot find it, the file must be in another tool's format, which only the backend can read.
 */
export async function loadFileSide(
  file: File,
  path: string,
  relativePath: string,
  mustExist: boolean,
): Promise<DiffSide> {
  const znode = await findExportedZnode(file, relativePath);
  if (!znode && mustExist) {
    return createUnreadableFileSide(path, "Values can be previewed only for files in Zooscope’s export format.");
  }
  if (!znode) return { ...createSide("file", path, { exists: false }), caption: "not in the file" };
  const data = znode.base64 ? fromBase64(znode.base64) : new TextEncoder().encode(znode.text ?? "");
  return { ...createSide("file", path, { ...znode, exists: true }), data, caption: "" };
}

/** Loads a znode from an uploaded zip. `relativePath` is relative to `directory`, a folder within the zip. */
export async function loadZipSide(zip: File, path: string, directory: string, relativePath: string): Promise<DiffSide> {
  try {
    const { findZippedZnode } = await import("./zip_reader");
    const data = await findZippedZnode(zip, `${directory}/${relativePath}`);
    const side = createSide("file", path, { exists: data !== null });
    return data ? { ...side, data, caption: "" } : side;
  } catch {
    return createUnreadableFileSide(path, "The browser cannot read this file from the zip.");
  }
}

function createUnreadableFileSide(path: string, error: string): DiffSide {
  return { ...createSide("file", path, {}, error), caption: "" };
}

/** Returns why a recorded value is missing or truncated, or "" if it is complete. */
function explainIncompleteRecording(znode: Partial<Znode>): string {
  const { missing_reason: reason, stat, preview: loadedBytes = 0 } = znode;
  if (reason) return MISSING_VALUE_MESSAGES[reason];
  const isTruncated = (stat?.data_length ?? 0) > loadedBytes;
  return isTruncated ? "This value is too large to compare here. See the History tab." : "";
}

/** Returns why the backend has withheld a value, or "" if it has not. */
function explainHiddenValue({ redacted, unreadable, missing_reason: reason = "" }: ZnodeFields): string {
  if (Object.hasOwn(MISSING_VALUE_MESSAGES, reason)) return MISSING_VALUE_MESSAGES[reason as MissingReason];
  if (redacted) return REDACTED_MESSAGE;
  return unreadable ? "The ACL does not allow Zooscope to read this znode." : "";
}

function createSide(source: DiffSide["source"], path: string, znode: ZnodeFields, error = ""): DiffSide {
  const stat = znode.stat ?? { version: 0, mzxid: "", aversion: 0 };
  const isStale = typeof znode.stale_since === "number";
  const caption = znode.exists ? `version ${znode.stat?.version ?? "unknown"}` : "does not exist";
  return {
    source,
    path,
    caption: isStale ? `${caption} (last known state)` : caption,
    isStale,
    exists: znode.exists ?? false,
    data: fromBase64(znode.data ?? ""),
    error: error || explainHiddenValue(znode),
    acl: znode.acl ?? [],
    stat,
  };
}
