// Summarizes the classroom's leader election for the overview page, whose diagram draws each student's phone as a node.
import type { Classroom, Diagram, Phone, Summary } from "../../live/protocol";
import { describeLatestEvent } from "./latest_event";

/** Returns a summary whose only entry is the latest event, with its names and step numbers linked to diagram nodes. */
export function getClassSummary(classroom: Classroom, diagram: Diagram, now: number): Summary {
  const { parts, steps, at, isOngoing = false } = describeLatestEvent(classroom, now);
  const findNode = (name: string) => findPhoneNode(diagram, classroom.phones?.[name]);
  // A part of the kind "node" is the name of a phone. Its `ref` is the ID of the node to link to.
  const linkedParts = parts.map((part) =>
    part.kind === "node" ? { ...part, ref: findNode(part.text)?.id ?? "" } : part,
  );
  // A mark tells the diagram where to draw a step: the number `n` goes on the node whose ID is `ref`.
  const marks = [...steps].flatMap(([name, step]) => {
    const node = findNode(name);
    return node ? [{ n: step, at, on: "node" as const, ref: node.id, path: node.znode ?? "" }] : [];
  });
  const progress = isOngoing ? { open: true } : { open: false, end: at };
  const entry = { id: "class", at, parts: linkedParts, marks, ...progress };
  return { entries: { class: entry }, order: ["class"] };
}

/** Finds the diagram's node for a phone, by the sequence number of its znode. */
function findPhoneNode(diagram: Diagram, phone: Phone | undefined) {
  if (!phone) return undefined;
  // Sequence numbers restart with each class, so a dead node of the previous class can have the same number.
  const hasDeparted = phone.state === "gone";
  return Object.values(diagram.nodes).find((node) => {
    const isDead = node.state === "dead";
    return node.number === phone.number && isDead === hasDeparted;
  });
}
