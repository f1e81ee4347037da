// Reads and operates the tree panel that is currently in the document.

const getName = (row: Element): string => row.querySelector(".row-name")?.textContent?.trim() ?? "";

/** Returns the names of the rendered rows. */
export function getRowNames(): string[] {
  return [...document.querySelectorAll(".row")].map(getName).filter(Boolean);
}

export function getRow(name: string): HTMLElement {
  const match = [...document.querySelectorAll<HTMLElement>(".row")].find((row) => getName(row) === name);
  if (!match) throw new Error(`no row ${name} in ${getRowNames().join(" ")}`);
  return match;
}

export function getScroller(): HTMLElement {
  return document.querySelector<HTMLElement>(".tree-rows")!;
}

export function scrollTreeTo(topPx: number): void {
  getScroller().scrollTop = topPx;
  getScroller().dispatchEvent(new Event("scroll"));
}

export function pressKey(key: string, init: KeyboardEventInit = {}): void {
  const event = new KeyboardEvent("keydown", { key, bubbles: true, cancelable: true, ...init });
  document.querySelector("[role=tree]")?.dispatchEvent(event);
}

/** Expands or collapses a row. */
export function clickExpander(name: string): void {
  const expander = getRow(name).querySelector("[data-expander]");
  expander?.dispatchEvent(new MouseEvent("click", { bubbles: true }));
}
