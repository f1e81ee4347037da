// The znodes that an action applies to: the tree's multiple selection, or the inspected znode.
import type { Znode } from "../../live/protocol";
import { znodeTopic } from "../../live/topics";
import type { ViewState } from "../../live/view";
import { Observable } from "../../ui/observable";
import type { ActionTarget } from "./actions";

/** The selection is limited, because bulk actions send one request per znode. */
export const MAX_SELECTED_ZNODES = 500;

/** A znode as it was when it was selected. Bulk deletion fails if the znode has changed since. */
export interface SelectedZnode extends ActionTarget {
  version: number;
  /** Distinguishes the znode from a re-created one with the same path and version. */
  czxid: string;
}

/** The znodes that are selected in the tree for a bulk action. They are keyed by path, because rows move. */
export class ZnodeSelection extends Observable {
  private readonly znodes = new Map<string, SelectedZnode>();
  /** The path at which a range selection starts. */
  private anchor: string | null = null;

  get all(): readonly SelectedZnode[] {
    return [...this.znodes.values()];
  }

  get paths(): readonly string[] {
    return [...this.znodes.keys()];
  }

  get size(): number {
    return this.znodes.size;
  }

  has(path: string): boolean {
    return this.znodes.has(path);
  }

  toggle(znode: SelectedZnode): void {
    this.anchor = znode.path;
    if (this.has(znode.path)) this.remove(znode.path);
    else this.extend([znode]);
  }

  /** Adds znodes up to the limit. Returns false if some did not fit. */
  extend(znodes: readonly SelectedZnode[]): boolean {
    const additions = znodes.filter(({ path }) => !this.has(path));
    const capacity = MAX_SELECTED_ZNODES - this.size;
    for (const znode of additions.slice(0, capacity)) this.znodes.set(znode.path, znode);
    this.notify();
    return additions.length <= capacity;
  }

  /** Returns the path at which a range selection starts, or `fallback` if there is no anchor. */
  rangeStart(fallback: string | null): string | null {
    return this.anchor ?? fallback;
  }

  setAnchor(path: string): void {
    this.anchor = path;
  }

  remove(path: string): void {
    const wasSelected = this.znodes.delete(path);
    if (wasSelected) this.notify();
  }

  clear(): void {
    this.znodes.clear();
    this.anchor = null;
    this.notify();
  }
}

/**
 * Returns the znodes that a keyboard shortcut acts on. These are the znodes that are checked in the tree (`selection`)
 * or, if there are none, the znode that is open in the details pane (`view.selection`).
 */
export function currentTargets(
  view: Pick<ViewState, "selection" | "store">,
  selection: ZnodeSelection,
): ActionTarget[] {
  if (selection.size) return [...selection.all];
  if (view.selection?.kind !== "znode") return [];
  const { path } = view.selection;
  const target = toActionTarget(path, view.store.value(znodeTopic(path)));
  return target ? [target] : [];
}

/** Returns undefined if the znode does not exist or has not loaded. */
export function toActionTarget(path: string, znode: Znode | null): ActionTarget | undefined {
  if (!znode?.exists) return undefined;
  const { stat, kind, unreadable = false, redacted = false } = znode;
  return { path, children: stat?.children ?? 0, ephemeral: kind === "ephemeral", unreadable, redacted };
}
