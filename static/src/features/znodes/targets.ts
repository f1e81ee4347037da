import type { Znode } from "../../live/protocol";
import { znodeTopic } from "../../live/topics";
import type { ViewState } from "../../live/view";
import type { ActionTarget } from "./actions";
import type { ZnodeSelection } from "./selection";

/**
 * Returns the znodes that a keyboard shortcut acts on. These are the znodes that are checked in the tree (`selection`)
 * or, if there are none, the znode that is open in the details pane (`view.selection`).
 */
export function currentTargets(
  view: Pick<ViewState, "selection" | "store">,
  selection: ZnodeSelection,
): ActionTarget[] {
  if (selection.size) {
    // The selection does not record whether a znode is ephemeral or unreadable, so both default to false.
    return selection.all.map(({ path, children }) => ({ path, children, ephemeral: false, unreadable: false }));
  }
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
