// The pieces from which the sentences of the event summary are assembled.
import type { Part } from "../../src/live/protocol";

export const textPart = (text: string): Part => ({ text });

export const nodePart = (id: string): Part => ({ text: id, kind: "node", ref: id });

/** Shows the name of the znode, and refers to its full path. */
export const znodePart = (path: string): Part => ({ text: path.split("/").pop()!, kind: "znode", ref: path });

/** A step number. It links the preceding clause to the marker with the same `n` in the diagram. */
export const numeralPart = (n: number): Part => ({ text: String(n), kind: "numeral" });
