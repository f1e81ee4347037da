const KIND_LABELS = {
  persistent: "persistent",
  ephemeral: "ephemeral",
  container: "container",
  ttl: "TTL",
  unknown: "",
} as const;

/** Formats a kind such as "ephemeral sequential". Returns "" if it is unknown. */
export function formatZnodeKind(kind: keyof typeof KIND_LABELS, sequential = false): string {
  return `${KIND_LABELS[kind]}${sequential ? " sequential" : ""}`.trim();
}
