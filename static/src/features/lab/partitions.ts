// Warns about simulated network partitions in the lab that would cost the ensemble its quorum.
import type { LinkActionRequest } from "../../api/endpoints";
import { formatDuration } from "../../format/times";
import type { Lab } from "../../live/protocol";
import { ALL_SERVERS, formatPeer, getLinkId } from "./endpoints";

/** The body of the `link.cut` action, which blocks traffic from `from` to `to` or, with `both`, in both directions. */
export type PartitionRequest = Pick<LinkActionRequest, "from" | "to" | "both" | "seconds">;

const DEFAULT_PARTITION_SECONDS = 60;

/** Explains why a partition would lose the quorum, or returns "" if it would not. The direction is ignored. */
export function getQuorumWarning(lab: Lab | null, { from, to }: PartitionRequest): string {
  // The warnings are keyed by link IDs in which `ALL_SERVERS` is always the second endpoint.
  const linkId = from === ALL_SERVERS ? getLinkId(to, from) : getLinkId(from, to);
  return lab?.quorum_warnings?.[linkId] ?? "";
}

/** Returns the content of the confirmation dialog for a partition that would lose the quorum. */
export function getPartitionConfirmation({ from, to, both = true, seconds }: PartitionRequest, warning: string) {
  // `formatPeer(a, b)` names `b` as seen from `a`, such as "the other servers" if `a` is a server.
  const origin = formatPeer(to, from);
  const target = formatPeer(from, to);
  const duration = formatDuration((seconds ?? DEFAULT_PARTITION_SECONDS) * 1000);
  return {
    title: both
      ? `Partition the link between ${origin} and ${target}?`
      : `Partition the link from ${origin} to ${target}?`,
    paragraphs: [
      warning,
      `Sessions cannot expire without a quorum. The partition ends after ${duration}, or when you heal it.`,
    ],
    buttonLabel: "Partition anyway",
    losesQuorum: true,
  };
}
