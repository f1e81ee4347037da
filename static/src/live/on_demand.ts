// In on-demand mode, the backend reads only the znodes that someone looks at, instead of mirroring the tree.
import type { ErrorInfo, Status, Znode } from "./protocol";

export function isOnDemand({ status }: { status: Status | null }): boolean {
  return Boolean(status?.on_demand);
}

/** Says that `feature`, a capitalized singular noun, does not work in this mode. The backend uses the same words. */
export function explainNeedsMirror(feature: string): string {
  return `${feature} is not available in on-demand mode, because it needs the whole tree.`;
}

/** Returns why a znode has never been read. Its `exists` is then meaningless. */
export function getUnreadReason(znode: Znode | null): ErrorInfo | null {
  return znode?.problem && !znode.read_at ? znode.problem : null;
}
