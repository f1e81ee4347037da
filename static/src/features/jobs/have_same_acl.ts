import type { Difference } from "../../api/endpoints";
import { aclsEqual, isMaskedDigest } from "../../format/acl";
import type { DiffSide } from "./diff_side";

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
