import { expect, onTestFinished } from "vitest";
import { TreeHarness } from "./harness";

/**
 * Operates the tree panel's search. A search starts 200 ms after the last keystroke. The fake tree reports early hits
 * at once, and the rest after another 300 ms.
 */
class SearchHarness extends TreeHarness {
  get field(): HTMLInputElement {
    return this.root.querySelector<HTMLInputElement>(".search-field input")!;
  }

  get statusText(): string {
    return (this.root.querySelector(".search-status")?.textContent ?? "").replace(/\s+/g, " ").trim();
  }

  get hitPaths(): string[] {
    return [...this.root.querySelectorAll(".search-hit .hit-path")].map((path) => path.textContent.trim());
  }

  /** The keys of the active search subscriptions. */
  get searchSubscriptions(): string[] {
    return [...this.tree.open].filter((topic) => topic.startsWith("search"));
  }

  /** Replaces the text in the search field. */
  type(text: string): void {
    this.field.value = text;
    this.field.dispatchEvent(new Event("input", { bubbles: true }));
  }

  async press(key: string): Promise<void> {
    this.field.dispatchEvent(new KeyboardEvent("keydown", { key, bubbles: true, cancelable: true }));
    await this.advance(50);
  }

  /** Submits the search form, as the browser does when the user presses Enter. */
  pressEnter(): void {
    this.root.querySelector("form")!.dispatchEvent(new Event("submit", { bubbles: true, cancelable: true }));
  }

  async click(label: string): Promise<void> {
    const buttons = [...this.root.querySelectorAll<HTMLElement>(".tree-search button")];
    const match = buttons.find((button) => (button.textContent.trim() || button.getAttribute("aria-label")) === label);
    if (!match) throw new Error(`no button ${label}`);
    match.click();
    await this.advance(50);
  }

  /** Waits until the search has reported its early hits, but has not finished. */
  waitForSearchStart(): Promise<void> {
    return this.advance(400);
  }

  waitForSearchEnd(): Promise<void> {
    return this.advance(800);
  }
}

/** Shows the tree panel until the end of the test. The tree has the znodes at `paths`, with parents listed first. */
export async function mountTree(paths: string[] = []): Promise<SearchHarness> {
  const page = new SearchHarness();
  for (const path of paths) page.tree.add(path);
  onTestFinished(() => {
    page.unmount();
    expect([...page.tree.open], "removing the panel must end all subscriptions").toEqual([]);
  });
  await page.advance(100);
  return page;
}

/** Returns paths such as "/item-0" and "/item-1" for the prefix "/item-". */
export function numberedPaths(prefix: string, count: number): string[] {
  return Array.from({ length: count }, (_, index) => `${prefix}${index}`);
}
