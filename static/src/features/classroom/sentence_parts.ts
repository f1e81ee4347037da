// Builds a sentence as a list of parts, so that names and step numbers can be rendered differently from plain text.
import type { Part } from "../../live/protocol";

/** A template tag that builds the parts of a sentence. Each interpolated value is a string or a list of parts. */
export function text(literals: TemplateStringsArray, ...values: (string | readonly Part[])[]): Part[] {
  return literals
    .flatMap((literal, index) => [literal, values[index] ?? ""])
    .filter((chunk) => chunk !== "")
    .flatMap((chunk) => (typeof chunk === "string" ? [{ text: chunk }] : chunk));
}

export function namePart(name: string): Part[] {
  return [{ kind: "node", text: name }];
}

/** Returns a step number with a leading space, or no parts if `step` is undefined. */
export function stepPart(step: number | undefined): Part[] {
  return step ? [{ text: " " }, { kind: "numeral", text: String(step) }] : [];
}
