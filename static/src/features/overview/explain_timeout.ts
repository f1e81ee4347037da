import type { Node } from "../../live/protocol";

/** Explains why the negotiated session timeout differs from the requested one. Returns "" if no reason is known. */
export function explainTimeout(node: Node, tickTimeMs: number): string {
  const { timeout, requested_timeout: requested } = node;
  if (!timeout || !requested) return "";
  if (timeout === 2 * tickTimeMs && requested < timeout) return "the server’s minimum is 2 × tickTime";
  if (timeout === 20 * tickTimeMs && requested > timeout) return "the server’s maximum is 20 × tickTime";
  return "";
}
