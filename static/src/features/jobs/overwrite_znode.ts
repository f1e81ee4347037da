import type { Difference } from "../../api/endpoints";
import { isMaskedDigest } from "../../format/acl";
import { bytesEqual, toBase64 } from "../../format/bytes";
import { truncateName } from "../../format/truncated_names";
import type { ErrorInfo } from "../../live/protocol";
import type { Services } from "../../ui/services";
import type { DiffSide } from "./diff_side";
import { haveSameAcl } from "./have_same_acl";

/** Tells the user that a write has succeeded. */
export interface WriteNotice {
  message: string;
  undo?: (() => void) | undefined;
}

interface OverwriteOptions {
  services: Services;
  /** What a diff job has reported about the two sides. */
  difference: Difference;
  from: DiffSide;
  /** An existing znode in the live tree. */
  to: DiffSide;
  /** Called after the data is written, and again after the ACL is written. */
  onWrite(notice: WriteNotice): void;
}

const MASKED_ACL_PROBLEM: ErrorInfo = {
  code: "not-permitted",
  message: "Its ACL contains password digests, which are not sent to the browser.",
  hint: "Copy the subtree instead to preserve them.",
};

/** Gives one side of a diff the data and the ACL of the other. Stops at the first problem, and returns it. */
export async function overwriteZnode(options: OverwriteOptions): Promise<ErrorInfo | null> {
  const dataProblem = await writeData(options);
  return dataProblem ?? writeAcl(options);
}

async function writeData({ services, from, to, onWrite }: OverwriteOptions): Promise<ErrorInfo | null> {
  const { path, data: oldData, stat } = to;
  if (bytesEqual(from.data, oldData)) return null;
  // The version and the mzxid make the write fail if the znode has changed since it was loaded.
  const { problem } = await services.api.request("PUT", "/api/znodes", {
    query: { path },
    body: { data: { encoding: "base64", value: toBase64(from.data) }, version: stat.version, mzxid: stat.mzxid },
  });
  if (problem) return problem;
  const openEditorWith = services.editor.open;
  const undo = openEditorWith ? () => openEditorWith(path, oldData) : undefined;
  onWrite({ message: `Saved ${truncateName(path)}.`, undo });
  return null;
}

async function writeAcl({ services, difference, from, to, onWrite }: OverwriteOptions): Promise<ErrorInfo | null> {
  const { path, stat } = to;
  if (haveSameAcl(from, to, difference)) return null;
  if (from.acl.some(isMaskedDigest)) return MASKED_ACL_PROBLEM;
  if (!services.permissions.paths.allows("znode.acl", path))
    return { code: "not-permitted", message: "You do not have permission to change its ACL.", hint: "" };
  const acl = from.acl.map(({ scheme, id, perms }) => ({ scheme, id, perms }));
  const body = { acl, aversion: stat.aversion };
  const { problem } = await services.api.request("PUT", "/api/acl", { query: { path }, body });
  if (!problem) onWrite({ message: `Updated the ACL of ${truncateName(path)}.` });
  return problem;
}
