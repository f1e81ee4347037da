// Reads the rendered panels of the demo lab's scenarios.

/** Returns an element's text with collapsed whitespace, or "" if there is no element. */
export function text(element: Element | null): string {
  return element?.textContent?.replace(/\s+/g, " ").trim() ?? "";
}

/** Returns the status of the scenario's run, and its duration or countdown. */
export function runState(root: HTMLElement): string[] {
  return [...root.querySelectorAll(".run-state > :is(b, span)")].map(text);
}

/** Returns the button with exactly this name. Despite the type, the result is undefined if there is none. */
export function button(root: HTMLElement, name: string): HTMLButtonElement {
  const getName = (element: Element) => element.getAttribute("aria-label") ?? text(element);
  return [...root.querySelectorAll("button")].find((candidate) => getName(candidate) === name)!;
}
