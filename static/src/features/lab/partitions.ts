import type { LinkActionRequest } from "../../api/endpoints";
import { formatDuration } from "../../format/times";
import type { Lab } from "../../live/protocol";
import { ALL_SERVERS, formatPeer, getLinkId } from "./endpoints";

/** The body of the `link.cut` action. */
export type PartitionRequest = Pick<LinkActionRequest, "from" | "to" | "both" | "seconds">;

const DEFAULT_PARTITION_SECONDS = 60;

/** Explains why a partition would lose the quorum, or returns "" if it would not. Its direction does not matter. */
export function getQuorumWarning(lab: Lab | null, { from, to }: PartitionRequest): string {
  const linkId = from === ALL_SERVERS ? getLinkId(to, from) : getLinkId(from, to);
  return lab?.quorum_warnings?.[linkId] ?? "";
}

/** Returns the text of the dialog that confirms a partition that loses the quorum. */
export function getPartitionConfirmation({ from, to, both = true, seconds }: PartitionRequest, warning: string) {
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
