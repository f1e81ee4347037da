// Loads the two versions of a znode that a diff compares. Each version is a "side". It comes from the live tree, the
// history or an export file.
import type { ApiClient } from "../../api/client";
import type { Difference, Job, ZnodeVersion } from "../../api/endpoints";
import { type AclEntry, aclsEqual, isMaskedDigest } from "../../format/acl";
import { fromBase64 } from "../../format/bytes";
import { joinPath } from "../../format/paths";
import { formatPointInTime } from "../../format/times";
import { MISSING_VALUE_MESSAGES, type MissingReason, REDACTED_MESSAGE } from "../../format/znode_labels";
import type { Znode } from "../../live/protocol";
import { znodeTopic } from "../../live/topics";
import type { Services } from "../../ui/services";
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
  stat: { version: number; czxid: string; mzxid: string; aversion: number };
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

/** Two values of a znode, which are shown side by side. */
export type Comparison =
  // Both sides are live znodes.
  | { kind: "two-subtrees"; left: DiffSide; right: DiffSide }
  // The right side is a live znode of another cluster. Neither side can be written from here.
  | { kind: "two-clusters"; left: DiffSide; right: DiffSide }
  // The left side is the live znode, and the right side is from an uploaded file.
  | { kind: "export-file"; left: DiffSide; right: DiffSide }
  // Both sides are from the history, and the left side is the earlier one.
  | { kind: "two-times"; left: DiffSide; right: DiffSide; isDeletedNow: boolean };

/**
 * Loads both values of a znode for which a background job has reported a difference.
 */
export async function loadComparison(services: Services, job: Job, difference: Difference): Promise<Comparison> {
  const { api } = services;
  const cluster = services.jobs.getOtherCluster(job);
  if (cluster) return loadFromTwoClusters(api, job, difference, cluster);
  const { parameters } = job;
  const { left: leftRoot = job.path, right: rightRoot } = parameters;
  const { path: relativePath, differs: differingProperties = [] } = difference;
  const path = resolvePath(String(leftRoot), relativePath);
  const file = services.jobs.uploads.get(job.id);
  const loadingLive = loadLiveSide(api, path);

  if (file) {
    // If a property such as the ACL differs, the job must have found the znode in the file.
    const mustExistInFile = differingProperties.length > 0;
    const [left, right] = await Promise.all([loadingLive, loadFileSide(file, path, relativePath, mustExistInFile)]);
    return { kind: "export-file", left, right };
  }
  if (job.kind === "subtree.diff") {
    const [left, right] = await Promise.all([
      loadingLive,
      loadLiveSide(api, resolvePath(String(rightRoot), relativePath)),
    ]);
    return { kind: "two-subtrees", left, right };
  }
  const [live, earlier, later] = await Promise.all([
    loadingLive,
    loadHistorySide(api, path, Number(parameters["from"])),
    loadHistorySide(api, path, Number(parameters["to"])),
  ]);
  return { kind: "two-times", left: earlier, right: later, isDeletedNow: !live.exists && !live.error };
}

async function loadFromTwoClusters(api: ApiClient, job: Job, row: Difference, cluster: string): Promise<Comparison> {
  const query = { row: job.report!.differences.indexOf(row), cluster };
  const { ok, value, error } = await api.request("GET", "/api/jobs/{id}/values", { params: { id: job.id }, query });
  const toSide = (root: unknown, version: ZnodeVersion | undefined): DiffSide => ({
    ...createSide("live", resolvePath(String(root), row.path), version ?? {}, error?.message),
    caption: version?.exists === false ? "does not exist" : "",
  });
  return {
    kind: "two-clusters",
    left: toSide(job.path, ok ? value.old : undefined),
    right: toSide(job.parameters.right, ok ? value.new : undefined),
  };
}

/** Returns the absolute path of a difference, or null if the znode exists only in an uploaded file. */
export function resolveDifferencePath(job: Job, { path, status, source }: Difference): string | null {
  const { to: destinationRoot, right: rightRoot } = job.parameters;
  // A diff compares a left and a right side. The right side has no root if it is an uploaded file.
  if (status === "only-right") return job.kind === "subtree.diff" ? resolvePath(String(rightRoot), path) : null;
  // A job without a destination works on the subtree at `job.path`.
  if (typeof destinationRoot !== "string") return resolvePath(job.path, path);
  // The paths in the report of a copy or move are under the destination. The exceptions are the znodes that a move
  // deletes at the source, or leaves there.
  const isAtSource = source || (job.kind === "subtree.move" && status === "skip");
  return resolvePath(isAtSource ? job.path : destinationRoot, path);
}

export function resolvePath(root: string, relativePath: string): string {
  return relativePath ? joinPath(root, relativePath) : root;
}

async function loadLiveSide(api: ApiClient, path: string): Promise<DiffSide> {
  const { ok, value, error } = await api.request("GET", "/api/znodes", { query: { path } });
  return createSide("live", path, ok ? value : {}, error?.message);
}

async function loadHistorySide(api: ApiClient, path: string, atMs: number): Promise<DiffSide> {
  const query = { topic: znodeTopic(path), at: atMs };
  const { ok, value, error } = await api.request("GET", "/api/recording/topic", { query });
  const znode = (ok ? value.value : {}) as Partial<Znode>;
  const side = createSide("history", path, znode, error?.message ?? explainIncompleteRecording(znode));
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

function createUnreadableFileSide(path: string, error: string): DiffSide {
  return { ...createSide("file", path, {}, error), caption: "" };
}

/** Returns why a recorded value is missing or truncated, or "" if it is complete. */
function explainIncompleteRecording(znode: Partial<Znode>): string {
  const { missing_reason: reason, stat, preview_bytes: loadedBytes = 0 } = znode;
  if (reason) return MISSING_VALUE_MESSAGES[reason];
  const isTruncated = (stat?.data_length ?? 0) > loadedBytes;
  return isTruncated ? "This value is too large to compare here. See the History tab." : "";
}

/** Puts a `missing_reason` into words. Returns "" for none. */
export function explainMissingValue(reason = ""): string {
  if (reason === "unreadable") return "This value cannot be shown, because it is redacted or Zooscope may not read it.";
  return MISSING_VALUE_MESSAGES[reason as MissingReason] ?? reason;
}

/** Returns why the backend has withheld a value, or "" if it has not. */
function explainHiddenValue({ redacted, unreadable, missing_reason: reason = "" }: ZnodeFields): string {
  if (reason) return explainMissingValue(reason);
  if (redacted) return REDACTED_MESSAGE;
  return unreadable ? "The ACL does not allow Zooscope to read this znode." : "";
}

function createSide(source: DiffSide["source"], path: string, znode: ZnodeFields, error = ""): DiffSide {
  const stat = znode.stat ?? { version: 0, czxid: "", mzxid: "", aversion: 0 };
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

/**
 * Whether two versions of a znode have the same ACL. The browser may know their ACLs only in part, so this also
 * considers `reported`, the difference that a diff job on the server has found between them.
 */
export function haveSameAcl(first: DiffSide, second: DiffSide, reported: Difference): boolean {
  const lookEqual = aclsEqual(first.acl, second.acl);
  if (reported.differs?.includes("acl")) {
    // Masked password digests always look equal, so they cannot prove that the difference is gone.
    return lookEqual && !first.acl.some(isMaskedDigest);
  }
  // A version from a file, or the last known one during an outage, may lack its ACL. That is not a difference.
  const mayLackAcl = [first, second].some((side) => side.source === "file" || side.isStale);
  return lookEqual || mayLackAcl;
}
