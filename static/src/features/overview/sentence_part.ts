import type { Diagram } from "../../live/protocol";

/** Plain text, or a link to a node (a client process) in the diagram. */
export type SentencePart = string | { id: string; name: string };

export function linkTo(id: string, diagram: Diagram): SentencePart {
  return { id, name: getNodeName(id, diagram) };
}

export function getNodeName(id: string, diagram: Diagram): string {
  return diagram.nodes[id]?.name ?? id;
}
