// Labels the differences in a job's report. A difference says how one znode differs, or what the job does to it.
import type { Difference } from "../../api/endpoints";
import { MISSING_VALUE_LABELS } from "../../format/missing_value";

/**
 * The statuses that a difference can have, in display order. `appliedLabel` replaces `label` once the change has been
 * made.
 */
export const DIFFERENCE_STATUSES: Record<string, { sign: string; label: string; appliedLabel?: string }> = {
  conflict: { sign: "!", label: "in conflict" },
  "no-acl": { sign: "!", label: "with hidden ACL digests" },
  refused: { sign: "!", label: "rejected" },
  differs: { sign: "≠", label: "differ" },
  unreadable: { sign: "?", label: "unreadable" },
  "only-left": { sign: "−", label: "only on the left" },
  "only-right": { sign: "+", label: "only on the right" },
  create: { sign: "+", label: "to create", appliedLabel: "created" },
  overwrite: { sign: "~", label: "to overwrite", appliedLabel: "overwritten" },
  delete: { sign: "−", label: "to delete", appliedLabel: "deleted" },
  changed: { sign: "~", label: "changed" },
  created: { sign: "+", label: "created" },
  deleted: { sign: "−", label: "deleted" },
  moved: { sign: "→", label: "moved" },
  keep: { sign: "=", label: "kept" },
  skip: { sign: "·", label: "skipped" },
  same: { sign: "=", label: "identical" },
};

/** Labels the entries of `Difference.differs`, which say what differs or why a znode was skipped. */
const DETAIL_LABELS: Record<string, string> = {
  data: "data",
  acl: "ACL",
  kind: "type",
  unreadable: "unreadable",
  secret: "password digest unknown",
  withheld: "no permission to copy the digest",
  digests: "password digest not compared",
  written: "written, value not recorded",
  ...MISSING_VALUE_LABELS,
  // The reasons why a move skips a znode.
  differs: "exists with different content",
  ephemeral: "is ephemeral",
  below: "parent was skipped",
  changed: "changed in the meantime",
  // The reasons why a filtered delete or an upload does not delete a znode.
  children: "has children",
  "dot-file": "dot file",
  "unsafe-name": "not a valid file name",
  omitted: "omitted from the download",
};

export function formatDifferenceStatus(status: string, isApplied: boolean): string {
  const { label = status, appliedLabel = label } = DIFFERENCE_STATUSES[status] ?? {};
  return isApplied ? appliedLabel : label;
}

export function formatDifferenceDetails({ differs = [] }: Difference): string {
  return differs.map((detail) => DETAIL_LABELS[detail] ?? detail).join(", ");
}
